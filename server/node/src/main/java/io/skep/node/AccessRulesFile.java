package io.skep.node;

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
 * Persists the access control rules that this node last received. They survive a restart and leaving the swarm, so a
 * node that is partitioned or has left never grants access that was denied before.
 */
final class AccessRulesFile {
    private static final Logger LOG = LoggerFactory.getLogger(AccessRulesFile.class);

    private final Path file;
    private volatile Access newest;

    AccessRulesFile(Path file) {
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
                    "access control: failed to read {}: {}; only the local socket has access until a manager"
                            + " sends the rules again",
                    file,
                    e.getMessage());
            return Access.newBuilder()
                    .setEnabled(true)
                    .addRules(AccessRule.getDefaultInstance())
                    .build();
        }
    }

    Access current() {
        return newest;
    }

    /** Stores the cluster's current rules. */
    void update(Access access) {
        // Called for each API request. It is usually the same instance, so the comparison is cheap.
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
                    "access control: failed to store the rules, which apply only until the next restart: {}",
                    e.getMessage());
        }
    }
}
