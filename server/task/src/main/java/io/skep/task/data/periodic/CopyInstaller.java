package io.skep.task.data.periodic;

import com.google.common.util.concurrent.Uninterruptibles;
import io.skep.common.EngineException;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.OldData;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.copy.StandbyCopy;
import io.skep.engine.copy.TreeMirror;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.StandbyCopyRecord.DamageExtent;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.ExternalData;
import io.skep.engine.volume.ReplicaData;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.Volumes;
import io.skep.linux.AtomicFiles;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.HostPathStaging;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.PeriodicReport;
import io.skep.wire.StandbyRecord;
import io.skep.wire.StandbyRecord.Root;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a standby's copy its volumes and host paths, by renames and links. What is in the way is set aside. After a
 * crash, a second run completes the work; no task starts before, because the node is not the owner yet.
 */
final class CopyInstaller implements PeriodicWorkers.CopyWork {
    private static final Logger LOG = LoggerFactory.getLogger(CopyInstaller.class);
    /** The last pass has checked the whole copy, so a large one need not delay the failover. */
    private static final Duration CHECK_TIME_MAX = Duration.ofSeconds(3);

    private final VolumeOperation operation;
    private final Supplier<Volumes> volumes;
    private final Supplier<VolumeUsers> users;
    private final Path volumesDirectory;
    private final ClaimedPaths paths;
    private final StandbyPlaces places;
    private final FormerData former;

    CopyInstaller(
            VolumeOperation operation,
            Supplier<Volumes> volumes,
            Supplier<VolumeUsers> users,
            Path volumesDirectory,
            ClaimedPaths paths,
            StandbyPlaces places,
            FormerData former) {
        this.former = former;
        this.operation = operation;
        this.volumes = volumes;
        this.users = users;
        this.volumesDirectory = volumesDirectory;
        this.paths = paths;
        this.places = places;
    }

    @Override
    public void run(StoredCopy stored, PeriodicReport.Builder report) throws IOException, InterruptedException {
        Map<String, VolumeClaim> roots = ClaimedPaths.roots(operation);
        stored.requireMounted();
        for (Map.Entry<String, VolumeClaim> each : roots.entrySet()) {
            if (!stored.record()
                    .getRootsOrDefault(each.getKey(), Root.getDefaultInstance())
                    .getInstalled()) {
                requireReplaceable(each.getValue());
            }
        }
        if (stored.record().getInstallSuffix().isEmpty()) {
            begin(stored, roots);
        }
        String suffix = stored.record().getInstallSuffix();
        report.setCopyChanges(stored.record().getCopyChanges());
        for (Map.Entry<String, VolumeClaim> each : roots.entrySet()) {
            VolumeClaim claim = each.getValue();
            Root root = stored.record().getRootsOrDefault(each.getKey(), Root.getDefaultInstance());
            if (root.getTree().isEmpty()) {
                throw incomplete(claim);
            } else if (!root.getInstalled()) {
                if (claim.getHostPath().isEmpty()) {
                    installVolume(claim, root, suffix);
                } else {
                    installPath(claim, root, suffix);
                }
                stored.put(each.getKey(), root.toBuilder().setInstalled(true));
                LOG.info("periodic copy: installed the copy of {}", ClaimedPaths.title(claim));
            }
            String kept = setAside(claim, suffix);
            if (!kept.isEmpty() && !(root.getDiscardsFormer() && discard(claim, kept))) {
                report.addAllKept(PeriodicWorkers.kept(operation, claim, kept));
            }
        }
    }

    private void requireReplaceable(VolumeClaim claim) throws IOException, InterruptedException {
        if (!claim.getHostPath().isEmpty()) {
            var _ = places.requireReplaceable(claim);
            paths.requireUnused(claim);
            return;
        }
        String name = claim.getName();
        Volume volume = volumes.get().find(name);
        if (volume != null && (!VolumeGeneration.appliesTo(volume) || ReplicaData.includes(volume))) {
            throw new IOException("its volume " + name
                    + " has a driver, a device or a replica; save any files that it has, and remove that volume");
        }
        List<ContainerRecord> running = users.get().running(name, _ -> true);
        if (!running.isEmpty()) {
            throw new IOException(
                    "container " + VolumeUsers.name(running.getFirst()) + " uses volume " + name + "; stop it");
        }
    }

