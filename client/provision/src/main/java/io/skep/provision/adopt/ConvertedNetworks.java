package io.skep.provision.adopt;

import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import io.skep.http.BridgeNetworks;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Replaces the networks of a project that becomes a stack with those of the cluster. Each step can be repeated. */
final class ConvertedNetworks {
    private static final int CONFLICT = 409;

    private ConvertedNetworks() {}

    /** Decides again, because the cluster may have got networks since the plan. */
    static void create(DockerSnapshot docker, ApiClient engine, ApiClient manager, String nodeId, boolean ipv6Nat)
            throws IOException {
        createGatewayBridge(engine);
        String node = manager.get("/nodes/" + nodeId).text("Description", "Hostname");
        NetworkMapping mapping = new NetworkMapping(docker, manager.list("/networks"));
        List<JsonView> local = engine.list("/networks");
        for (NetworkMapping.Step step : mapping.steps()) {
            String name = step.network().name();
            JsonView own = find(local, name, "local");
            if (own.has() && step.outcome() != NetworkMapping.Outcome.LOCAL) {
                engine.delete("/networks/" + own.text("Id"));
            }
            switch (step.outcome()) {
                case BLOCKED -> throw new IOException(step.finding().message());
                case LOCAL ->
                    BridgeNetworks.restore(engine, List.of(step.network().json()));
                case OMITTED -> {}
                case OVERLAY, RENUMBERED, TIED -> {
                    List<JsonView> listed = manager.list("/networks");
                    if (!find(listed, name, "swarm").has()) {
                        manager.post("/networks/create", mapping.request(step, node, listed, ipv6Nat));
                    }
                }
            }
        }
    }

    /** It must get its subnet while local networks still hold those of the project. */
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

    /** Keeps those that a service uses. */
    static void remove(ApiClient manager, DockerSnapshot docker) throws IOException {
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
