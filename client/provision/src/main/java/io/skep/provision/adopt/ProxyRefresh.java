package io.skep.provision.adopt;

import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/**
 * Makes the proxies that read the socket list the containers again. Traefik subscribes to events only after its first
 * list, so it misses a container that starts in between, until any other one starts.
 */
final class ProxyRefresh {
    private ProxyRefresh() {}

    /** Runs {@code true} in an image, without a network, mounts or labels. */
    static void run(ApiClient engine, String imageId) throws IOException {
        JsonView created = engine.post(
                "/containers/create",
                Map.of(
                        "Image", imageId,
                        "Entrypoint", List.of("true"),
                        "HostConfig", Map.of("NetworkMode", "none", "AutoRemove", true)));
        try {
            engine.send(ApiRequest.of("POST", "/containers/" + created.text("Id") + "/start"));
        } catch (ApiStatusException _) {
            // The image lacks the program. The caller's check reports the missing route.
        }
    }
}