    private void begin(StoredCopy stored, Map<String, VolumeClaim> roots) throws IOException, InterruptedException {
        StandbyCopy copy = stored.open();
        Map<String, Path> trees = copy.committed()
                .<Map<String, Path>>map(StandbyCopy.Contents::trees)
                .orElse(Map.of());
        StandbyRecord.Builder next = stored.record().toBuilder().setInstallSuffix(OldData.replacedSuffix());
        for (Map.Entry<String, VolumeClaim> each : roots.entrySet()) {
            Path tree = trees.get(each.getKey());
            if (tree == null || !Files.exists(tree) || !next.containsRoots(each.getKey())) {
                throw incomplete(each.getValue());
            }
            next.putRoots(
                    each.getKey(),
                    next.getRootsOrThrow(each.getKey()).toBuilder()
                            .setTree(tree.toString())
                            .setDiscardsFormer(former.hasNoOwnWrites(each.getValue(), operation.getPeriodic()))
                            .build());
        }
        inspect(copy);
        StandbyCopy.Damage damage = copy.damage().orElse(null);
        if (damage != null) {
            requireAcceptable(damage);
            next.setCopyChanges(damage.text());
        }
        stored.update(_ -> next);
    }

    /** Without the owner, an app must not start on files that it has not written: its source may yet return. */
    private void requireAcceptable(StandbyCopy.Damage damage) throws IOException {
        PeriodicOrder order = operation.getPeriodic();
        boolean edited = damage.extent() == DamageExtent.CONTENT;
        if (damage.extent() != DamageExtent.METADATA && !(edited && order.getAcceptChanges())) {
            throw new IOException("the copy has changed since its last pass: " + damage.text()
                    + "; bring the source back, restore a backup, or "
                    + (edited && !order.getStack().isEmpty()
                            ? "use it as it is with \"" + StackLabels.command("failover", order.getStack()) + "\""
                            : "copy the files from there with \"cp -a\""));
        }
    }

    private static IOException incomplete(VolumeClaim claim) {
        return new IOException("it has no complete copy of " + ClaimedPaths.title(claim)
                + "; check its disk, bring the source back, or restore a backup");
    }

