package io.skep.provision.host;

import io.skep.http.JsonText;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The files that configure a daemon. The certificates and the key are PEM, or empty to remove them.
 *
 * @param settings the whole {@code daemon.json}
 * @param managed the keys that {@code skep cluster} has set, each with the value that it had before, or null. The host
 *     stores them, so that a key can be restored when it leaves {@code cluster.yaml}
 */
public record DaemonFiles(
        Map<String, @Nullable Object> settings,
        Map<String, @Nullable Object> managed,
        String ca,
        String certificate,
        String key) {
    String settingsText() {
        return JsonText.indented(settings) + "\n";
    }

    String managedText() {
        return managed.isEmpty() ? "" : JsonText.indented(managed);
    }
}
