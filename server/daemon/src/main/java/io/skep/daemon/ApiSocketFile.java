package io.skep.daemon;

import io.skep.linux.UnixListeners;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file of an inherited API socket, which a Docker Engine replaces when it starts and leaves dead when it stops.
 *
 * <p>A hard link keeps the file, so that the same one is put back: with its group and ACL, and still valid for systemd
 * and for the containers that mount it. The link outlives the daemon, as the socket does. Confined to one thread.
 */
final class ApiSocketFile {
    private static final Logger LOG = LoggerFactory.getLogger(ApiSocketFile.class);

    private final Path path;
    private final String inode;
    private final Path link;
    private String reported = "";

    /** @param directory holds the link; must be on the socket's file system */
    ApiSocketFile(Path path, String inode, Path directory) {
        this.path = path;
        this.inode = inode;
        this.link = directory.resolve("api-socket-" + inode);
    }

    /** Returns the file if one of the sockets was bound to that path. */
    static Optional<ApiSocketFile> find(List<ServiceManager.Socket> sockets, Path path, Path directory)
            throws IOException {
        for (ServiceManager.Socket socket : sockets) {
            String target = Files.readSymbolicLink(Path.of("/proc/self/fd/" + socket.fd()))
                    .toString();
            for (String inode : UnixListeners.boundTo(path)) {
                if (target.equals("socket:[" + inode + "]")) {
                    return Optional.of(new ApiSocketFile(path, inode, directory));
                }
            }
        }
        return Optional.empty();
    }

    /** Puts the file back if it is gone, unless another program listens there. */
    void check() {
        try {
            repair();
            reported = "";
        } catch (IOException e) {
            String cause = String.valueOf(e.getMessage());
            if (!cause.equals(reported)) {
                LOG.warn("failed to keep the API socket {}: {}", path, cause);
            }
            reported = cause;
        }
    }

    private void repair() throws IOException {
        boolean linked = Files.exists(link);
        if (linked && Files.exists(path) && Files.isSameFile(path, link)) {
            return;
        }
        if (!UnixListeners.boundTo(path).equals(List.of(inode))) {
            throw new IOException("another program listens there; run skep doctor");
        }
        if (linked) {
            Path temporary = link.resolveSibling("api-socket.new");
            Files.deleteIfExists(temporary);
            Files.move(Files.createLink(temporary, link), path, StandardCopyOption.ATOMIC_MOVE);
            LOG.info("restored the API socket {}, which another program had replaced or deleted", path);
        } else if (UnixListeners.isDead(path)) {
            throw new IOException("another program has replaced or deleted it; run skep doctor");
        } else {
            Files.createLink(link, path);
        }
    }
}
