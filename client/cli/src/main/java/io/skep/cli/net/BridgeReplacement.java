package io.skep.cli.net;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.network.Subnet;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.BridgeNetworks;
import io.skep.http.ContainerRequests;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Replaces a node's local network with the overlay of its name, which the node's containers could not join otherwise.
 */
final class BridgeReplacement {
    private final ApiClient api;
    private final JsonView bridge;
    private final String name;
    private final List<JsonView> containers = new ArrayList<>();

    /** Fails if a container could not follow. Changes nothing. */
    BridgeReplacement(ApiClient api, JsonView bridge, List<String> subnets, boolean internal) throws IOException {
        this.api = api;
        this.bridge = bridge;
        this.name = bridge.text("Name");
        if (!bridge.text("Driver").equals("bridge")
                || List.of("bridge", BridgeNetworks.GATEWAY_BRIDGE).contains(name)) {
            throw refusal("an overlay cannot replace; choose another name");
        } else if (bridge.flag("Internal") && !internal) {
            throw refusal("is internal; add --internal");
        }
        for (JsonView listed :
                api.list("/containers/json" + ApiRequest.filters(Map.of("network", List.of(name))) + "&all=1")) {
            JsonView container = api.get("/containers/" + listed.text("Id") + "/json");
            if (endpoint(container).has()
                    && DockerSnapshot.label(container, "com.docker.swarm.task.id")
                            .isEmpty()) {
                requireMovable(container, subnets);
                containers.add(container);
            }
        }
    }

    private void requireMovable(JsonView container, List<String> subnets) throws IOException {
        String subject = "container " + DockerSnapshot.name(container);
        String mode = container.text("HostConfig", "NetworkMode");
        if (!mode.equals(name) && bridge.text("Id").startsWith(mode)) {
            throw refusal(subject + " refers to by its ID; recreate that container with the name");
        }
        for (Subnet subnet : BridgeNetworks.subnets(bridge)) {
            if (!subnets.contains(subnet.toString())
                    && fixedAddresses(container).map(Subnet::address).anyMatch(subnet::contains)) {
                throw refusal(subject + " has a fixed address in; add --subnet " + subnet);
            }
        }
    }

    private IOException refusal(String reason) {
        return new IOException("this node has a local network " + name + ", which " + reason);
    }

    private JsonView endpoint(JsonView container) {
        return container.at("NetworkSettings", "Networks", name);
    }

    private Stream<String> fixedAddresses(JsonView container) {
        return endpoint(container).texts("IPAMConfig").values().stream().filter(address -> !address.isEmpty());
    }

    /** Returns the labels that the overlay needs. */
    Map<String, String> labels() {
        String fixed = containers.stream().flatMap(this::fixedAddresses).collect(Collectors.joining(","));
        return fixed.isEmpty() ? Map.of() : Map.of(SkepLabel.RESERVED.key(), fixed);
    }

    /** Moves the containers to the overlay, which must exist, and removes the local network. */
    void run() throws IOException {
        // A stopped container looks the name up when it starts.
        List<JsonView> running =
                containers.stream().filter(DockerSnapshot::isRunning).toList();
        String path = "/networks/" + bridge.text("Id");
        try {
            for (JsonView container : running) {
                api.post(path + "/disconnect", Map.of("Container", container.text("Id")));
            }
            api.delete(path);
            for (JsonView container : running) {
                api.post(
                        "/networks/" + ApiRequest.encode(name) + "/connect",
                        Map.of(
                                "Container", container.text("Id"),
                                "EndpointConfig", ContainerRequests.requestedSettings(container, endpoint(container))));
            }
        } catch (IOException e) {
            throw new IOException(
                    "failed to replace the local network " + name + ": " + e.getMessage()
                            + "; with the docker CLI, remove it and connect its containers again: "
                            + running.stream().map(DockerSnapshot::name).collect(Collectors.joining(", ")),
                    e);
        }
    }
}
