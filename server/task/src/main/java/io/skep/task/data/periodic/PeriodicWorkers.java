package io.skep.task.data.periodic;

import io.skep.agent.exec.VolumeOperator;
import io.skep.common.Times;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.copy.CopyRefresher;
import io.skep.engine.copy.TreeFingerprint;
import io.skep.engine.volume.NameLocks;
import io.skep.engine.volume.Volumes;
import io.skep.task.data.lease.LeaseGuard;
import io.skep.task.data.lease.SourceLeases;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.worker.PausedPass;
import io.skep.task.data.worker.VolumePasses;
import io.skep.task.data.worker.VolumeWorker;
import io.skep.wire.KeptFiles;
import io.skep.wire.PeriodicReport;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Carries out this node's orders for periodic copies. See docs/internals/volumes.md#periodic-copies. */
public final class PeriodicWorkers {
    private static final Logger LOG = LoggerFactory.getLogger(PeriodicWorkers.class);

    private final Supplier<Volumes> volumes;
    private final Supplier<VolumeUsers> users;
    private final Path volumesDirectory;
    private final ClaimedPaths paths;
    private final PausedPass writers;
    private final SourceLeases leases;
    private final TreeFingerprint trees = new TreeFingerprint();
    private final LeaseGuard guard;
    private final StandbyPlaces places;
    private final FormerData former;
    private final EmptiedData emptied;
    private volatile @Nullable ProjectCopies projectCopies;
    private final NameLocks locks = new NameLocks();
    private final Map<Path, CopyRefresher> refreshers = new ConcurrentHashMap<>();

    /** Work on a standby's copy, which has that to itself. */
    interface CopyWork {
        void run(StoredCopy stored, PeriodicReport.Builder report) throws IOException, InterruptedException;

        /** See {@link VolumeWorker#close}. */
        default void close() {}
    }

    public PeriodicWorkers(
            Supplier<Volumes> volumes,
            Supplier<VolumeUsers> users,
            Path volumesDirectory,
            ClaimedPaths paths,
            PausedPass writers,
            SourceLeases leases,
            LeaseGuard guard) {
        this.volumes = volumes;
        this.users = users;
        this.volumesDirectory = volumesDirectory;
        this.paths = paths;
        this.writers = writers;
        this.leases = leases;
        this.guard = guard;
        this.places = new StandbyPlaces(Objects.requireNonNull(volumesDirectory.getParent()), paths);
        this.former = new FormerData(volumes, users, paths, leases);
        this.emptied = new EmptiedData(volumes, volumesDirectory);
    }

    /** Called once, before any operation. The engine's API has the code for recipes, and is built later. */
    public void setProjects(ProjectCopies copies) {
        projectCopies = copies;
    }

    private ProjectCopies projects() {
        return Objects.requireNonNull(projectCopies, "this node cannot copy projects");
    }

    /** Returns the directory of the records. */
    public static Path directory(Path volumesDirectory) {
        return volumesDirectory.resolveSibling("periodic");
    }

    /** Starts an order that lasts and needs no worker; returns null for any other. */
    public VolumeOperator.@Nullable Execution startLease(VolumeOperation operation, VolumeOperator.Context context) {
        return switch (operation.getPeriodic().getRole()) {
            case HOLD_LEASE -> leases.hold(operation, context);
            case GRANT_LEASE -> guard.start(operation, context);
            default -> null;
        };
    }

    public StoredCopyCheck copyCheck() {
        return new StoredCopyCheck(directory(volumesDirectory).resolve("copies"), paths);
    }

    /** Called before any operation. A restore replaces directories, and may keep their generation. */
    public void before(VolumeOperation operation) {
        if (operation.hasRestoreCheckpoint() || operation.getJob().getJob().getRestore()) {
            try {
                leases.forgetDirectories(ClaimedPaths.all(operation));
            } catch (IOException e) {
                LOG.warn("periodic copy: failed to record a restore: {}", e.getMessage());
            }
        }
    }

    public VolumeWorker worker(VolumeOperation operation, VolumeOperator.Context context, VolumePasses checks) {
        ProjectSet projects = new ProjectSet(operation, this::projects);
        return switch (operation.getPeriodic().getRole()) {
            case SEND ->
                new PeriodicSource(
                        operation, context, checks, paths, writers, leases, trees, this::refresher, projects);
            case RECEIVE ->
                onCopy(operation, new PeriodicTarget(operation, context, places, former, emptied, guard, projects));
            case INSTALL ->
                onCopy(operation, (stored, report) -> {
                    projects.beforeInstall(stored);
                    new CopyInstaller(projects.narrowed(false), volumes, users, volumesDirectory, paths, places, former)
                            .run(stored, report);
                    projects.install();
                });
            case DELETE ->
                onCopy(operation, (stored, _) -> {
                    settleProjects(operation);
                    stored.delete();
                });
            case KEEP -> keep(operation);
            case HOLD_LEASE, GRANT_LEASE, UNRECOGNIZED -> VolumeWorker.UNSUPPORTED;
        };
    }

    /** The report of this operation may end a project's records, and with them the claim that it has left this node. */
    private void settleProjects(VolumeOperation operation) throws IOException, InterruptedException {
        if (operation.getVolumesList().stream()
                .anyMatch(claim -> !claim.getProject().isEmpty())) {
            projects().settle();
        }
    }

    private CopyRefresher refresher(Path manifests) {
        refreshers.keySet().removeIf(Files::notExists);
        return refreshers.computeIfAbsent(manifests, _ -> new CopyRefresher(manifests, InstantSource.system()));
    }

    private abstract static class Reporting implements VolumeWorker {
        final PeriodicReport.Builder report = PeriodicReport.newBuilder();

        @Override
        public VolumeReport.Builder result() {
            return VolumeReport.newBuilder().setPeriodic(report);
        }
    }

    private VolumeWorker onCopy(VolumeOperation operation, CopyWork work) {
        String id = operation.getPeriodic().getLocation().getId();
        return new Reporting() {
            @Override
            public void run() throws IOException, InterruptedException {
                try (var _ = locks.lockInterruptibly(id)) {
                    work.run(new StoredCopy(directory(volumesDirectory).resolve("copies"), id), report);
                }
            }

            @Override
            public void close() {
                work.close();
            }
        };
    }

    private VolumeWorker keep(VolumeOperation operation) {
        return new Reporting() {
            @Override
            public void run() throws IOException, InterruptedException {
                settleProjects(operation);
                for (VolumeClaim claim : operation.getVolumesList()) {

                    leases.killWriters(claim);
                    former.supersede(claim, operation.getPeriodic());
                    former.describe(claim, Times.of(operation.getPeriodic().getAsOf()))
                            .ifPresent(report::addKept);
                }
            }
        };
    }

    /** Says where the former files of a volume or a host path are, also for the paths inside that. */
    static List<KeptFiles> kept(VolumeOperation operation, VolumeClaim root, String location) {
        if (root.getHostPath().isEmpty()) {
            return List.of(KeptFiles.newBuilder()
                    .setVolume(root.getName())
                    .setLocation(location)
                    .build());
        }
        return ClaimedPaths.all(operation).stream()
                .filter(claim -> ClaimedPaths.contains(root, claim))
                .map(claim -> KeptFiles.newBuilder()
                        .setVolume(claim.getName())
                        .setLocation(location
                                + claim.getHostPath()
                                        .substring(root.getHostPath().length()))
                        .build())
                .toList();
    }
}
