package io.skep.raft;

import io.skep.raft.RaftStorageException.Reason;
import io.skep.wire.RaftHardState;
import io.skep.wire.RaftMember;
import io.skep.wire.RaftSnapshotMeta;
import java.io.IOException;
import java.security.SecureRandom;

/** Creates a Raft directory that starts from an existing state instead of an empty one. */
public final class RaftSeed {
    private RaftSeed() {}

    /** Writes the state as the first snapshot of a new group, whose only member is this manager. */
    public static void write(RaftSettings settings, ReplicatedStateMachine.Snapshot state) throws IOException {
        try (RaftDisk disk = new FileDisk(settings.directory())) {
            if (WriteAheadLog.exists(disk)) {
                throw new RaftStorageException(
                        Reason.UNEXPECTED, disk.describe("") + " already contains a Raft log: leave that swarm first");
            }
            SecureRandom random = new SecureRandom();
            long incarnation = random.nextLong(1, Long.MAX_VALUE);
            RaftConfiguration membership = RaftConfiguration.EMPTY.with(RaftMember.newBuilder()
                    .setNodeId(settings.selfId())
                    .setAddress(settings.address())
                    .setVoter(true)
                    .setIncarnation(incarnation)
                    .build());
            RaftSnapshotMeta meta = RaftSnapshotMeta.newBuilder()
                    .setIndex(1)
                    .setTerm(1)
                    .setMembership(membership.toWire())
                    .setId(random.nextLong())
                    .build();
            // The snapshot comes first: after a crash, a log without it would open as an empty cluster.
            var _ = new SnapshotFiles(disk, settings.keys()).write(meta, state::writeTo);
            WriteAheadLog.create(
                            disk,
                            settings.keys(),
                            settings.limits().segmentBytes(),
                            RaftHardState.newBuilder()
                                    .setTerm(meta.getTerm())
                                    .setIncarnation(incarnation)
                                    // A joining manager ignores a leader without a group.
                                    .setGroup(random.nextLong(1, Long.MAX_VALUE))
                                    .build())
                    .close();
        }
    }
}
