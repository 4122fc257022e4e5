package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.network.Subnet;
import io.skep.http.BridgeNetworks;
import io.skep.http.DockerSnapshot;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/** Decides what each network of a converted project becomes, so that exactly one network has its name. */
final class NetworkMapping {
    private static final Pattern CLUSTER_NAME = Pattern.compile("[a-zA-Z0-9]([\\w-]{0,61}[a-zA-Z0-9])?");

    enum Outcome {
        /** An overlay with its subnet. */
        OVERLAY,
        /** An overlay with another subnet. */
        RENUMBERED,
        /** A network of the cluster with the same driver and settings, whose services stay on this node. */
        TIED,

        /** A network of this engine alone. */
        LOCAL,
        /** It cannot be carried over, and no container uses it. */
        OMITTED,
        BLOCKED
    }

    /** @param text the rest of a sentence that starts with the network's name */
    record Step(DockerNetwork network, Outcome outcome, String text) {
        Finding finding() {
            String message = "network " + network.name() + " " + text;
            Finding finding = switch (outcome) {
                case OVERLAY, LOCAL, TIED -> AdoptionFindings.note(FindingCode.ADOPTION_NETWORK_CARRIED_OVER, message);
                case RENUMBERED -> AdoptionFindings.warning(FindingCode.ADOPTION_NETWORK_DIFFERS, message);
                case OMITTED -> AdoptionFindings.warning(FindingCode.ADOPTION_NETWORK_UNSUPPORTED, message);
                case BLOCKED -> AdoptionFindings.blocker(FindingCode.ADOPTION_NETWORK_UNSUPPORTED, message);
            };
            return network.docker().projects().containsKey(network.project())
                    ? AdoptionFindings.ofProject(network.project(), finding)
                    : finding;
        }

        boolean isOverlay() {
            return outcome == Outcome.OVERLAY || outcome == Outcome.RENUMBERED;
        }
    }

    private final DockerSnapshot docker;

    /** The cluster's networks, without those from an earlier run of this adoption. */
    private final List<JsonView> cluster;

    /** @param listed a manager's networks */
    NetworkMapping(DockerSnapshot docker, List<JsonView> listed) {
        this.docker = docker;
        this.cluster = listed.stream()
                .filter(network -> network.text("Scope").equals("swarm") && !isAdoptedFrom(docker, network))
                .toList();
    }

    static boolean isAdoptedFrom(DockerSnapshot docker, JsonView network) {
        return docker.network(network.text("Labels", SkepLabel.ADOPTED.key())).has("Id");
    }

    List<Step> steps() {
        return DockerNetwork.all(docker).stream().map(this::step).toList();
    }

    private Step step(DockerNetwork network) {
        Optional<String> unsupported = network.unsupported();
        if (unsupported.isPresent()) {
            return impossible(network, "Skep does not support " + unsupported.get(), "recreate it without that");
        }
        if (cluster.stream().anyMatch(other -> other.text("Name").equalsIgnoreCase(network.name()))) {
            return impossible(network, "the cluster has another network of that name", "rename one of them");
        }
        boolean validName = CLUSTER_NAME.matcher(network.name()).matches()
                && !network.name().equalsIgnoreCase("ingress");
        if (!network.hasServices() && (network.json().flag("ConfigOnly") || !validName)) {
            return new Step(network, Outcome.LOCAL, "stays a network of this host, because no project uses it");
        } else if (!validName) {
            return impossible(
                    network,
                    "a cluster's network names have up to 63 letters, digits, hyphens and underscores, and ingress is taken",
                    "rename it");
        }
        JsonView overlapped = cluster.stream()
                .filter(other -> other.text("Driver").equals("overlay")
                        && BridgeNetworks.overlaps(network.json(), BridgeNetworks.subnets(other)))
                .min(Comparator.comparing(other -> !other.flag("Ingress")))
                .orElse(JsonView.EMPTY);
        String overlap = "its subnet " + subnets(network.json()) + " overlaps that of the cluster's network "
                + overlapped.text("Name");
        Optional<String> tie = network.tieToHost()
                .or(() -> Optional.of(overlap).filter(_ -> overlapped.has() && needsSubnet(network)));
        if (tie.isPresent()) {
            return network.members().stream().anyMatch(member -> willJoin(member, overlapped))
                    ? impossible(network, overlap, "give it another subnet")
                    : new Step(
                            network,
                            Outcome.TIED,
                            "keeps the driver " + network.json().text("Driver") + ", because " + tie.get()
                                    + "; its services run only on this host");
        }
        return overlapped.has()
                ? new Step(
                        network,
                        Outcome.RENUMBERED,
                        "becomes an overlay with other addresses, because " + overlap
                                + "; update any file that names that subnet")
                : new Step(network, Outcome.OVERLAY, "becomes an overlay, and keeps " + subnets(network.json()));
    }

