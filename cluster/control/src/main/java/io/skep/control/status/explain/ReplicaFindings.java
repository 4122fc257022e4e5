package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.volume.ReplicationDetails;
import io.skep.common.text.ByteSizes;
import io.skep.common.volume.OldDataAdvice;
import io.skep.control.data.replica.ReplicaStatus;
import io.skep.control.data.volume.DataArchitecture;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.wire.ReplicaHealth;
import io.skep.wire.ReplicaPair;
import io.skep.wire.RetiredReplica;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReplication;
import java.util.ArrayList;
import java.util.List;

/** Finds the replicated volumes that are damaged or full, or would not survive the loss of their node. */
public final class ReplicaFindings {
    private ReplicaFindings() {}

    /**
     * Returns the findings about the volumes that a caller can see.
     *
     * @param visible the caller's view of the state
     */
    public static List<Finding> of(ClusterState state, ClusterState visible) {
        List<Finding> findings = new ArrayList<>();
        for (VolumeRecord volume : visible.volumes().values()) {
            if (volume.hasReplication()) {
                addRisk(state, volume, findings);
                addDamage(state, volume, findings);
                addSpace(state, volume, findings);
                addArchitecture(state, volume, findings);
                Replicas.kept(volume).forEach(replica -> findings.add(kept(state, volume, replica)));
            }
        }
        return findings;
    }

    private static void addRisk(ClusterState state, VolumeRecord volume, List<Finding> findings) {
        VolumeReplication replication = volume.getReplication();
        ReplicaPair pair = replication.getPair();
        String status = ReplicaStatus.describe(state, volume);
        String name = volume.getName();
        String obstacle = ReplicaStatus.failoverObstacle(state, volume);
        if (!replication.getError().isEmpty()) {
            findings.add(finding(
                    FindingCode.REPLICATION_CHANGE_FAILED,
                    Severity.WARNING,
                    volume,
                    (replication.getWanted() ? "is not replicated: " : "is still replicated: ")
                            + replication.getError(),
                    new Hint(
                            "fix that, and try again; the cluster does so every ten minutes",
                            "skep volume replicate " + (replication.getWanted() ? "" : "--undo ") + name)));
        } else if (!Replicas.isReplicated(volume) || !replication.getWanted()) {
            return;
        } else if (!Replicas.isInSync(volume) || pair.getPrimaryOutdated()) {
            findings.add(finding(
                    FindingCode.REPLICATION_OUT_OF_SYNC,
                    Severity.WARNING,
                    volume,
                    "has only one current copy: " + status,
                    new Hint("until the standby is in sync, the volume would not survive its node", "skep volume ls")));
        } else if (!pair.getPrimaryError().isEmpty() || !pair.getStandbyError().isEmpty()) {
            findings.add(finding(FindingCode.REPLICATION_ERROR, Severity.WARNING, volume, status));
        } else if (!obstacle.isEmpty()
                && !VolumeRecords.isReserved(volume)
                && ReplicaStatus.failoverObstacleCode(state, volume) != ReplicationDetails.ObstacleCode.NEEDS_COMMAND) {
            // A cluster that is too small for a failover is no fault.
            findings.add(finding(
                    FindingCode.REPLICATION_NO_FAILOVER,
                    pair.getManual() || pair.getObstacle().isEmpty() ? Severity.NOTICE : Severity.WARNING,
                    volume,
                    "would not fail over by itself: " + obstacle,
                    new Hint("see what the loss of each node would do", "skep node preview-loss")));
        }
    }

    private static void addDamage(ClusterState state, VolumeRecord volume, List<Finding> findings) {
        ReplicaHealth health = Replicas.pair(volume).getPrimaryHealth();
        String owner = VolumeRecords.ownerName(state, volume);
        Hint repair = new Hint(
                "back it up, and repair it, which stops its tasks for a check",
                "skep volume repair " + volume.getName());
        if (health.getDamaged()) {
            findings.add(finding(
                            FindingCode.REPLICA_DAMAGED,
                            Severity.CRITICAL,
                            volume,
                            "its file system on node " + owner + " has errors, or does not mount",
                            repair)
                    .withKey("file system"));
        }
        if (health.getDifferingBytes() > 0) {
            String standby = Nodes.name(state, Replicas.pair(volume).getStandbyId());
            findings.add(finding(
                            FindingCode.REPLICAS_DIFFER,
                            Severity.CRITICAL,
                            volume,
                            "its copies on " + owner + " and " + standby + " differ in "
                                    + ByteSizes.format(health.getDifferingBytes())
                                    + ", so one of the two disks may be failing",
                            repair)
                    .withKey("comparison"));
        }
    }

    private static void addSpace(ClusterState state, VolumeRecord volume, List<Finding> findings) {
        ReplicaPair pair = Replicas.pair(volume);
        ReplicaHealth health = pair.getPrimaryHealth();
        String cause = health.getGrowthError();
        if (health.getFull() || !cause.isEmpty()) {
            String nodes =
                    "node " + VolumeRecords.ownerName(state, volume) + (pair.getSparse() ? "" : " and on its standby");
            Hint space = new Hint("free space on " + nodes + ", or delete files in the volume", "");
            Hint repair =
                    new Hint("if there is space, check its file system", "skep volume repair " + volume.getName());
            findings.add((cause.isEmpty()
                            ? finding(FindingCode.REPLICA_FULL, Severity.CRITICAL, volume, "is full", space)
                            : finding(
                                    FindingCode.REPLICA_FULL,
                                    Severity.CRITICAL,
                                    volume,
                                    (health.getFull() ? "is full: " : "will become full: ") + cause,
                                    space,
                                    repair))
                    .withKey("space"));
        }
    }

    private static void addArchitecture(ClusterState state, VolumeRecord volume, List<Finding> findings) {
        String warning = DataArchitecture.warning(
                state, volume.getNodeId(), Replicas.pair(volume).getStandbyId());
        if (warning != null) {
            findings.add(finding(
                            FindingCode.REPLICATION_ARCHITECTURE,
                            Severity.NOTICE,
                            volume,
                            "would fail over to another architecture: " + warning,
                            new Hint(
                                    "if it holds a database, add a node like its own, and constrain the service by node.platform.arch",
                                    ""))
                    .withKey("architecture"));
        }
    }

    private static Finding kept(ClusterState state, VolumeRecord volume, RetiredReplica replica) {
        String node = Nodes.name(state, replica.getNodeId());
        return finding(
                        FindingCode.REPLICA_UNUSED,
                        Severity.NOTICE,
                        volume,
                        "node " + node + " keeps a replica with old data, which no task uses",
                        new Hint(
                                "it " + OldDataAdvice.MAY_BE_NEWEST
                                        + "; to return to it, without the writes made since",
                                OldDataAdvice.adoptCommand(volume.getName(), node)),
                        new Hint(OldDataAdvice.DISPOSAL, ""))
                .withKey("replica " + replica.getNodeId());
    }

    private static Finding finding(
            FindingCode code, Severity severity, VolumeRecord volume, String message, Hint... hints) {
        return new Finding(code, severity, new Subject("volume", volume.getName(), volume.getName()), message, hints)
                .withKey("replication");
    }
}
