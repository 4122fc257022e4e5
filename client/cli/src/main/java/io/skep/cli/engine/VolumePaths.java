package io.skep.cli.engine;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.volume.VolumeDetails;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The column PATH in listings of volumes. */
public final class VolumePaths {
    private VolumePaths() {}

    /** Returns the mount targets, after the path in the project or on the host as in a Compose file. */
    public static String describe(VolumeDetails volume) {
        String targets = volume.mounts().stream()
                .map(mount -> printable(mount.target()))
                .distinct()
                .collect(Collectors.joining(","));
        String path = Stream.of(volume.projectPath(), volume.hostPath(), targets)
                .filter(part -> !part.isEmpty())
                .collect(Collectors.joining(":"));
        return path.isEmpty() ? "-" : path;
    }
}
