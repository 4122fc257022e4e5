package io.skep.operations.update;

import com.google.common.util.concurrent.Uninterruptibles;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.engine.Engine;
import io.skep.engine.project.LocalProject;
import io.skep.operations.project.LocalProjectBackups;
import io.skep.operations.project.RunningRecipe;
import io.skep.task.data.worker.BackupPauses;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectVersions;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes restore points within a bounded time. Its callers have one project's turn to themselves. */
final class PointTaker {
    private static final Logger LOG = LoggerFactory.getLogger(PointTaker.class);

    /** The limit on the last changes, for which the app stands still. */
    private static final Duration FINISH_MAX = Duration.ofSeconds(20);

    /** A copy whose update has not come by then is deleted. */
    private static final Duration PREPARED_MAX = Duration.ofMinutes(10);

    /** @param copy null if the attempt has failed */
    private record Prepared(int number, @Nullable PointCopy copy, String failure, long atNanos) {}

    private final Engine engine;
    private final LocalProjectBackups projects;
    private final VersionStore store;
    private final PointSpace space;
    private final BackupPauses pauses;
    private final Map<String, Prepared> prepared = new ConcurrentHashMap<>();

    PointTaker(Engine engine, LocalProjectBackups projects, VersionStore store, PointSpace space, BackupPauses pauses) {
        this.engine = engine;
        this.projects = projects;
        this.store = store;
        this.space = space;
        this.pauses = pauses;
    }

    /** Copies the data while the old version runs, unless that has been done. */
    void prepare(String project) throws IOException {
        Prepared earlier = prepared.get(project);
        int number = store.read(project).getNumber();
        if (earlier != null && earlier.number() == number) {
            return;
        }
        discard(project);
        String failure = "";
        for (PointCopy.Limits limits : List.of(PointCopy.Limits.USUAL, PointCopy.Limits.SMALL)) {
            try {
                prepared.put(project, new Prepared(number, begin(project, limits), "", System.nanoTime()));
                return;
            } catch (IOException | EngineException e) {
                store.deleteCopies(project, number);
                failure = String.valueOf(e.getMessage());
                if (e instanceof PointCopy.NoPointException) {
                    break;
                }
                LOG.warn("project {}: failed to copy its data for a restore point: {}", project, failure);
            }
        }
        prepared.put(project, new Prepared(number, null, failure, System.nanoTime()));
    }

    private PointCopy begin(String project, PointCopy.Limits limits) throws IOException {
        ProjectVersions versions = store.read(project);
        ProjectRecipe recipe = RunningRecipe.withOnly(
                        store.recipe(project, versions.getNumber(), VersionStore.Recipe.RUNNING)
                                .orElseThrow(() -> new IOException("its earlier settings are unknown")),
                        versions.getMembersList().stream()
                                .filter(member -> !member.getAbsent())
                                .map(ProjectVersions.Member::getContainerId)
                                .collect(Collectors.toSet()))
                .build();
        for (ProjectRecipe.Image image : recipe.getImagesList()) {
            if (!engine.images().held().has(image.getId())) {
                throw new PointCopy.NoPointException("its earlier image " + image.getNames(0) + " had been removed");
            }
        }
        boolean proven = versions.getMembersList().stream().noneMatch(ProjectVersions.Member::getFailing)
                && Times.of(versions.getSince()).plus(PointRetention.PROVEN).isBefore(Instant.now());
        PointCopy copy = new PointCopy(engine, store, versions.getNumber(), recipe);
        boolean done = false;
        try {
            done = within(limits.time(), () -> {
                copy.begin(
                        projects.data(),
                        limits,
                        space.budgetFor(project, proven ? PointRetention.Rank.WELL : PointRetention.Rank.NEWEST));
                return true;
            });
            return copy;
        } finally {
            if (!done) {
                copy.close();
            }
        }
    }

    /** Gives an update its point, or the reason why it has none. */
    void take(LocalProject project, ProjectVersions.Update.Builder update) {
        String name = project.name();
        try {
            prepare(name);
            Prepared ready = Objects.requireNonNull(prepared.remove(name));
            try (PointCopy copy = ready.copy()) {
                if (copy == null) {
                    update.setNoPoint(ready.failure());
                    return;
                }
                update.setPoint(within(
                        FINISH_MAX,
                        () -> copy.finish(
                                project.members().stream()
                                        .map(LocalProject.Member::container)
                                        .toList(),
                                pauses)));
            }
        } catch (IOException | EngineException e) {
            update.clearPoint().setNoPoint(String.valueOf(e.getMessage()));
        }
    }

    /** Deletes the copy for an update that has not come. */
    void expire(String project) throws IOException {
        Prepared earlier = prepared.get(project);
        if (earlier == null || System.nanoTime() - earlier.atNanos() > PREPARED_MAX.toNanos()) {
            discard(project);
        }
    }

    void discard(String project) throws IOException {
        Prepared earlier = prepared.remove(project);
        if (earlier != null && earlier.copy() != null) {
            earlier.copy().close();
        }
        store.deleteCopies(project, store.read(project).getNumber());
    }

    /** A disk may block the work, so it has a thread of its own. */
    private static <T> T within(Duration limit, Callable<T> work) throws IOException {
        FutureTask<T> task = new FutureTask<>(work);
        Thread thread = Thread.ofPlatform().daemon().name("restore-point").start(task);
        try {
            // A client that gives up must not leave its container to start without a point.
            return Objects.requireNonNull(Uninterruptibles.getUninterruptibly(task, limit));
        } catch (TimeoutException e) {
            task.cancel(true);
            Uninterruptibles.joinUninterruptibly(thread, Duration.ofSeconds(5));
            throw new IOException("the copy of its data took over " + limit.toSeconds() + " s", e);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException failure
                    ? failure
                    : new IOException(task.exceptionNow().getMessage(), e);
        }
    }
}
