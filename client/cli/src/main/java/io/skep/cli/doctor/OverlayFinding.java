package io.skep.cli.doctor;

import io.skep.linux.OverlayProbe;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Tries an overlay mount where Skep's own containerd keeps, or will keep, the layers of containers. */
final class OverlayFinding {
    private static final String SUBJECT = "overlay";

    private OverlayFinding() {}

    static DoctorFinding of(Path dataRoot) {
        Path directory = dataRoot.toAbsolutePath().resolve("containerd");
        while (!Files.exists(directory) && directory.getParent() != null) {
            directory = directory.getParent();
        }
        try {
            if (!Files.getAttribute(Path.of("/proc/self"), "unix:uid").equals(0)) {
                return DoctorFinding.warn(SUBJECT, "not tested: only root can mount", "run sudo skep doctor");
            }
            return OverlayProbe.works(Files.createTempDirectory(directory, ".skep-doctor"))
                    ? DoctorFinding.ok(SUBJECT, "the file system of " + dataRoot + " can hold overlay mounts")
                    : DoctorFinding.fail(SUBJECT, OverlayProbe.problem(dataRoot), OverlayProbe.FIX);
        } catch (IOException e) {
            return DoctorFinding.warn(SUBJECT, "not tested: " + e.getMessage(), "");
        }
    }
}
