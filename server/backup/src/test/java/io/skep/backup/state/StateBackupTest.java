package io.skep.backup.state;

import static io.skep.backup.state.BackupFixtures.NOW;
import static io.skep.backup.state.BackupFixtures.STATE;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.backup.file.BackupContents;
import io.skep.backup.file.StateBackup;
import io.skep.common.SupportedReleases;
import io.skep.control.cluster.NodeLiveness;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ActivityLease;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

final class StateBackupTest {
    private static final Duration WAIT = Duration.ofMinutes(10);

    private final StateBackup backup = StateBackup.of(STATE, "oak", true, NOW);

    private static StateBackup decode(byte[] content) throws IOException {
        return StateBackup.decode(new ByteArrayInputStream(content));
    }

    @Test
    void keepsEveryObject() throws IOException {
        StateBackup read = decode(backup.encode());
        for (Kind<?> kind : Kind.ALL) {
            assertThat(read.state().table(kind).values().toArray())
                    .containsExactlyInAnyOrder(STATE.table(kind).values().toArray());
        }
        assertThat(read.origin()).isEqualTo("cluster c1 at 2026-03-01T00:00:00Z, from manager oak");
        assertThat(BackupContents.counts(read.state())).isEqualTo("2 nodes, 1 secret");
    }

    @Test
    void rejectsEveryTruncation() throws IOException {
        byte[] content = backup.encode();
        for (int length = 14; length < content.length; length++) {
            byte[] cut = Arrays.copyOf(content, length);
            assertThatThrownBy(() -> decode(cut)).as("%d bytes", length).hasMessageContaining("truncated");
        }
    }

    @Test
    void rejectsNewerFormats() throws IOException {
        byte[] content = backup.encode();
        content["skep-backup/".length()] = '2';
        assertThatThrownBy(() -> decode(content)).hasMessageContainingAll("newer format", "upgrade Skep");
        StateBackup newer = new StateBackup(
                backup.header().toBuilder()
                        .setFeatureLevel(SupportedReleases.LEVEL + 1)
                        .build(),
                STATE);
        assertThatThrownBy(() -> decode(newer.encode())).hasMessageContainingAll("feature level", "upgrade Skep");
    }

    @Test
    void aRestoredClusterHasNoManagerAndALaterVersion() {
        ClusterState restored = RestoredCluster.prepare(backup, WAIT, NOW);
        assertThat(restored.nodes().values()).allMatch(node -> node.getRole() == NodeRole.WORKER);
        assertThat(state(restored, "oak")).isEqualTo(NodeStatus.State.DOWN);
        assertThat(state(restored, "pi")).isEqualTo(NodeStatus.State.UNKNOWN);
        assertThat(RestoredCluster.prepare(backup, WAIT, NOW.plusSeconds(1)).version())
                .isGreaterThan(restored.version() + 1000);
        assertThat(state(RestoredCluster.prepare(backup, Duration.ZERO, NOW), "pi"))
                .isEqualTo(NodeStatus.State.DOWN);
    }

    @Test
    void aRestoredClusterHasNoLeases() {
        Transaction busy = new Transaction(STATE, NOW);
        busy.put(Kind.ACTIVITY_LEASE, ActivityLease.newBuilder().setId("import").build());
        ClusterState restored = RestoredCluster.prepare(StateBackup.of(busy.commit(), "oak", true, NOW), WAIT, NOW);
        assertThat(restored.activityLeases().values()).isEmpty();
    }

    @Test
    void aWorkerIsAwaitedUntilTheTimeoutOrItsFirstSession() {
        ClusterState restored = RestoredCluster.prepare(backup, WAIT, NOW);
        assertThat(secondsUntilDown(restored, new NodeLiveness(restored, NOW))).isEqualTo(600);

        NodeLiveness liveness = new NodeLiveness(restored, NOW);
        liveness.registered(requireNonNull(restored.nodes().get("pi")), "new", NOW);
        assertThat(secondsUntilDown(restored, liveness)).isEqualTo(30);
    }

    private static int secondsUntilDown(ClusterState state, NodeLiveness liveness) {
        Transaction transaction = new Transaction(state, NOW);
        int seconds = 0;
        while (state(transaction.state(), "pi") != NodeStatus.State.DOWN && seconds < 1000) {
            Instant now = NOW.plusSeconds(++seconds);
            liveness.act(transaction, now);
        }
        return seconds;
    }

    private static NodeStatus.State state(ClusterState state, String node) {
        return requireNonNull(state.nodes().get(node)).getStatus().getState();
    }

    @Test
    void thePlanComparesWithTheCurrentState() {
        assertThat(RestorePlan.describe(backup, ClusterState.empty(), WAIT))
                .containsExactly(
                        "create secret password",
                        "demote manager oak, mark it down and reschedule 0 tasks",
                        "wait 10 minutes for worker pi, which keeps 1 task if it reconnects");
        Transaction later = new Transaction(STATE, NOW);
        later.put(Kind.SECRET, BackupFixtures.secret("password", "changed"));
        later.put(Kind.SECRET, BackupFixtures.secret("token", "new"));
        later.put(Kind.TASK, BackupFixtures.task("t2"));
        assertThat(RestorePlan.describe(backup, later.commit(), Duration.ZERO))
                .containsExactly(
                        "revert secret password",
                        "remove secret token",
                        "demote manager oak, mark it down and reschedule 0 tasks",
                        "mark worker pi down and reschedule 1 task",
                        "stop task t2, which is newer than the backup");
    }
}
