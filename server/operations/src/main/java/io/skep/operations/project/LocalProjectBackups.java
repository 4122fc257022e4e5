package io.skep.operations.project;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.common.EngineException;
import io.skep.engine.Engine;
import io.skep.engine.volume.NameLocks;
import io.skep.operations.Requester;
import io.skep.operations.inventory.AppSurvey;
import io.skep.operations.inventory.FormerContainers;
import io.skep.operations.inventory.HostSettings;
import io.skep.operations.inventory.NodeData;
import io.skep.task.data.backup.Moments;
import io.skep.wire.BackupRepository;
import io.skep.wire.BackupScope;
import io.skep.wire.DrillOrder;
import io.skep.wire.DrillRecord;
import io.skep.wire.InventoryOrder;
import io.skep.wire.NodeInventory;
import io.skep.wire.ProjectBackupOrder;
import io.skep.wire.ProjectNeeds;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRestoreOrder;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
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

    private final ProjectHost host;
    private final Engine engine;
    private final Moments moments;
    private final NameLocks locks = new NameLocks();
    /** Two apps that share data must not restore it at the same time. */
    private final NameLocks sources = new NameLocks();

    /** @param configFile the daemon's, which need not exist */
    public LocalProjectBackups(Engine engine, DockerJson json, Moments moments, Path configFile) {
        this.engine = engine;
        this.moments = moments;
        this.host = new ProjectHost(
                engine,
                json,
                ResticDirectories.of(
                        engine.settings().dataRoot(), engine.settings().execRoot()),
                new ProjectJournals(engine),
                new FormerContainers(engine),
                new HostSettings(configFile, engine.settings().registries()));
    }

    /** Finishes in the background what an earlier daemon has begun. It needs no manager. */
    public void resume() {
        host.former().follow();
        if (Drill.hasLeftovers(engine)) {
            inBackground(DRILLS, () -> Drill.clean(engine));
        }
        for (String project : host.journals().unfinished()) {
            inBackground(
                    project,
                    () -> host.installer(project)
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

    public RunningRecipe recipes() {
        return new RunningRecipe(engine, host.json());
    }

    public NodeData data() throws IOException {
        return host.inventory(BackupScope.getDefaultInstance());
    }

    public ProjectJournals journals() {
        return host.journals();
    }

    /** Ends the backups of the directories that a project has left. */
    public void forget(String project) throws IOException {
        host.former().forget(project);
    }

    /** Completes a restore that has failed in the middle, and returns warnings. */
    public List<String> finish(String project) throws InterruptedException {
        return run(project, () -> host.installer(project).resume());
    }

    public NodeInventory inventory(InventoryOrder order) throws InterruptedException {
        return run("the inventory", () -> {
            NodeData data = host.inventory(order.getScope());
            SealedArchives.retain(host.directories(), data.apps());
            NodeInventory.Builder found = NodeInventory.newBuilder();
            for (String app : data.apps()) {
                ProjectRecipe.Builder recipe = found.addAppsBuilder().setName(app);
                if (order.getMeasure()) {
                    new AppSurvey(engine, data, AppSurvey.LargeData.SAVE, recipe).measure(host.settings());
                }
            }
            for (String source : order.getPinnedList()) {
                found.putPinnedBytes(source, data.bytes(source));
            }
            return found.build();
        });
    }

    public void open(BackupRepository repository) throws InterruptedException {
        var _ = run("the repository", () -> {
            try (Restic restic = new Restic(repository, host.directories())) {
                restic.open();
                return true;
            }
        });
    }

    public ProjectRecipe save(ProjectBackupOrder order) throws InterruptedException {
        return run(order.getRecord().getName(), () -> new ProjectSaver(host, moments, order).run());
    }

    public AppRestoreReport.Outcome restore(ProjectRestoreOrder order) throws InterruptedException {
        return run(order.getRecipe().getName(), () -> new ProjectRestorer(host, sources, order).run());
    }

    public ProjectNeeds survey(String name) throws InterruptedException {
        return run("survey of " + name, () -> LocalProjectCopies.survey(engine, host.json(), name));
    }

    public DrillRecord drill(DrillOrder order) throws InterruptedException {
        return run(DRILLS, () -> new Drill(engine, host.json(), host.directories(), order).run());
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
