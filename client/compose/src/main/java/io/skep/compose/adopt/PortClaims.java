package io.skep.compose.adopt;

import io.skep.common.json.JsonView;
import io.skep.http.DockerSnapshot;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Decides which stopped services keep their ports. Unlike a stopped container, such a service holds them. */
final class PortClaims {
    private final Map<String, String> holders = new HashMap<>();

    PortClaims(DockerSnapshot docker) {
        docker.containers().stream()
                .filter(DockerSnapshot::isRunning)
                .forEach(container -> container
                        .members("HostConfig", "PortBindings")
                        .forEach((target, bindings) -> {
                            for (JsonView binding : bindings.list()) {
                                holders.put(
                                        binding.text("HostPort") + "/" + target.replaceFirst(".*/", ""),
                                        "container " + DockerSnapshot.name(container));
                            }
                        }));
    }

    /** Claims a port in Compose's long syntax for a service, and returns who else has it, or null. */
    @Nullable
    String claim(JsonView port, String service) {
        String own = "service " + service;
        String holder = holders.putIfAbsent(
                port.text("published") + "/" + (port.has("protocol") ? port.text("protocol") : "tcp"), own);
        return own.equals(holder) || port.text("published").matches("0?") ? null : holder;
    }
}
