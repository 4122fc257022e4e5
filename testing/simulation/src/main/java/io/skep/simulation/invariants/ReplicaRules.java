package io.skep.simulation.invariants;

import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaReport;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import org.jspecify.annotations.Nullable;

/**
 * Checks the leader's decisions about replicas. Several safeguards protect each write, so {@link AcknowledgedWrites}
 * alone would rarely show that one of them is missing.
 */
public final class ReplicaRules {
    public static final String REPORTS = "outdated reports";
    public static final String PROMOTION = "safe promotion";

    private final ViolationRecorder verdict;
    private final SimulatedVolumes volumes;

    public ReplicaRules(ViolationRecorder verdict, SimulatedVolumes volumes) {
        this.verdict = verdict;
        this.volumes = volumes;
    }

    /** A report from an earlier epoch may get the permission to write alone, and has no other effect. */
    public void checkReport(ClusterState before, ClusterState after, VolumeReport report, boolean accepted) {
        ReplicaPair former = pair(before.volumes().get(report.getVolume()));
        ReplicaPair next = pair(after.volumes().get(report.getVolume()));
        ReplicaReport.Event event = report.getReplica().getEvent();
        if (event == ReplicaReport.Event.NONE || report.getReplica().getEpoch() == former.getEpoch()) {
            return;
        }
        boolean request = event == ReplicaReport.Event.ALONE || event == ReplicaReport.Event.SYNCING;
        if (accepted ? !request : former.getPrimaryUnavailable() != next.getPrimaryUnavailable()) {
            throw verdict.violation(
                    REPORTS,
                    event + " of epoch " + report.getReplica().getEpoch() + " changes volume " + report.getVolume()
                            + " in epoch " + former.getEpoch());
        }
    }

    /** When the nodes exchange their roles, the former primary can no longer write. */
    public void committed(Commit commit) {
        for (Event<?> event : commit.events()) {
            if (event.before() instanceof VolumeRecord before
                    && event.after() instanceof VolumeRecord after
                    && !before.getNodeId().isEmpty()
                    && pair(after).getStandbyId().equals(before.getNodeId())) {
                SimulatedVolumes.Copy deposed = volumes.find(before.getNodeId(), before.getName());
                // A node that has not mounted its replica yet may still have a stale directory, which no task gets.
                if (deposed != null && !deposed.replicaId().isEmpty() && !deposed.isBlocked()) {
                    throw verdict.violation(
                            PROMOTION,
                            "volume " + after.getName() + " goes to " + after.getNodeId() + " while "
                                    + before.getNodeId() + " can still write");
                }
            }
        }
    }

    private static ReplicaPair pair(@Nullable VolumeRecord volume) {
        return volume == null
                ? ReplicaPair.getDefaultInstance()
                : volume.getReplication().getPair();
    }
}
