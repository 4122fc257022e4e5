package io.skep.provision.host;

import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.provision.ssh.CanonicalAddress;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A daemon's swarm membership, from {@code GET /info}.
 *
 * @param state {@code inactive}, {@code pending}, {@code active}, {@code error} or {@code locked}
 * @param manager whether it serves cluster commands
 * @param managers the addresses of the managers that it knows, with their ports
 */
public record SwarmFacts(
        String state, String nodeId, String address, boolean manager, String clusterId, List<String> managers) {
    public SwarmFacts {
        address = CanonicalAddress.of(address);
        managers = managers.stream().map(CanonicalAddress::of).toList();
    }

    /** Returns null for a daemon that does not respond, which is then restarted like a stopped one. */
    static @Nullable SwarmFacts tryRead(ApiClient api) {
        try {
            return read(api);
        } catch (IOException e) {
            return null;
        }
    }

    public static SwarmFacts read(ApiClient api) throws IOException {
        JsonView swarm = api.get("/info", Duration.ofSeconds(30)).at("Swarm");
        return new SwarmFacts(
                swarm.text("LocalNodeState"),
                swarm.text("NodeID"),
                swarm.text("NodeAddr"),
                swarm.flag("ControlAvailable"),
                swarm.text("Cluster", "ID"),
                swarm.list("RemoteManagers").stream()
                        .map(peer -> peer.text("Addr"))
                        .toList());
    }
}
