package io.skep.task;

import com.google.common.io.ByteStreams;
import io.skep.agent.exec.VolumeOperator;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.copy.TreeReceiver;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.VolumeStaging;
import io.skep.engine.volume.Volumes;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The target's side of a move: receives the volumes in a staging directory, and installs them once they are verified.
 */
final class MoveTarget implements VolumeWorker {
    private static final int LABEL_BYTES_MAX = 1 << 20;

    private final VolumeOperator.Context context;
    private final Supplier<Volumes> volumes;
    private final Supplier<VolumeUsers> users;
    private final VolumeOperation operation;
    private @Nullable RelayConnection connection;

    MoveTarget(
            VolumeOperation operation,
            VolumeOperator.Context context,
            Supplier<Volumes> volumes,
            Supplier<VolumeUsers> users) {
        this.operation = operation;
        this.context = context;
        this.volumes = volumes;
        this.users = users;
    }

    @Override
    public void run() throws IOException {
        requireReplaceable();
        RelayConnection relay =
                RelayConnection.open(context, operation.getReceive().getRelayId(), operation);
        connection = relay;
        Map<String, CreateVolume> requests = new HashMap<>();
        for (VolumeClaim claim : operation.getVolumesList()) {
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
        try (TreeReceiver receiver = new TreeReceiver(directory, requests.keySet(), relay.input(), relay.output())) {
            receiver.receive();
        }
        requireReplaceable();
        for (VolumeClaim claim : operation.getVolumesList()) {
            Volume volume = staging.install(
                    directory.resolve(claim.getName()), Objects.requireNonNull(requests.get(claim.getName())));
            new VolumeGeneration(claim.getUid(), claim.getGeneration()).mark(volume);
        }
    }

    /**
     * Checks that no data would be lost. It uses the list from the start of this attempt, because the leader adds all
     * volumes to it before the last pass.
     */
    private void requireReplaceable() throws IOException {
        List<String> existing = volumes.get().all().stream()
                .filter(volume -> !VolumeGeneration.isVacant(volume))
                .map(Volume::getName)
                .toList();
        for (VolumeClaim claim : operation.getVolumesList()) {
            String name = claim.getName();
            if (existing.contains(name)
                    && !operation.getReceive().getReplaceList().contains(name)) {
                throw new IOException("it already has an unrelated volume " + name
                        + "; delete that with \"skep volume rm " + name + " --node NODE\", or choose another node");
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
