package io.skep.apitypes.proxy;

import io.skep.apitypes.stack.ExposureChange;
import java.util.List;
import java.util.Map;

/**
 * The service update that adds, changes or removes a name, and its effects.
 *
 * @param setLabels the service labels to add or change
 * @param removeLabels the keys of the service labels to remove
 * @param closePorts the container's TCP ports to stop publishing, because they would bypass a login
 * @param replacesTasks whether the update replaces the service's tasks
 * @param exposureChanges the ways into the service that change
 * @param widenings up to 20 warnings about <a href="../guides/exposure.md#who-can-reach-an-app">restrictions that are
 *     weakened</a>
 * @param warnings about the resulting names, such as a login that nobody can reach
 */
public record NamePreview(
        Map<String, String> setLabels,
        List<String> removeLabels,
        List<Integer> closePorts,
        boolean replacesTasks,
        List<ExposureChange> exposureChanges,
        List<String> widenings,
        List<String> warnings) {
    /**
     * A name and its settings. An absent setting keeps its value, which a new name takes from the service's first one.
     *
     * @param host one DNS name
     * @param path its path prefix, or empty
     * @param remove whether to remove it
     * @param port the container's HTTP port
     * @param access {@code lan} or {@code public}
     * @param login {@code none}, {@code all}, or comma-separated users
     * @param exempt {@code lan} if LAN clients need no login, or {@code none}
     */
    public record Query(
            String host, String path, boolean remove, String port, String access, String login, String exempt) {}
}
