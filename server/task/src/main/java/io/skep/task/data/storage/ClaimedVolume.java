package io.skep.task.data.storage;

import io.skep.agent.exec.TaskFailure;
import io.skep.common.volume.OldData;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.ReplicaData;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.Volumes;
import io.skep.task.container.TaskVolumes;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** What all kinds of volume have in common as a {@link DataStorage}. */
record ClaimedVolume(
        VolumeClaim claim,
        Map<String, String> labels,
        Volumes volumes,
        Supplier<VolumeUsers> users,
        TaskVolumes claims) {
    CreateVolume request() {
        return CreateVolume.newBuilder()
                .setName(claim.getName())
                .putAllLabels(labels)
                .build();
    }

    /** Returns the volume or null, after checking that it is in the claim's replica, or else in none. */
    @Nullable
    Volume existing() throws IOException {
        Volume existing = volumes.find(claim.getName());
        if (!claim.getReplicaId().equals(ReplicaData.idOf(existing))) {
            throw new IOException("its replica is not in use; restore the volume to another node with --to");
        }
        return existing;
    }

    Path tree() throws IOException, TaskFailure {
        boolean pinned = claim.getKind() == VolumeRecord.Kind.PINNED;
        if (pinned) {
            claims.mark(claim);
        }
        Volume volume = volumes.require(claim.getName());
        if (pinned && !VolumeGeneration.appliesTo(volume)) {
            throw new IOException("its volume of this name has a driver or a device");
        }
        Path data = Path.of(volume.getMountpoint());
        if (!Files.isDirectory(data, LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException(data + " is not a directory");
        }
        return data;
    }

    /** Returns a directory on the disk of the node's volumes. */
    Path stageLocally(String operationId) throws IOException {
        return volumes.staging().open(operationId, Set.of(claim.getName()));
    }

    void requireUnused(boolean includingTasks) throws IOException {
        for (ContainerRecord container : users.get().running(claim.getName(), _ -> true)) {
            if (includingTasks || !VolumeUsers.isTask(container)) {
                throw new IOException(
                        "container " + VolumeUsers.name(container) + " uses the volume; stop it, and try again");
            }
        }
    }

    static void requireDirectory(Path staged) throws IOException {
        if (!Files.isDirectory(staged, LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException("the new data is a single file, and a volume needs a directory");
        }
    }

    /** Returns the names of the node's volumes with its old data. */
    List<String> keptVolumes() {
        String original = OldData.volumeName(claim.getName(), "");
        return volumes.all().stream()
                .map(Volume::getName)
                .filter(name -> OldData.isOf(original, name))
                .sorted()
                .toList();
    }
}
