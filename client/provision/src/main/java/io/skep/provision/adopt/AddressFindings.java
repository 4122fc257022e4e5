package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.http.BridgeNetworks;
import io.skep.http.DockerSnapshot;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Finds the addresses and ports of a project that work differently in its stack. */
final class AddressFindings {
    private static final Set<String> ALL_ADDRESSES = Set.of("", "0.0.0.0", "::");

    private final DockerSnapshot docker;
    private final List<Finding> findings = new ArrayList<>();

    private AddressFindings(DockerSnapshot docker) {
        this.docker = docker;
    }

    static List<Finding> of(DockerSnapshot docker, List<NetworkMapping.Step> steps) {
        AddressFindings found = new AddressFindings(docker);
        found.hostAccess(steps);
        steps.forEach(found::network);
        for (JsonView container : docker.containers()) {
            found.dynamicAddresses(container);
            found.servicePorts(container);
        }
        return found.findings.stream().distinct().toList();
    }

    private void hostAccess(List<NetworkMapping.Step> steps) {
        steps.stream()
                .filter(step -> step.isOverlay() && step.network().hasServices())
                .flatMap(step -> step.network().gateways().stream())
                .findFirst()
                .ifPresent(gateway -> findings.add(AdoptionFindings.note(
                        FindingCode.ADOPTION_NETWORK_DIFFERS,
                        "the host has no address in an overlay: a file that names a gateway such as " + gateway
                                + " needs the host's LAN address, or that of the default bridge")));
        if (docker.projects().values().stream()
                .flatMap(List::stream)
                .anyMatch(container ->
                        !container.fields("HostConfig", "PortBindings").isEmpty())) {
            findings.add(AdoptionFindings.note(
                    FindingCode.ADOPTION_NETWORK_DIFFERS,
                    "the projects' ports open on every node, and apps see the addresses of IPv4 clients; relayed IPv6 clients and a"
                            + " proxy on the host itself come from the network " + BridgeNetworks.GATEWAY_BRIDGE
                            + ", so check the apps' allow lists and trusted proxies"));
        }
    }

    private void network(NetworkMapping.Step step) {
        DockerNetwork network = step.network();
        String bridge = network.json().text("Options", DockerNetwork.BRIDGE_OPTION + "name");
        if (step.isOverlay() && !network.fixedAddresses().isEmpty()) {
            warn(
                    JsonView.EMPTY,
                    "programs on the host no longer reach the fixed addresses in network " + network.name() + " ("
                            + String.join(", ", network.fixedAddresses()) + "); publish a port for them");
        }
        if (step.isOverlay() && !bridge.isEmpty()) {
            warn(
                    JsonView.EMPTY,
                    "network " + network.name() + " no longer uses the interface " + bridge
                            + "; check the firewall rules that name it");
        }
        if (step.isOverlay()) {
            network.labelReader()
                    .ifPresent(reader -> add(
                            reader,
                            AdoptionFindings.note(
                                    FindingCode.ADOPTION_NETWORK_CARRIED_OVER,
                                    DockerSnapshot.name(reader)
                                            + " keeps reading labels from the socket, which shows one node; its apps stay"
                                            + " near it, and skep status warns if one runs elsewhere")));
        }
    }

    private void dynamicAddresses(JsonView container) {
        for (JsonView endpoint :
                container.members("NetworkSettings", "Networks").values()) {
            String address = endpoint.text("IPAddress");
            if (!address.isEmpty() && endpoint.text("IPAMConfig", "IPv4Address").isEmpty()) {
                docker.containers().stream()
                        .filter(user -> DockerNetwork.mentions(user, address))
                        .forEach(user -> warn(
                                user,
                                DockerSnapshot.name(user) + " names " + address + ", the current address of "
                                        + DockerSnapshot.name(container)
                                        + ", which will change; use its name, or give it a fixed address"));
            }
        }
    }

    private void servicePorts(JsonView container) {
        String name = DockerSnapshot.name(container);
        container.members("HostConfig", "PortBindings").forEach((port, requested) -> {
            List<JsonView> bound = container.list("NetworkSettings", "Ports", port);
            if (bound.isEmpty()) {
                return;
            }
            if (requested.list().stream().anyMatch(binding -> List.of("", "0").contains(binding.text("HostPort")))) {
                warn(
                        container,
                        "port " + port + " of " + name + " has no fixed number, and gets another one than "
                                + bound.getFirst().text("HostPort"));
            }
            if (requested.list().stream().anyMatch(AddressFindings::isOnAllAddresses)
                    && bound.stream().noneMatch(AddressFindings::isOnAllAddresses)) {
                add(
                        container,
                        AdoptionFindings.blocker(
                                FindingCode.ADOPTION_NETWORK_UNSUPPORTED,
                                "port " + port + " of " + name
                                        + " would open on all addresses, because only a default of Docker binds it to "
                                        + bound.getFirst().text("HostIp")
                                        + "; put that address into its ports entry, and recreate it"));
            }
        });
        container.members("NetworkSettings", "Networks").forEach((network, endpoint) -> {
            if (docker.network(network).text("Driver").equals("macvlan")) {
                warn(
                        container,
                        name + " may get another MAC address in network " + network
                                + "; check the router's rules for it");
            }
        });
    }

    private static boolean isOnAllAddresses(JsonView binding) {
        return ALL_ADDRESSES.contains(binding.text("HostIp"));
    }

    private void warn(JsonView container, String text) {
        add(container, AdoptionFindings.warning(FindingCode.ADOPTION_NETWORK_DIFFERS, text));
    }

    private void add(JsonView container, Finding finding) {
        String project = DockerSnapshot.project(container);
        findings.add(project.isEmpty() ? finding : AdoptionFindings.ofProject(project, finding));
    }
}
