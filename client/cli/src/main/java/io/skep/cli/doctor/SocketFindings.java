package io.skep.cli.doctor;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.linux.DockerGroup;
import io.skep.linux.UnixListeners;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Checks that the API socket's file still leads to the daemon that has opened it, and who may use it. */
final class SocketFindings {
    private static final String SUBJECT = "socket";

    private SocketFindings() {}

    /** @param root {@code /}, except in tests */
    static List<Finding> of(Path root) {
        if (!Files.exists(root.resolve("etc/systemd/system/sockets.target.wants/skepd.socket"))
                || Files.exists(root.resolve("etc/systemd/system/skepd.socket.d/beside-docker.conf"))) {
            return List.of();
        }
        Path socket = root.resolve("run/docker.sock");
        int listeners;
        try {
            listeners = UnixListeners.boundTo(socket).size();
        } catch (IOException e) {
            return List.of(DoctorFindings.warn(
                    FindingCode.HOST_CHECK_SKIPPED, SUBJECT, "failed to list the Unix sockets: " + e.getMessage(), ""));
        }
        if (listeners > 1) {
            return List.of(DoctorFindings.fail(
                    FindingCode.HOST_SOCKET_REPLACED,
                    SUBJECT,
                    "a second engine has taken " + socket + ", and may run old containers beside Skep's",
                    "stop Docker Engine, usually with systemctl disable --now docker.socket docker.service;"
                            + " skepd then restores its socket"));
        }
        return listeners == 1 && UnixListeners.isDead(socket)
                ? List.of(DoctorFindings.fail(
                        FindingCode.HOST_SOCKET_REPLACED,
                        SUBJECT,
                        socket + " was replaced or deleted, so clients cannot reach the daemon",
                        "run systemctl restart skepd.socket skepd.service, then restart the containers that mount it"))
                : dockerGroup(root, socket);
    }

    /** {@code ls -l} shows only the group {@code skep}. */
    private static List<Finding> dockerGroup(Path root, Path socket) {
        try {
            Optional<DockerGroup> group = Files.exists(socket) ? DockerGroup.find(root) : Optional.empty();
            if (group.isEmpty() || !group.get().isGranted(socket)) {
                return List.of();
            }
            List<String> members = group.get().members();
            return List.of(DoctorFindings.of(
                    FindingCode.HOST_CHECK_PASSED,
                    Finding.Severity.NOTICE,
                    SUBJECT,
                    "the group docker" + (members.isEmpty() ? "" : " (" + String.join(", ", members) + ")")
                            + " may use " + socket + ", which is root access",
                    "to exclude it, run touch " + DockerGroup.EXCLUSION + " && systemctl restart skepd"));
        } catch (IOException e) {
            return List.of(DoctorFindings.warn(
                    FindingCode.HOST_CHECK_SKIPPED, SUBJECT, "failed to check who may use it: " + e.getMessage(), ""));
        }
    }
}
