package io.skep.engine.volume;

import io.skep.common.EngineException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The state of a path that a bind mount may use as its source.
 *
 * @param shared whether it lies in a network or cluster file system, mounted or only declared
 */
public record HostPath(boolean exists, boolean shared) {
    /** Inspects a path. Blocks while its file server does not respond. */
    public static HostPath of(String path) throws IOException {
        try {
            SharedMountGuard.OF_HOST.requireMounted(path);
        } catch (EngineException e) {
            if (e.kind() != EngineException.Kind.UNAVAILABLE) {
                throw e;
            }
            return new HostPath(false, true);
        }
        AtomicBoolean exists = new AtomicBoolean();
        AtomicBoolean shared = new AtomicBoolean();
        NetworkShares.runOnPlatformThread(() -> {
            exists.set(Files.exists(Path.of(path)));
            shared.set(SharedMountGuard.OF_HOST.isShared(Path.of(path)));
        });
        return new HostPath(exists.get(), shared.get());
    }
}
