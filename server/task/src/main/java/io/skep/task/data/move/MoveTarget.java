package io.skep.task.data.move;

import com.google.common.io.ByteStreams;
import com.google.common.io.Closer;
import io.skep.agent.exec.VolumeOperator;
import io.skep.common.volume.MountLabels;
import io.skep.common.volume.OldDataAdvice;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.copy.TreeReceiver;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.HostPath;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.VolumeStaging;
import io.skep.engine.volume.Volumes;
import io.skep.linux.AtomicFiles;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.HostPathCheck;
import io.skep.task.data.path.HostPathStaging;
import io.skep.task.data.path.PathSwap;
import io.skep.task.data.storage.DataStorage;
import io.skep.task.data.storage.DataStorages;
import io.skep.task.data.worker.RelayConnection;
import io.skep.task.data.worker.VolumeWorker;
import io.skep.wire.HostPathOffer;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The target's side of a move: receives the volumes in a staging directory, and installs them once they are verified.
 */
public final class MoveTarget implements VolumeWorker {
    private static final Logger LOG = LoggerFactory.getLogger(MoveTarget.class);
    private static final int LABEL_BYTES_MAX = 1 << 20;

    private final VolumeOperator.Context context;
    private final Supplier<Volumes> volumes;
    private final Supplier<VolumeUsers> users;
    private final ClaimedPaths paths;
    private final DataStorages storages;
    private final VolumeOperation operation;
    private final List<String> setAside = new ArrayList<>();
    private @Nullable RelayConnection connection;

    public MoveTarget(
            VolumeOperation operation,
            VolumeOperator.Context context,
            Supplier<Volumes> volumes,
            Supplier<VolumeUsers> users,
            ClaimedPaths paths,
            DataStorages storages) {
        this.paths = paths;
        this.storages = storages;
        this.operation = operation;
        this.context = context;
        this.volumes = volumes;
        this.users = users;
    }

    @Override
    public void run() throws IOException, InterruptedException {
        requireReplaceable();
        RelayConnection relay =
                RelayConnection.open(context, operation.getReceive().getRelayId(), operation);
        connection = relay;
        Map<String, CreateVolume> requests = new HashMap<>();
        for (VolumeClaim claim : ClaimedPaths.volumes(operation)) {
            CreateVolume sent = CreateVolume.parseDelimitedFrom(ByteStreams.limit(relay.input(), LABEL_BYTES_MAX));
            requests.put(
                    claim.getName(),
                    CreateVolume.newBuilder()
                            .setName(claim.getName())
                            .putAllLabels(sent.getLabelsMap())
                            .build());
        }
        VolumeStaging staging = volumes.get().staging();
        Path directory = staging.open(operation.getReceive().getMoveId(), requests.keySet());
        Map<VolumeClaim, Path> staged = stagePaths(relay);
        try (Closer open = Closer.create()) {
            List<TreeReceiver> receivers = new ArrayList<>();
            if (!requests.isEmpty()) {
                receivers.add(
                        open.register(new TreeReceiver(directory, requests.keySet(), relay.input(), relay.output())));
            }
            for (Path each : staged.values()) {
                receivers.add(open.register(
                        TreeReceiver.ofDirectoryOrFile(each, HostPathStaging.TREE, relay.input(), relay.output())));
            }
            TreeReceiver.receive(receivers);
        }
        requireReplaceable();
        for (VolumeClaim claim : ClaimedPaths.volumes(operation)) {
            Volume volume = staging.install(
                    directory.resolve(claim.getName()), Objects.requireNonNull(requests.get(claim.getName())));
            new VolumeGeneration(claim.getUid(), claim.getGeneration()).mark(volume);
        }
        for (Map.Entry<VolumeClaim, Path> each : staged.entrySet()) {
            DataStorage storage = storages.of(each.getKey());
            storage.replace(each.getValue().resolve(HostPathStaging.TREE), () -> {});
            AtomicFiles.deleteTree(each.getValue());
            // Includes what an interrupted attempt has set aside.
            for (String kept : storage.kept()) {
                LOG.info("volume: kept the earlier files of a host path: path={}", kept);
                setAside.add(kept);
            }
        }
    }

    @Override
    public List<String> setAside() {
        return List.copyOf(setAside);
    }

    /** Reads the source's offers, and returns the staging directory of each host path. */
    private Map<VolumeClaim, Path> stagePaths(RelayConnection relay) throws IOException, InterruptedException {
        Map<VolumeClaim, Path> staged = new LinkedHashMap<>();
        for (Map.Entry<VolumeClaim, BoundPath> each : paths.resolve(operation).entrySet()) {
            BoundPath path = each.getValue();
            requireDisk(
                    path,
                    HostPathOffer.parseDelimitedFrom(ByteStreams.limit(relay.input(), LABEL_BYTES_MAX))
                            .getMountPoint());
            Path directory =
                    storages.of(each.getKey()).stage(operation.getReceive().getMoveId());
            // The tasks have run on the source again since an interrupted installation.
            AtomicFiles.deleteTree(PathSwap.installing(directory.resolve(HostPathStaging.TREE)));
            staged.put(each.getKey(), directory);
        }
        return staged;
    }

    /**
     * Where the source has a disk, an empty directory means that this node's is missing. It would hide the data later.
     */
    private static void requireDisk(BoundPath path, String mountPoint) throws IOException {
        if (mountPoint.isEmpty() || !MountLabels.isReplaceable(mountPoint)) {
            return;
        }
        BoundPath disk = BoundPath.of(mountPoint);
        if (!disk.isMountPoint() && PathSwap.entries(disk.real(), _ -> true).isEmpty()) {
            throw new IOException("no disk is mounted at " + mountPoint + ", where the source has one for "
                    + path.real() + "; mount one, or create any file in that directory to use it as it is");
        }
    }

    /**
     * Checks that no data would be lost. It uses the list from the start of this attempt, because the leader adds all
     * volumes to it before the last pass.
     */
    private void requireReplaceable() throws IOException, InterruptedException {
        for (VolumeClaim claim : ClaimedPaths.outermost(operation)) {
            HostPathCheck.requireMounted(claim);
            if (HostPath.of(claim.getHostPath()).shared()) {
                throw new IOException(claim.getHostPath()
                        + " is on a network or FUSE file system, and may be the source's own directory;"
                        + " if it has the data, run \"skep volume adopt " + claim.getName() + " --node NODE\"");
            }
            paths.requireUnused(claim);
        }
        List<String> existing = volumes.get().all().stream()
                .filter(volume -> !VolumeGeneration.isVacant(volume))
                .map(Volume::getName)
                .toList();
        for (VolumeClaim claim : ClaimedPaths.volumes(operation)) {
            String name = claim.getName();
            if (existing.contains(name)
                    && !operation.getReceive().getReplaceList().contains(name)) {
                throw new IOException("it already has an unrelated volume " + name + ", which "
                        + OldDataAdvice.MAY_BE_NEWEST + "; choose another node, or " + OldDataAdvice.DISPOSAL);
            }
            List<ContainerRecord> running = users.get().running(name, _ -> true);
            if (!running.isEmpty()) {
                throw new IOException("container " + VolumeUsers.name(running.getFirst()) + " uses its copy of volume "
                        + name + "; stop it, and start the move again");
            }
        }
    }

    @Override
    public void close() {
        if (connection != null) {
            connection.close();
        }
    }
}
