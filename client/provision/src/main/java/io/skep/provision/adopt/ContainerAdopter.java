package io.skep.provision.adopt;

import io.skep.apitypes.cluster.ClusterRoutes;
import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import io.skep.http.BridgeNetworks;
import io.skep.http.DockerSnapshot;
import io.skep.http.PlainContainers;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Carries over the networks of a Compose host, and its containers outside projects. */
public final class ContainerAdopter implements WorkloadAdopter {
    /** The containers' files may be large. A lost connection is noticed by ssh. */
    private static final Duration CREATION_TIMEOUT = Duration.ofHours(24);

    private static final Duration READ_TIMEOUT = Duration.ofMinutes(1);
    private static final String IPV6_NAT = "Ipv6Nat";
    private static final int CONFLICT = 409;

    @Override
    public String name() {
        return "containers";
    }

    @Override
    public Plan plan(Source source) throws IOException {
        ApiClient manager = source.manager();
        List<NetworkMapping.Step> steps =
                new NetworkMapping(source.docker(), manager == null ? List.of() : manager.list("/networks")).steps();
        List<Finding> findings = new ArrayList<>();
        for (JsonView container : new PlainContainers(source.docker()).all()) {
            findings.add(AdoptionFindings.note(
                    FindingCode.ADOPTION_CONTAINER_CARRIED_OVER,
                    "container " + DockerSnapshot.name(container) + " stays a "
                            + (DockerSnapshot.isRunning(container) ? "running" : "stopped")
                            + " container of this host, with a new ID and an empty log"));
        }
        findings.addAll(runningCommands(source.docker()));
        steps.forEach(step -> findings.add(step.finding()));
        findings.addAll(
                AddressFindings.of(source.docker(), steps, manager == null ? List.of() : manager.list("/services")));
        FirewallReview firewall = new FirewallReview(source.shell().run(FirewallReview.SCRIPT, Map.of(), READ_TIMEOUT));
        boolean ipv6Nat = firewall.allowsIpv6Nat()
                && (manager == null || manager.call(ClusterRoutes.FEATURES.at()).level() >= SkepLabel.IPV6_NAT.level());
        findings.addAll(firewall.findings(source.docker(), steps, ipv6Nat));
        return new Plan(findings, Map.of(IPV6_NAT, ipv6Nat));
    }

    static List<Finding> runningCommands(DockerSnapshot docker) {
        return docker.plainContainers().stream()
                .filter(container -> DockerSnapshot.isOneOff(container) && DockerSnapshot.isRunning(container))
                .map(
                        container -> AdoptionFindings.blocker(
                                FindingCode.ADOPTION_CONTAINER_UNSUPPORTED,
                                "container " + DockerSnapshot.name(container)
                                        + " runs a one-off command of Compose, which can be neither interrupted nor repeated safely; wait for it, or stop it"))
                .toList();
    }

    @Override
    public void prepare(Target target, JsonView saved) throws IOException {
        createNetworks(target.docker(), target.engine(), target.manager(), target.nodeId(), saved.flag(IPV6_NAT));
        if (!new PlainContainers(target.docker()).all().isEmpty()) {
            String output =
                    target.shell().run("skepd adopt create-containers </dev/null\n", Map.of(), CREATION_TIMEOUT);
            AdoptionFindings.decode(new String(output.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8))
                    .forEach(target.progress()::finding);
        }
    }

    /** Decides again, one host at a time, because another host of the same adoption may have added networks. */
    synchronized void createNetworks(
            DockerSnapshot docker, ApiClient engine, ApiClient manager, String nodeId, boolean ipv6Nat)
            throws IOException {
        createGatewayBridge(engine);
        String node = manager.get("/nodes/" + nodeId).text("Description", "Hostname");
        NetworkMapping mapping = new NetworkMapping(docker, manager.list("/networks"));
        List<JsonView> local = engine.list("/networks");
        for (NetworkMapping.Step step : mapping.steps()) {
            String name = step.network().name();
            JsonView placeholder = find(local, name, "local");
            if (placeholder.has() && step.outcome() != NetworkMapping.Outcome.LOCAL) {
                engine.delete("/networks/" + placeholder.text("Id"));
            }
            switch (step.outcome()) {
                case BLOCKED -> throw new IOException(step.finding().message());
                case LOCAL ->
                    BridgeNetworks.restore(engine, List.of(step.network().json()));
                case JOINED, OMITTED -> {}
                case OVERLAY, RENUMBERED, TIED -> {
                    List<JsonView> listed = manager.list("/networks");
                    if (!find(listed, name, "swarm").has()) {
                        manager.post("/networks/create", mapping.request(step, node, listed, ipv6Nat));
                    }
                }
            }
        }
    }

    /** It must get its subnet while local networks still hold those of Docker's. */
    private static void createGatewayBridge(ApiClient engine) throws IOException {
        try {
            engine.post(
                    "/networks/create",
                    Map.of(
                            "Name",
                            BridgeNetworks.GATEWAY_BRIDGE,
                            "Options",
                            Map.of(
                                    DockerNetwork.BRIDGE_OPTION + "name",
                                    BridgeNetworks.GATEWAY_BRIDGE,
                                    DockerNetwork.BRIDGE_OPTION + "enable_icc",
                                    "false")));
        } catch (ApiStatusException e) {
            if (e.status() != CONFLICT) {
                throw e;
            }
        }
    }

    private static JsonView find(List<JsonView> networks, String name, String scope) {
        return networks.stream()
                .filter(network -> network.text("Name").equals(name)
                        && network.text("Scope").equals(scope))
                .findFirst()
                .orElse(JsonView.EMPTY);
    }

    @Override
    public void start(Target target, JsonView saved) throws IOException {
        // One that fails may need a project's service, so only the second attempt counts.
        var _ = new PlainContainers(target.docker()).start(target.engine());
    }

    @Override
    public void finish(Target target, JsonView saved) throws IOException {
        List<String> failures = new PlainContainers(target.docker()).start(target.engine());
        if (!failures.isEmpty()) {
            throw new IOException(String.join("; ", failures));
        }
    }

    @Override
    public JsonView successor(JsonView container, List<JsonView> running, JsonView saved) {
        return running.stream()
                .filter(other -> other.strings("Names").contains(container.text("Name")))
                .findFirst()
                .orElse(JsonView.EMPTY);
    }

    @Override
    public void remove(ApiClient manager, DockerSnapshot docker, JsonView saved) throws IOException {
        Set<String> used = manager.list("/services").stream()
                .flatMap(service -> service.list("Spec", "TaskTemplate", "Networks").stream())
                .map(attachment -> attachment.text("Target"))
                .collect(Collectors.toSet());
        for (JsonView network : manager.list("/networks")) {
            if (NetworkMapping.isAdoptedFrom(docker, network) && !used.contains(network.text("Id"))) {
                manager.deleteIfExists("/networks/" + network.text("Id"));
            }
        }
    }
}