    private static boolean willJoin(JsonView container, JsonView network) {
        return network.flag("Ingress")
                ? !container.fields("HostConfig", "PortBindings").isEmpty()
                : container.has("NetworkSettings", "Networks", network.text("Name"));
    }

    private static boolean needsSubnet(DockerNetwork network) {
        return !network.fixedAddresses().isEmpty()
                || BridgeNetworks.subnets(network.json()).stream()
                        .anyMatch(subnet -> network.members().stream()
                                .anyMatch(member -> DockerNetwork.mentions(member, subnet.toString())));
    }

    private static Step impossible(DockerNetwork network, String reason, String fix) {
        return network.members().isEmpty()
                ? new Step(network, Outcome.OMITTED, "is unused, and is not carried over: " + reason)
                : new Step(network, Outcome.BLOCKED, "cannot be carried over: " + reason + "; " + fix);
    }

    private static String subnets(JsonView network) {
        return BridgeNetworks.subnets(network).stream().map(Subnet::toString).collect(Collectors.joining(" and "));
    }

    /**
     * Returns the request that creates a step's network in the cluster.
     *
     * @param node the host name of the adopted node
     * @param listed a manager's current networks
     * @param ipv6Nat whether a bridge with IPv6 forwards IPv6 clients to its tasks
     */
    Map<String, Object> request(Step step, String node, List<JsonView> listed, boolean ipv6Nat) {
        DockerNetwork network = step.network();
        Map<String, Object> request = BridgeNetworks.request(network.json());
        Map<String, String> labels = new JsonView(request).texts("Labels");
        labels.put(SkepLabel.ADOPTED.key(), network.json().text("Id"));
        network.labelReader()
                .ifPresent(reader -> labels.put(
                        SkepLabel.NETWORK_READER.key(),
                        DockerSnapshot.project(reader).isEmpty()
                                ? DockerSnapshot.name(reader) + "@" + node
                                : DockerSnapshot.project(reader) + "_" + DockerSnapshot.service(reader)));
        if (!network.fixedAddresses().isEmpty()) {
            labels.put(SkepLabel.RESERVED.key(), String.join(",", network.fixedAddresses()));
        }
        if (step.outcome() == Outcome.TIED) {
            // It belongs to no stack, or a removal and a deployment would replace it with an overlay.
            labels.put(SkepLabel.NETWORK_NODE.key(), node);
            if (ipv6Nat && network.isIpv6Bridge()) {
                labels.put(SkepLabel.IPV6_NAT.key(), "true");
            }
        } else {
            if (!network.project().isEmpty()) {
                labels.put(StackLabels.NAMESPACE, network.project());
            }
            Map<String, String> options = BridgeNetworks.options(network.json());
            options.keySet().retainAll(Set.of(BridgeNetworks.MTU));
            request.putAll(Map.of("Driver", "overlay", "Options", options));
        }
        if (step.outcome() == Outcome.RENUMBERED) {
            request.put(
                    "IPAM",
                    Map.of(
                            "Config",
                            spareSubnet(listed).stream()
                                    .map(subnet -> Map.of("Subnet", subnet.toString()))
                                    .toList()));
        }
        request.putAll(Map.of("Scope", "swarm", "Attachable", true, "Labels", labels));
        return request;
    }

    /**
     * Returns a free /24 from the upper half of the default bridge's /16. That is no LAN's, no container gets that far,
     * and an app that trusts all of Docker's addresses trusts it.
     */
    private Optional<Subnet> spareSubnet(List<JsonView> listed) {
        return BridgeNetworks.subnets(docker.network("bridge")).stream()
                .filter(bridge -> bridge.isIpv4() && bridge.length() <= 16)
                .flatMap(bridge -> LongStream.range(128, 240).mapToObj(third -> new Subnet(bridge.at(third << 8), 24)))
                .filter(subnet -> listed.stream()
                        .noneMatch(other -> other.text("Driver").equals("overlay")
                                && BridgeNetworks.overlaps(other, List.of(subnet))))
                .findFirst();
    }
}
