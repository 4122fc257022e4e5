package io.skep.api.distribution;

import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.operations.EngineProvider;
import java.io.IOException;
import java.util.Map;

/**
 * Replication endpoints between managers: fetch an image that was pushed to another manager, and list the local
 * manifests. Not exposed on the public API.
 */
public final class RegistryReplicationEndpoints {
    private final EngineProvider engine;

    public RegistryReplicationEndpoints(EngineProvider engine) {
        this.engine = engine;
    }

    public void addTo(Router router) {
        router.add("POST", "/registry/copy", this::copy);
        router.add("GET", "/registry/manifests", this::manifests);
    }

    private Reply manifests(Call call) {
        return Reply.text(
                String.join(
                        "\n", engine.engine().images().registry().manifests().keySet()),
                Map.of());
    }

    private Reply copy(Call call) throws InterruptedException {
        try {
            engine.engine().images().registry().fetch(call.query("repository"), call.query("digest"), false);
            return Reply.empty(200);
        } catch (IOException e) {
            throw new ApiException(500, String.valueOf(e.getMessage()));
        }
    }
}
