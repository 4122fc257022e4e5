package io.skep.operations.project;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.backup.restic.ResticDirectories;
import io.skep.common.EngineException;
import io.skep.engine.Engine;
import io.skep.engine.volume.NameLocks;
import io.skep.operations.Requester;
import io.skep.task.data.backup.EngineVolumeJobs;
import io.skep.wire.DrillOrder;
import io.skep.wire.DrillRecord;
import io.skep.wire.ProjectBackupOrder;
import io.skep.wire.ProjectNeeds;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRestoreOrder;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves the managers' requests to back up, restore and try apps on this node, one at a time for each project. */
public final class LocalProjectBackups {
    private static final Logger LOG = LoggerFactory.getLogger(LocalProjectBackups.class);
    private static final Duration CHECK_PERIOD = Duration.ofMillis(500);
    /** Stands for all drills among the projects' names, which have no space. */
    private static final String DRILLS = "all drills";

    private final Engine engine;
    private final DockerJson json;
    private final EngineVolumeJobs jobs;
    private final ResticDirectories directories;
    private final ProjectJournals journals;
    private final NameLocks locks = new NameLocks();

    public LocalProjectBackups(Engine engine, DockerJson json, EngineVolumeJobs jobs) {
        this.engine = engine;
        this.json = json;
        this.jobs = jobs;
        this.directories = ResticDirectories.of(
                engine.settings().dataRoot(), engine.settings().execRoot());
        this.journals = new ProjectJournals(engine);
    }

    /** Finishes in the background what an earlier daemon has begun. It needs no manager. */
    public void resume() {
        if (Drill.hasLeftovers(engine)) {
            inBackground(DRILLS, () -> Drill.clean(engine));
        }
        for (String project : journals.unfinished()) {
            inBackground(
                    project,
                    () -> new ProjectInstaller(engine, json, journals, project)
                            .resume()
                            .forEach(warning -> LOG.warn("backup: project {}: {}", project, warning)));
        }
    }

    private interface Work {
        void run() throws IOException, InterruptedException;
    }

    private void inBackground(String name, Work work) {
        Thread.ofPlatform().daemon().name("project-backup").start(() -> {
            try (var _ = locks.lockInterruptibly(name)) {
                work.run();
            } catch (IOException | InterruptedException | EngineException e) {
                LOG.error("backup: failed to finish the interrupted work on {}: {}", name, e.getMessage());
            }
        });
    }

    public ProjectRecipe save(ProjectBackupOrder order) throws InterruptedException {
        return run(
                order.getRecord().getName(),
                () -> new ProjectSaver(engine, json, jobs, directories, journals, order).run());
    }

    public AppRestoreReport.Outcome restore(ProjectRestoreOrder order) throws InterruptedException {
        return run(
                order.getRecipe().getName(),
                () -> new ProjectRestorer(engine, json, directories, journals, order).run());
    }

    public ProjectNeeds survey(String name) throws InterruptedException {
        return run("survey of " + name, () -> LocalProjectCopies.survey(engine, json, name));
    }

    public DrillRecord drill(DrillOrder order) throws InterruptedException {
        return run(DRILLS, () -> new Drill(engine, json, directories, order).run());
    }

    /** Uses a platform thread, because a disk may block it. It is interrupted when the manager cancels. */
    private <T> T run(String name, Callable<T> work) throws InterruptedException {
        FutureTask<T> task = new FutureTask<>(() -> {
            try (var _ = locks.lockInterruptibly(name)) {
                return work.call();
            }
        });
        Thread thread = Thread.ofPlatform().daemon().name("project-backup").start(task);
        try {
            while (!thread.join(CHECK_PERIOD)) {
                if (Requester.current().isGone()) {
                    throw new ApiException(409, "it was cancelled");
                }
            }
            return task.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RuntimeException refusal) {
                throw refusal;
            }
            throw new ApiException(500, String.valueOf(task.exceptionNow().getMessage()));
        } finally {
            task.cancel(true);
        }
    }
}
