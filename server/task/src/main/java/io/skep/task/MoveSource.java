package io.skep.task;

import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeOperator;
import io.skep.engine.copy.TreeSender;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.Volumes;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The source's side of a move: copies the volumes while their tasks run, and once more after they have stopped. */
final class MoveSource implements VolumeWorker {
    private final VolumeOperation operation;
    private final VolumeOperator.Context context;
    private final Supplier<Volumes> volumes;
    private final VolumePasses passes;
    private final Path execRoot;
    private @Nullable RelayConnection connection;

    MoveSource(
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
        RelayConnection relay =
                RelayConnection.open(context, operation.getSend().getRelayId(), operation);
        connection = relay;
        for (Volume volume : sent) {
            CreateVolume.newBuilder()
                    .putAllLabels(volume.getLabelsMap())
                    .build()
                    .writeDelimitedTo(relay.output());
        }
        Path scratch = volumes.get().staging().scratch(execRoot);
        try (TreeSender sender = new TreeSender(
                VolumePasses.roots(sent), scratch, InstantSource.system(), relay.input(), relay.output())) {
            passes.run(sender.begin(), sender::pass);
        }
    }

    @Override
    public void close() {
        if (connection != null) {
            connection.close();
        }
    }
}