    private static void inspect(StandbyCopy copy) throws IOException, InterruptedException {
        FutureTask<Optional<String>> check = new FutureTask<>(copy::verify);
        Thread thread = Thread.ofPlatform().daemon().name("copy-check").start(check);
        try {
            var _ = check.get(CHECK_TIME_MAX.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException e) {
            throw new IOException(
                    "failed to read the copy: "
                            + Objects.requireNonNullElse(e.getCause(), e).getMessage(),
                    e);
        } catch (TimeoutException _) {
            LOG.debug("periodic copy: checked only a part of the copy");
        } finally {
            thread.interrupt();
            Uninterruptibles.joinUninterruptibly(thread);
        }
    }

    /** Moves a tree out of the copy, whose deletion must not reach it, and returns its new parent. */
    private static Path detach(Root root) throws IOException {
        Path home = StandbyPlaces.installed(Path.of(root.getDirectory()));
        if (Files.exists(Path.of(root.getTree()))) {
            HostPathStaging.createPrivate(Objects.requireNonNull(home.getParent()));
            HostPathStaging.createPrivate(home);
            PathSwap.rename(Path.of(root.getTree()), ExternalData.dataIn(home));
        }
        return home;
    }

    private void installVolume(VolumeClaim claim, Root root, String suffix) throws IOException {
        String name = claim.getName();
        Path home = detach(root);
        Path data = ExternalData.dataIn(home);
        VolumeGeneration generation = new VolumeGeneration(claim.getUid(), claim.getGeneration());
        Volume present = volumes.get().find(name);
        if (Files.exists(data) && (present == null || !present.getMountpoint().equals(data.toString()))) {
            generation.markHome(home);
            if (present != null) {
                var _ = ExternalData.setAside(volumes.get(), present, OldData.volumeName(name, suffix));
            }
            CreateVolume request = CreateVolume.newBuilder()
                    .setName(name)
                    .putAllLabels(operation
                            .getPeriodic()
                            .getLabelsOrDefault(name, PeriodicOrder.Labels.getDefaultInstance())
                            .getLabelsMap())
                    .build();
            if (StandbyPlaces.isOnSameDisk(home, volumesDirectory)) {
                ExternalData.moveIn(volumes.get(), request, home);
            } else {
                ExternalData.attach(volumes.get(), request, home);
            }
        }
        Volume volume = volumes.get().find(name);
        if (volume == null || VolumeGeneration.hasLostData(volume) || !generation.equals(VolumeGeneration.of(volume))) {
            throw incomplete(claim);
        }
    }

    private void installPath(VolumeClaim claim, Root root, String suffix) throws IOException {
        BoundPath path = BoundPath.ofMissing(claim.getHostPath());
        Path directory = Path.of(root.getDirectory());
        Path tree = Path.of(root.getTree());
        if (!HostPathStaging.existsPrivately(directory)) {
            throw incomplete(claim);
        }
        PathSwap.createParents(path.real());
        if (StandbyPlaces.isOnSameDisk(directory, path.workDirectory())) {
            // After a crash, the path may be the tree already, or a link to it.
            if (Files.exists(tree) || Files.exists(PathSwap.installing(tree))) {
                PathSwap.replace(path, tree, suffix);
            }
        } else if (!Files.isRegularFile(tree) && !path.isMountPoint() && places.isLinkable(directory)) {
            PathSwap.replaceWithLink(path, ExternalData.dataIn(detach(root)), suffix);
        } else {
            copyAcross(claim, tree, path, suffix);
        }
        if (!Files.exists(Path.of(claim.getHostPath()))) {
            throw incomplete(claim);
        }
    }

    /** For a single file, and for a path that has got another disk since its copy was placed. */
    private void copyAcross(VolumeClaim claim, Path tree, BoundPath path, String suffix) throws IOException {
        Path staging = paths.staging().open(operation.getId(), claim.getName(), path.workDirectory());
        // What an earlier daemon copied may not have reached the disk.
        AtomicFiles.deleteTree(staging);
        HostPathStaging.createPrivate(staging);
        try (TreeMirror mirror = new TreeMirror(new BoundPath(tree).asTree(), staging, InstantSource.system())) {
            var _ = mirror.begin();
            mirror.pass(true, _ -> {});
        }
        PathSwap.replace(path, staging.resolve(HostPathStaging.TREE), suffix);
        AtomicFiles.deleteTree(staging);
    }

    /** Returns false if the old data stays, which must not fail the installation. */
    private boolean discard(VolumeClaim claim, String kept) {
        try {
            if (claim.getHostPath().isEmpty()) {
                volumes.get().remove(kept, true);
            } else {
                AtomicFiles.deleteTree(Path.of(kept));
            }
            return true;
        } catch (IOException | EngineException e) {
            LOG.warn("periodic copy: failed to delete the old data in {}: {}", kept, e.getMessage());
            return false;
        }
    }

    /** Returns where the installation has put the former data, or the empty string. */
    private String setAside(VolumeClaim claim, String suffix) throws IOException {
        if (claim.getHostPath().isEmpty()) {
            String name = OldData.volumeName(claim.getName(), suffix);
            return volumes.get().find(name) == null ? "" : name;
        }
        return Stream.of(
                        PathSwap.kept(BoundPath.of(claim.getHostPath()), suffix), Path.of(claim.getHostPath() + suffix))
                .filter(Files::exists)
                .map(Path::toString)
                .findFirst()
                .orElse("");
    }
}
