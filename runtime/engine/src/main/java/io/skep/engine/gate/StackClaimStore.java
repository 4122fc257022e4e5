package io.skep.engine.gate;

import io.skep.linux.AtomicFiles;
import io.skep.wire.StackClaim;
import io.skep.wire.StackClaims;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file that lists the data of stacks on this node, as a manager has last reported it. The agent writes it, also
 * while the engine is starting. The engine reads it for each start, also before the node has reached a manager.
 * Thread-safe.
 */
public final class StackClaimStore {
    private static final Logger LOG = LoggerFactory.getLogger(StackClaimStore.class);

    private final Path directory;
    private final Path file;

    /** What this instance has last written. */
    private @Nullable StackClaims written;

    /** @param directory the one with the engine's {@code volumes} and {@code containers} */
    public StackClaimStore(Path directory) {
        this.directory = directory;
        this.file = directory.resolve("stack-claims.pb");
    }

    /** A damaged file counts as empty, or it would keep every project on the node from starting. */
    StackClaims read() {
        try {
            return StackClaims.parseFrom(Files.readAllBytes(file));
        } catch (NoSuchFileException _) {
            return StackClaims.getDefaultInstance();
        } catch (IOException e) {
            LOG.warn("failed to read {}, which is written again after a restart: {}", file, e.getMessage());
            return StackClaims.getDefaultInstance();
        }
    }

    /**
     * Returns the claims of the stack that a project of Docker Compose has become, if it has the project's directory.
     */
    public List<StackClaim> ofProject(String project) {
        List<StackClaim> named = read().getClaimsList().stream()
                .filter(claim -> StackDataRule.asProjectName(claim.getStack()).equals(project))
                .toList();
        return named.stream().allMatch(claim -> claim.getProjectDirectory().isEmpty()) ? List.of() : named;
    }

    /** Replaces the claims. If that fails, the next call tries again. */
    public synchronized void replace(StackClaims claims) {
        if (claims.equals(written)) {
            return;
        }
        try {
            if (claims.getSerializedSize() > 0) {
                Files.createDirectories(directory);
                AtomicFiles.write(file, claims.toByteArray());
            } else if (Files.exists(file)) {
                AtomicFiles.delete(file);
            }
            written = claims;
        } catch (IOException e) {
            LOG.warn("failed to write {}: {}", file, e.getMessage());
        }
    }
}
