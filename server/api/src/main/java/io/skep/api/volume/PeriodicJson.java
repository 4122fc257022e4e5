package io.skep.api.volume;

import io.skep.apitypes.volume.PeriodicDetails;
import io.skep.apitypes.volume.ReplicationDetails;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.common.Times;
import io.skep.control.data.replica.PeriodicStatus;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.VolumeRecord;
import org.jspecify.annotations.Nullable;

/** Presents periodic copies in the terms of a volume's replication. */
final class PeriodicJson {
    private PeriodicJson() {}

    static boolean applies(VolumeRecord volume) {
        return !volume.getReplication().getWanted()
                && (PeriodicCopies.isWanted(volume) || volume.getPeriodic().hasSet());
    }

    static ReplicationDetails describe(ClusterState state, VolumeRecord volume) {
        String standbyId = PeriodicCopies.standbyId(volume);
        return new ReplicationDetails(
                volume.hasPeriodicWish(),
                VolumeReplicationEndpoints.stateOf(PeriodicCopies.state(volume)),
                PeriodicStatus.describe(state, volume),
                PeriodicCopies.set(volume).getError(),
                "",
                null,
                VolumeRecords.ownerName(state, volume),
                Nodes.name(state, standbyId),
                standbyId,
                PeriodicCopies.hasCopy(volume) ? PeriodicCopies.copy(volume).getSizeBytes() : null,
                null,
                null,
                PeriodicCopies.asOf(volume),
                ReplicationDetails.Method.PERIODIC,
                details(state, volume));
    }

    static PeriodicDetails details(ClusterState state, VolumeRecord volume) {
        PeriodicSetState set = PeriodicCopies.set(volume);
        return new PeriodicDetails(
                PeriodicCopies.interval(volume).toSeconds(),
                acceptedLossSeconds(volume),
                set.getTarget().getDirectory(),
                set.getPasses(),
                PeriodicCopies.copy(volume).getPass(),
                set.hasFailedAt() ? Times.of(set.getFailedAt()) : null,
                set.hasTakeover(),
                Nodes.name(state, volume.getPeriodic().getHomeId()),
                volume.getPeriodic().getKeptList().stream()
                        .map(kept -> new PeriodicDetails.Kept(
                                Nodes.name(state, kept.getNodeId()),
                                kept.getLocation(),
                                kept.getNewerFiles(),
                                kept.getNewerNamesList()))
                        .toList(),
                volume.getPeriodic().getCopyChanges());
    }

    static @Nullable Long acceptedLossSeconds(VolumeRecord volume) {
        return volume.getPeriodicWish().hasAcceptedLoss()
                ? volume.getPeriodicWish().getAcceptedLoss().getSeconds()
                : null;
    }

    static VolumeDetails.CopyStatus standbyStatus(ClusterState state, VolumeRecord volume) {
        if (!Nodes.isReady(state, PeriodicCopies.standbyId(volume))
                || !PeriodicCopies.set(volume).getError().isEmpty()
                || PeriodicCopies.isOfEarlierData(volume)) {
            return VolumeDetails.CopyStatus.OUTDATED;
        }
        return PeriodicCopies.hasCopy(volume) ? VolumeDetails.CopyStatus.COPIED : VolumeDetails.CopyStatus.SYNCING;
    }
}
