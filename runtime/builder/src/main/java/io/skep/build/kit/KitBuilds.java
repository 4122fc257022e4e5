package io.skep.build.kit;

import io.skep.buildkit.control.BuildRecord;
import io.skep.buildkit.control.SolveRequest;
import io.skep.buildkit.control.StatusResponse;
import io.skep.engine.Engine;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The running builds, by client-assigned reference. A call that refers to a build may arrive before the build starts.
 */
final class KitBuilds {
    private static final long PATIENCE_SECONDS = 5;

    private final Engine engine;
    private final KitSessions sessions;
    private final BuildHistory history;
    private final @Nullable BoardBuilds boards;
    private final Map<String, CompletableFuture<KitBuild>> byReference = new ConcurrentHashMap<>();

    /** @param boards null if the callers are other nodes rather than users */
    KitBuilds(Engine engine, KitSessions sessions, @Nullable BoardBuilds boards) {
        this.boards = boards;
        this.engine = engine;
        this.sessions = sessions;
        this.history =
                new BuildHistory(engine.settings().dataRoot().resolve("engine").resolve("build-history"));
    }

    BuildHistory history() {
        return history;
    }

    /**
     * Begins a build.
     *
     * @param client receives the response or the failure, after it is recorded in the history
     */
    KitBuild begin(SolveRequest request, BiConsumer<Map<String, String>, Throwable> client) {
        KitBuild build = new KitBuild(engine, boards, request, sessions.of(request.getSession()));
        // A build for another node is recorded in that node's history.
        boolean recorded = boards != null && !request.getInternal();
        BuildRecord record = BuildRecords.begun(request, Instant.now());
        if (recorded) {
            history.begin(record);
        }
        var _ = build.result().whenComplete((answer, failure) -> {
            try {
                if (recorded) {
                    List<StatusResponse> progress = build.feed().withoutSecrets();
                    history.end(BuildRecords.ended(record, progress, answer, failure, Instant.now()), progress);
                }
            } finally {
                sessions.abandon(request.getSession());
                forget(request.getRef(), recorded);
                client.accept(answer, failure);
            }
        });
        place(request.getRef()).complete(build);
        return build;
    }

    /** A short build can be over before its progress is asked for; one without a record stays for that long. */
    private void forget(String reference, boolean recorded) {
        if (recorded) {
            byReference.remove(reference);
        } else {
            CompletableFuture.delayedExecutor(PATIENCE_SECONDS, TimeUnit.SECONDS, Runnable::run)
                    .execute(() -> byReference.remove(reference));
        }
    }

    private CompletableFuture<KitBuild> place(String reference) {
        return byReference.computeIfAbsent(reference, each -> new CompletableFuture<>());
    }

    /** Returns a build, which may be just coming. */
    KitBuild await(String reference) throws InterruptedException {
        CompletableFuture<KitBuild> place = place(reference);
        try {
            return place.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            byReference.remove(reference, place);
            throw Failures.of("no such job " + reference);
        }
    }
}
