package io.skep.compose.spec;

import io.skep.compose.file.ComposeNode;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads the values of {@code network_mode} that name another service of the project. */
final class ServiceNetworkMode {
    private ServiceNetworkMode() {}

    /** Returns the key of the service whose network namespace is joined, or null. That service may be undefined. */
    static @Nullable String provider(Map<String, ComposeNode> services, ComposeNode service) {
        String[] mode = service.get("network_mode").text().split(":", 2);
        if (mode.length < 2) {
            return null;
        }
        if (mode[0].equals("service")) {
            return mode[1];
        }
        return services.entrySet().stream()
                .filter(other -> mode[0].equals("container")
                        && other.getValue().get("container_name").text().equals(mode[1]))
                .map(Map.Entry::getKey)
                .findFirst()
                .orElse(null);
    }
}
