package io.skep.api.system;

import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import java.util.List;

/** Docker endpoints that Skep does not implement. Each returns an error that names it. */
public final class UnsupportedEndpoints {
    private static final List<String> ENGINE = List.of(
            "GET /containers/{id}/checkpoints",
            "POST /containers/{id}/checkpoints",
            "DELETE /containers/{id}/checkpoints/{checkpoint}",
            "POST /build/cancel");

    private static final List<String> MANAGED_PLUGINS =
            List.of("GET /plugins/privileges", "POST /plugins/pull", "POST /plugins/create");

    private static final List<String> OF_ONE_PLUGIN = List.of(
            "GET /plugins/{name...}/json",
            "DELETE /plugins/{name...}",
            "POST /plugins/{name...}/enable",
            "POST /plugins/{name...}/disable",
            "POST /plugins/{name...}/upgrade",
            "POST /plugins/{name...}/push",
            "POST /plugins/{name...}/set");

    private UnsupportedEndpoints() {}

    public static void addTo(Router router) {
        // An empty list rather than an error, because "docker system prune" and dashboards request it.
        router.add("GET", "/plugins", call -> {
            var _ = call.filters("capability", "enabled");
            return Reply.json(JsonOut.array(List.of(), (_, _) -> {}));
        });
        for (String endpoint : ENGINE) {
            add(router, endpoint, _ -> {
                throw new ApiException(501, endpoint.replace("...", "") + " is not supported by Skep");
            });
        }
        for (String endpoint : MANAGED_PLUGINS) {
            add(router, endpoint, _ -> {
                throw new ApiException(
                        501,
                        endpoint + ": Skep does not support managed plugins; run a volume plugin as a"
                                + " host service, with a socket in /run/docker/plugins or a spec file in /etc/docker/plugins");
            });
        }
        // "docker inspect" tries plugins last, and prints its own message after a 404.
        for (String endpoint : OF_ONE_PLUGIN) {
            add(router, endpoint, call -> {
                throw new ApiException(404, "plugin \"" + call.path("name") + "\" not found");
            });
        }
    }

    private static void add(Router router, String endpoint, Router.Endpoint answer) {
        int space = endpoint.indexOf(' ');
        router.add(endpoint.substring(0, space), endpoint.substring(space + 1), answer);
    }
}
