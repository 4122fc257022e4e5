package io.skep.task.data.move;

import com.google.common.io.Closer;
import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeOperator;
import io.skep.engine.copy.TreeSender;
import io.skep.engine.copy.TreeSize;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.Volumes;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.worker.RelayConnection;
import io.skep.task.data.worker.VolumePasses;
import io.skep.task.data.worker.VolumeWorker;
import io.skep.wire.HostPathOffer;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The source's side of a move: copies the volumes while their tasks run, and once more after they have stopped. */
public final class MoveSource implements VolumeWorker {
    private final VolumeOperation operation;
    private final VolumeOperator.Context context;
    private final Supplier<Volumes> volumes;
    private final VolumePasses passes;
    private final Path execRoot;
    private @Nullable RelayConnection connection;

    public MoveSource(
            VolumeOperation operation,
            VolumeOperator.Context context,
            Supplier<Volumes> volumes,
            VolumePasses passes,
            Path execRoot) {
        this.execRoot = execRoot;
        this.passes = passes;
        this.operation = operation;
        this.context = context;
        this.volumes = volumes;
    }

    @Override
    public void update(VolumeOperation next) {
        passes.update(next);
    }

    @Override
    public void run() throws IOException, TaskFailure, InterruptedException {
        List<Volume> sent = passes.requireVolumes();
        Map<VolumeClaim, BoundPath> paths = passes.requirePaths();
        RelayConnection relay =
                RelayConnection.open(context, operation.getSend().getRelayId(), operation);
        connection = relay;
        for (Volume volume : sent) {
            CreateVolume.newBuilder()
                    .putAllLabels(volume.getLabelsMap())
                    .build()
                    .writeDelimitedTo(relay.output());
        }
        List<SortedMap<String, Path>> trees = new ArrayList<>();
        if (!sent.isEmpty()) {
            trees.add(VolumePasses.roots(sent));
        }
        for (Map.Entry<VolumeClaim, BoundPath> path : paths.entrySet()) {
            offer(path.getKey(), path.getValue()).writeDelimitedTo(relay.output());
            trees.add(path.getValue().asTree());
        }
        Path scratch = volumes.get().staging().scratch(execRoot);
        try (Closer open = Closer.create()) {
            List<VolumePasses.Copier> copiers = new ArrayList<>();
            TreeSize total = new TreeSize(0, 0);
            for (SortedMap<String, Path> roots : trees) {
                TreeSender sender = open.register(
                        new TreeSender(roots, scratch, InstantSource.system(), relay.input(), relay.output()));
                total = total.plus(sender.begin());
                copiers.add(sender::pass);
            }
            passes.run(total, VolumePasses.inTurn(copiers));
        }
    }

    private static HostPathOffer offer(VolumeClaim claim, BoundPath path) throws IOException {
        Path mountPoint = HostMounts.containing(path.real()).target();
        boolean named =
                mountPoint.getNameCount() > 0 && Path.of(claim.getHostPath()).startsWith(mountPoint);
        return HostPathOffer.newBuilder()
                .setMountPoint(named ? mountPoint.toString() : "")
                .build();
    }

    @Override
    public void close() {
        if (connection != null) {
            connection.close();
        }
    }
}
