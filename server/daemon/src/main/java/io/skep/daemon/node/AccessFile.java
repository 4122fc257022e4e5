package io.skep.daemon.node;

import io.skep.certs.PrivateFiles;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The rules for callers of the API as this node heard them last. They outlive a restart and the node's place in the
 * cluster, so that a board which is cut off or has left is open to nobody to whom it was closed.
 */
final class AccessFile {
    private static final Logger LOG = LoggerFactory.getLogger(AccessFile.class);

    private final Path file;
    private volatile Access newest;

    AccessFile(Path file) {
        this.file = file;
        this.newest = read(file);
    }

    private static Access read(Path file) {
        try {
            return Access.parseFrom(Files.readAllBytes(file));
        } catch (NoSuchFileException e) {
            return Access.getDefaultInstance();
        } catch (IOException e) {
            LOG.error(
                    "The rules for callers of the API cannot be read: only this machine's socket is open until a"
                            + " manager tells them anew. {}: {}",
                    file,
                    e.getMessage());
            return Access.newBuilder()
                    .setEnabled(true)
                    .addRules(AccessRule.getDefaultInstance())
                    .build();
        }
    }

    Access newest() {
        return newest;
    }

    /** Takes over what the cluster says now. */
    void heard(Access access) {
        // This is asked for each request; mostly it is the same object, which is found out at once.
        if (access.equals(newest)) {
            return;
        }
        synchronized (this) {
            save(access);
            newest = access;
        }
    }

    private void save(Access access) {
        try {
            PrivateFiles.write(file, access.toByteArray(), PrivateFiles.Readers.OWNER);
        } catch (IOException e) {
            LOG.error(
                    "The rules for callers of the API hold, but cannot be kept for the next start: {}", e.getMessage());
        }
    }
}
