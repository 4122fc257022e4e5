package io.skep.config;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Checks the keys and types of a {@code daemon.json} that is meant for another host. */
public final class DaemonJsonCheck {
    private DaemonJsonCheck() {}

    /** Returns the first error without its position, or null if there is none. */
    public static @Nullable String firstError(String json) {
        try {
            var _ = ConfigurationFile.parse(Path.of("daemon.json"), json.getBytes(StandardCharsets.UTF_8));
            return null;
        } catch (ConfigurationException e) {
            return String.valueOf(e.getMessage()).replaceFirst("^daemon\\.json:\\d+:\\d+: (.*)(?s:.*)", "$1");
        }
    }
}
