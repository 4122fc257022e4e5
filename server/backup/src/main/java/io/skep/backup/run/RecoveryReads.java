package io.skep.backup.run;

import io.skep.backup.app.RecipeReader;
import io.skep.backup.restic.Restic;
import io.skep.common.Times;
import io.skep.wire.BackupSettings;
import io.skep.wire.ProjectBackup;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * What a recovery has read from the repository in the last minute. It restores each app with a request of its own, and
 * each restic process spends half a second on its key. Thread-safe.
 */
public final class RecoveryReads {
    private static final Duration KEPT = Duration.ofMinutes(1);

    private final ReentrantLock lock = new ReentrantLock();
    private volatile @Nullable Shared shared;

    private record Shared(BackupSettings settings, Instant readAt, RecipeReader reader) {}

    /** Returns a reader that knows the last backup of an app. Simultaneous callers wait for the same listing. */
    RecipeReader reader(Restic restic, BackupSettings settings, ProjectBackup app)
            throws IOException, InterruptedException {
        lock.lockInterruptibly();
        try {
            Shared found = shared;
            if (found == null
                    || !found.settings().equals(settings)
                    || !found.readAt().isAfter(Times.of(app.getOutcome().getSucceededAt()))) {
                found = new Shared(settings, Instant.now(), new RecipeReader(restic, settings));
                shared = found;
                CompletableFuture.delayedExecutor(KEPT.toSeconds(), TimeUnit.SECONDS)
                        .execute(this::forget);
            }
            return found.reader();
        } finally {
            lock.unlock();
        }
    }

    /** Also for a failure, after which the owner may repair the repository. */
    void forget() {
        shared = null;
    }
}
