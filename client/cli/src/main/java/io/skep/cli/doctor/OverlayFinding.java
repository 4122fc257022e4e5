package io.skep.cli.doctor;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.linux.OverlayProbe;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Tries an overlay mount where Skep's own containerd keeps, or will keep, the layers of containers. */
final class OverlayFinding {
    private static final String SUBJECT = "overlay";

    private OverlayFinding() {}

    static Finding of(Path dataRoot) {
        Path directory = dataRoot.toAbsolutePath().resolve("containerd");
        while (!Files.exists(directory) && directory.getParent() != null) {
            directory = directory.getParent();
        }
        try {
            if (!Files.getAttribute(Path.of("/proc/self"), "unix:uid").equals(0)) {
                return DoctorFindings.warn(
                        FindingCode.HOST_CHECK_SKIPPED,
                        SUBJECT,
                        "not tested: only root can mount",
                        "run sudo skep doctor");
            }
            return OverlayProbe.works(Files.createTempDirectory(directory, ".skep-doctor"))
                    ? DoctorFindings.ok(SUBJECT, "the file system of " + dataRoot + " can hold overlay mounts")
                    : DoctorFindings.fail(
                            FindingCode.HOST_OVERLAY_UNSUPPORTED,
                            SUBJECT,
                            OverlayProbe.problem(dataRoot),
                            OverlayProbe.FIX);
        } catch (IOException e) {
            return DoctorFindings.warn(FindingCode.HOST_CHECK_SKIPPED, SUBJECT, "not tested: " + e.getMessage(), "");
        }
    }
}
