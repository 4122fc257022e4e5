package io.skep.cli.volume;

import io.skep.cli.engine.JsonFields;
import io.skep.common.JsonView;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The column PATH in listings of volumes. */
public final class VolumePaths {
    private VolumePaths() {}

    /** Returns the mount targets, after the path in the project or on the host as in a Compose file. */
    public static String describe(JsonView volume) {
        String targets = volume.list("Mounts").stream()
                .map(mount -> JsonFields.text(mount, "Target"))
                .distinct()
                .collect(Collectors.joining(","));
        String path = Stream.of(volume.text("ProjectPath"), volume.text("HostPath"), targets)
                .filter(part -> !part.isEmpty())
                .collect(Collectors.joining(":"));
        return path.isEmpty() ? "-" : path;
    }
}
