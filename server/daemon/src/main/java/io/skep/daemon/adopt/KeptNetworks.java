package io.skep.daemon.adopt;

import io.skep.apitypes.cluster.ImportRoutes;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.BridgeNetworks;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.util.Map;

/** The networks of a host on which Compose keeps running the projects. */
final class KeptNetworks {
    private final DockerSnapshot docker;

    KeptNetworks(DockerSnapshot docker) {
        this.docker = docker;
    }

    /** Their IDs give the bridges their former names, which firewall rules may have. */
    void create(ApiClient skep) throws IOException {
        for (JsonView network : docker.localNetworks()) {
            Map<String, Object> request = BridgeNetworks.request(network);
            request.put("Labels", network.texts("Labels"));
            try {
                skep.send(ApiRequest.of(ImportRoutes.NETWORK.at(network.text("Id")))
                        .withJson(request));
            } catch (ApiStatusException e) {
                throw new IOException("failed to create network " + network.text("Name") + ": " + e.getMessage(), e);
            }
        }
    }

    /** Removes the networks that Docker has kept, but that were removed or replaced under Skep. */
    void removeOutdated(ApiClient returned, DockerSnapshot last) throws IOException {
        for (JsonView network : docker.localNetworks()) {
            String path = "/networks/" + network.text("Id");
            if (!last.network(network.text("Id")).has("Id")
                    && returned.find(path).fields("Containers").isEmpty()) {
                returned.deleteIfExists(path);
            }
        }
    }
}
