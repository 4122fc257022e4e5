package io.skep.builder.buildkit;

import io.skep.builder.buildkit.frontend.BuildKitErrors;
import io.skep.builder.buildkit.history.BuildHistory;
import io.skep.builder.buildkit.history.BuildRecords;
import io.skep.builder.buildkit.remote.RemoteBuildScheduler;
import io.skep.builder.buildkit.session.ClientSessions;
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
final class BuildJobs {
    private static final long TIMEOUT_SECONDS = 5;

    private final Engine engine;
    private final ClientSessions sessions;
    private final BuildHistory history;
    private final @Nullable RemoteBuildScheduler remoteBuilds;
    private final Map<String, CompletableFuture<BuildJob>> byReference = new ConcurrentHashMap<>();

    /** @param remoteBuilds null if the callers are other nodes rather than users */
    BuildJobs(Engine engine, ClientSessions sessions, @Nullable RemoteBuildScheduler remoteBuilds) {
        this.remoteBuilds = remoteBuilds;
        this.engine = engine;
        this.sessions = sessions;
        this.history =
                new BuildHistory(engine.settings().dataRoot().resolve("engine").resolve("build-history"));
    }

    BuildHistory history() {
        return history;
    }

    /**
     * Starts a build.
     *
     * @param client receives the response or the failure, after it is recorded in the history
     */
    BuildJob start(SolveRequest request, BiConsumer<Map<String, String>, Throwable> client) {
        BuildJob build = new BuildJob(engine, remoteBuilds, request, sessions.get(request.getSession()));
        // A build for another node is recorded in that node's history.
        boolean recorded = remoteBuilds != null && !request.getInternal();
        BuildRecord record = BuildRecords.started(request, Instant.now());
        if (recorded) {
            history.started(record);
        }
        var _ = build.result().whenComplete((answer, failure) -> {
            try {
                if (recorded) {
                    List<StatusResponse> progress = build.statusFeed().withoutSecrets();
                    history.completed(
                            BuildRecords.completed(record, progress, answer, failure, Instant.now()), progress);
                }
            } finally {
                sessions.abandon(request.getSession());
                forget(request.getRef(), recorded);
                client.accept(answer, failure);
            }
        });
        futureFor(request.getRef()).complete(build);
        return build;
    }

    /**
     * Unregisters a build. Delayed if it has no history record, because a short build can finish before the client
     * requests its progress.
     */
    private void forget(String reference, boolean recorded) {
        if (recorded) {
            byReference.remove(reference);
        } else {
            CompletableFuture.delayedExecutor(TIMEOUT_SECONDS, TimeUnit.SECONDS, Runnable::run)
                    .execute(() -> byReference.remove(reference));
        }
    }

    private CompletableFuture<BuildJob> futureFor(String reference) {
        return byReference.computeIfAbsent(reference, each -> new CompletableFuture<>());
    }

    /** Returns a build, waiting briefly if it has not started yet. */
    BuildJob await(String reference) throws InterruptedException {
        CompletableFuture<BuildJob> place = futureFor(reference);
        try {
            return place.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            byReference.remove(reference, place);
            throw BuildKitErrors.of("no such job " + reference);
        }
    }
}
