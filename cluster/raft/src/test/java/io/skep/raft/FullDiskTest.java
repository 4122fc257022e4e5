package io.skep.raft;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.wire.RaftEntry;
import io.skep.wire.RaftEntryType;
import io.skep.wire.RaftHardState;
import io.skep.wire.RaftLogStart;
import io.skep.wire.RaftMember;
import io.skep.wire.RaftSnapshotMeta;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a manager that starts with two log entries on a disk where every write fails. */
@Tag("privileged")
class FullDiskTest {
    private static List<RaftEffect> readAfterFailedWrite(String... voters) {
        RaftConfiguration membership = RaftConfiguration.EMPTY;
        for (String id : voters) {
            membership = membership.with(RaftMember.newBuilder()
                    .setNodeId(id)
                    .setAddress(id)
                    .setVoter(true)
                    .setIncarnation(1)
                    .build());
        }
        RaftLog log = new RaftLog(
                RaftLogStart.getDefaultInstance(),
                List.of(
                        entry(
                                1,
                                RaftEntryType.RAFT_ENTRY_TYPE_MEMBERSHIP,
                                membership.toWire().toByteString()),
                        entry(2, RaftEntryType.RAFT_ENTRY_TYPE_DATA, ByteString.copyFromUtf8("stored"))),
                0,
                RaftConfiguration.EMPTY);
        RaftHardState state = RaftHardState.newBuilder()
                .setTerm(1)
                .setGroup(1)
                .setIncarnation(1)
                .build();
        RaftCore core = new RaftCore(
                "a",
                "a",
                RaftTiming.DEFAULT,
                RaftLimits.DEFAULT,
                new Random(1),
                state,
                log,
                RaftSnapshotMeta.getDefaultInstance(),
                0);
        core.step(0, List.of());
        return core.step(1, List.of(new RaftInput.PersistFailed(1, "No space left on device"), new RaftInput.Read(7)));
    }

    private static RaftEntry entry(long index, RaftEntryType type, ByteString data) {
        return RaftEntry.newBuilder()
                .setIndex(index)
                .setTerm(1)
                .setType(type)
                .setData(data)
                .build();
    }

    @Test
    void theOnlyVoterAppliesItsLogAndServesReads() {
        assertThat(readAfterFailedWrite("a")).contains(new RaftEffect.Completed(7, 2));
    }

    @Test
    void oneOfSeveralVotersNeitherAppliesNorServesReads() {
        assertThat(readAfterFailedWrite("a", "b"))
                .noneMatch(effect -> effect instanceof RaftEffect.Completed || effect instanceof RaftEffect.Apply);
    }
}
