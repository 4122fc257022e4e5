package io.skep.control.data.volume;

import io.skep.control.model.ProtoTimes;
import io.skep.wire.StaleCopy;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.List;

/** The generations and stale copies in a volume's record. */
public final class VolumeCopies {
    private VolumeCopies() {}

    /** Returns a record without the stale copy on a node. */
    public static VolumeRecord withoutCopy(VolumeRecord volume, String nodeId) {
        List<StaleCopy> left = volume.getStaleCopiesList().stream()
                .filter(copy -> !copy.getNodeId().equals(nodeId))
                .toList();
        return volume.toBuilder()
                .clearStaleCopies()
                .addAllStaleCopies(left)
                .setAmbiguous(volume.getAmbiguous() && !left.isEmpty())
                .build();
    }

    public static boolean hasStaleCopy(VolumeRecord volume, String nodeId) {
        return volume.getStaleCopiesList().stream()
                .anyMatch(copy -> copy.getNodeId().equals(nodeId));
    }

    public static long nextGeneration(VolumeRecord volume) {
        return Math.max(volume.getGeneration() + 1, volume.getRestored().getNext());
    }

    /** Sets when the copy on a node, if there is one, is deleted. That of a host path is the owner's, and stays. */
    static VolumeRecord withExpiry(VolumeRecord volume, String nodeId, Instant expiry) {
        VolumeRecord.Builder next = volume.toBuilder();
        for (StaleCopy.Builder copy : next.getStaleCopiesBuilderList()) {
            if (copy.getNodeId().equals(nodeId) && volume.getHostPath().isEmpty()) {
                copy.setExpiresAt(ProtoTimes.timestamp(expiry)).clearDeleting();
            }
        }
        return next.build();
    }
}
