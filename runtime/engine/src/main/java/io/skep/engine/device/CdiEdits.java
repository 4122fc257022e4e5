package io.skep.engine.device;

import io.skep.common.container.OciMount;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The changes that CDI devices make to a container's OCI spec.
 *
 * @param groups supplementary group IDs
 */
public record CdiEdits(
        List<String> environment, List<DeviceNode> nodes, List<OciMount> mounts, List<Hook> hooks, List<Long> groups) {
    public static final CdiEdits NONE = concat(List.of());

    /**
     * A device node to create. The engine fills in what is null.
     *
     * @param path in the container
     * @param type b, c, or empty for that of the host's node
     * @param major 0 for the numbers of the host's node
     * @param permissions r, w and m; empty if the node exists but may not be opened
     */
    public record DeviceNode(
            String path,
            String hostPath,
            String type,
            long major,
            long minor,
            @Nullable Long mode,
            @Nullable Long uid,
            @Nullable Long gid,
            String permissions) {}

    /**
     * An OCI hook.
     *
     * @param stage such as createContainer
     * @param timeoutSeconds 0 for none
     */
    public record Hook(String stage, String path, List<String> args, List<String> environment, long timeoutSeconds) {}

    static CdiEdits concat(List<CdiEdits> all) {
        return new CdiEdits(
                joined(all, CdiEdits::environment),
                joined(all, CdiEdits::nodes),
                joined(all, CdiEdits::mounts),
                joined(all, CdiEdits::hooks),
                joined(all, CdiEdits::groups));
    }

    private static <T> List<T> joined(List<CdiEdits> all, Function<CdiEdits, List<T>> part) {
        return all.stream().map(part).flatMap(List::stream).toList();
    }
}
