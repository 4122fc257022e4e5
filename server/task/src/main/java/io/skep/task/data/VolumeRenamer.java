package io.skep.task.data;

import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeClaims;
import io.skep.common.EngineException;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.VolumeHandover;
import io.skep.engine.volume.Volumes;
import io.skep.task.data.worker.VolumeWorker;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.util.List;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Gives a volume's data another name, and removes the old volume. After a crash, a second run completes the work. */
final class VolumeRenamer implements VolumeWorker {
    private static final Logger LOG = LoggerFactory.getLogger(VolumeRenamer.class);

    private final VolumeOperation operation;
    private final Supplier<Volumes> volumes;
    private final Supplier<VolumeUsers> users;

    VolumeRenamer(VolumeOperation operation, Supplier<Volumes> volumes, Supplier<VolumeUsers> users) {
        this.operation = operation;
        this.volumes = volumes;
        this.users = users;
    }

    @Override
    public void run() throws IOException, TaskFailure, InterruptedException {
        VolumeClaim from = operation.getVolumes(0);
        VolumeClaim to = operation.getVolumes(1);
        VolumeHandover handover = new VolumeHandover(
                volumes.get(),
                from.getName(),
                CreateVolume.newBuilder()
                        .setName(to.getName())
                        .putAllLabels(operation.getRename().getLabelsMap())
                        .build(),
                new VolumeGeneration(to.getUid(), to.getGeneration()));
        if (!handover.isDone()) {
            requireCurrent(from);
            requireUnused(from.getName(), to.getName());
            handover.run(operation.getRename().getKeptName());
        }
        try {
            handover.sync();
            handover.moveCheckpoints();
            users.get().remove(from.getName());
        } catch (IOException | EngineException e) {
            // The data has its new name, so a failure would send the tasks to the wrong one.
            LOG.warn("volume: failed to remove the old name: volume.name={}: {}", from.getName(), e.getMessage());
        }
        LOG.info("volume: renamed {} to {}", from.getName(), to.getName());
    }

    private void requireCurrent(VolumeClaim claim) throws IOException, TaskFailure {
        Volume volume = volumes.get().find(claim.getName());
        VolumeGeneration mark = volume == null ? null : VolumeGeneration.of(volume);
        if (mark != null && mark.uid().equals(claim.getUid())) {
            VolumeClaims.require(claim, true, mark.number());
        }
    }

    private void requireUnused(String from, String to) throws IOException {
        users.get().requireRemovable(from);
        List<ContainerRecord> running = users.get().running(to, _ -> true);
        if (!running.isEmpty()) {
            throw new IOException(
                    "container " + VolumeUsers.name(running.getFirst()) + " uses volume " + to + "; stop it");
        }
    }
}
