package io.skep.daemon;

import io.skep.linux.DockerGroup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets the group {@code docker} use Docker's socket while Skep serves it. The package gives that socket to the group
 * {@code skep}, and systemd can set only one group, so the other gets an ACL entry. That also serves open sessions, and
 * containers that run with the group's ID.
 *
 * <p>Releases before 0.5.0 did not, so the package {@linkplain DockerGroup#EXCLUSION excludes} the group when it
 * upgrades one of them.
 */
final class DockerGroupAccess {
    private static final Logger LOG = LoggerFactory.getLogger(DockerGroupAccess.class);
    private static final Path SOCKET = Path.of("/run/docker.sock");

    private DockerGroupAccess() {}

    /** Grants or revokes the access, unless the administrator has given the socket another group, mode or ACL. */
    static void apply() {
        try {
            Optional<DockerGroup> group = DockerGroup.find(Path.of("/"));
            if (group.isEmpty() || Files.notExists(SOCKET)) {
                return;
            }
            PosixFileAttributes socket = Files.readAttributes(SOCKET, PosixFileAttributes.class);
            if (Files.exists(DockerGroup.EXCLUSION)) {
                group.get().revoke(SOCKET);
            } else if (socket.group().getName().equals("skep")
                    && socket.permissions().equals(PosixFilePermissions.fromString("rw-rw----"))) {
                group.get().grant(SOCKET);
            }
        } catch (IOException e) {
            LOG.warn("failed to set the access of the group docker to {}: {}", SOCKET, e.getMessage());
        }
    }
}
