package io.skep.control.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.control.ControlFixtures;
import io.skep.control.ReplicatedTestState;
import io.skep.control.model.Lookups;
import io.skep.control.model.ProtoTimes;
import io.skep.control.service.balance.BalanceCommands;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.NodePolicy;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.RetiredReplica.Action;
import io.skep.wire.StaleCopy;
import io.skep.wire.UpdateBalance;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class DownWorkerReaperTest {
    private final ReplicatedTestState world = ControlFixtures.world(
            down("gone").build(),
            down("manager").setRole(NodeRole.MANAGER).build(),
            down("owner").build(),
            down("copy").build(),
            ControlFixtures.node("up").build());
    private DownWorkerReaper reaper = new DownWorkerReaper(world.state());

    private static Node.Builder down(String id) {
        return ControlFixtures.node(id).setStatus(NodeStatus.newBuilder().setState(NodeStatus.State.DOWN));
    }

    @BeforeEach
    void pinVolume() {
        step(transaction -> transaction.put(
                Kind.VOLUME,
                VolumeRecord.newBuilder()
                        .setName("data")
                        .setNodeId("owner")
                        .addStaleCopies(StaleCopy.newBuilder().setNodeId("copy"))
                        .build()));
    }

    private void step(Consumer<Transaction> change) {
        Transaction transaction = world.begin();
        change.accept(transaction);
        int observed = transaction.events().size();
        transaction.events().forEach(event -> reaper.observe(event, transaction.state()));
        reaper.act(transaction, world.now());
        transaction.events().stream().skip(observed).forEach(event -> reaper.observe(event, transaction.state()));
        if (!transaction.isEmpty()) {
            world.commit(transaction);
        }
    }

    private void removeAfter(Duration time) {
        step(transaction -> BalanceCommands.update(
                transaction,
                world.now(),
                UpdateBalance.newBuilder()
                        .setPolicy(NodePolicy.newBuilder().setRemoveDownAfter(ProtoTimes.toProto(time)))
                        .build()));
    }

    private void advance(Duration time) {
        Instant end = world.now().plus(time);
        for (Instant wake = reaper.nextWake(); wake != null && !wake.isAfter(end); wake = reaper.nextWake()) {
            world.advance(Duration.between(world.now(), wake));
            step(_ -> {});
        }
        world.advance(Duration.between(world.now(), end));
    }

    private List<String> nodes() {
        return world.state().nodes().values().stream().map(Node::getId).toList();
    }

    @Test
    void removesOnlyWorkersWithoutPinnedDataAndOnlyIfEnabled() {
        assertThat(reaper.nextWake()).isNull();
        removeAfter(Duration.ofHours(3));
        advance(Duration.ofHours(2));
        reaper = new DownWorkerReaper(world.state());
        step(_ -> {});
        advance(Duration.ofMinutes(59));
        assertThat(nodes()).contains("gone");

        advance(Duration.ofMinutes(1));
        assertThat(nodes()).containsExactlyInAnyOrder("manager", "owner", "copy", "up");
        assertThat(Lookups.requireCluster(world.state()).getBlacklistedCertificatesMap())
                .containsOnlyKeys("gone");
        assertThat(DownWorkerReaper.kept(world.state())).containsExactly("host-copy", "host-owner");
    }

    @Test
    void keepsWorkersWithAReplicaOrAPeriodicCopy() {
        VolumeRecord.Builder replicated =
                VolumeRecord.newBuilder().setName("db").setNodeId("owner");
        replicated.getReplicationBuilder().getPairBuilder().setStandbyId("replica");
        replicated.getReplicationBuilder().addRetiredBuilder().setNodeId("kept").setAction(Action.KEEP);
        replicated.getReplicationBuilder().addRetiredBuilder().setNodeId("gone").setAction(Action.DELETE);
        VolumeRecord.Builder copied = VolumeRecord.newBuilder().setName("files").setNodeId("owner");
        copied.getPeriodicBuilder()
                .getCopyBuilder()
                .getLocationBuilder()
                .setId("set")
                .setNodeId("periodic");
        step(transaction -> {
            for (String id : List.of("replica", "kept", "periodic")) {
                transaction.put(Kind.NODE, down(id).build());
            }
            transaction.put(Kind.VOLUME, replicated.build());
            transaction.put(Kind.VOLUME, copied.build());
        });
        removeAfter(Duration.ofMinutes(10));
        advance(Duration.ofMinutes(11));

        assertThat(nodes()).contains("replica", "kept", "periodic").doesNotContain("gone");
    }

    @Test
    void givesWorkersTimeToReturnAfterAGap() {
        removeAfter(Duration.ofDays(1));
        advance(Duration.ofHours(2));
        world.advance(Duration.ofDays(30));
        step(_ -> {});
        advance(DownWorkerReaper.WATCH_MAX.minusMinutes(1));
        assertThat(nodes()).contains("gone");
        advance(Duration.ofMinutes(1));
        assertThat(nodes()).doesNotContain("gone");
    }

    @Test
    void theTimeStartsAgainWhenAWorkerReturns() {
        removeAfter(Duration.ofMinutes(10));
        advance(Duration.ofMinutes(9));
        step(transaction ->
                transaction.put(Kind.NODE, ControlFixtures.node("gone").build()));
        step(transaction -> transaction.put(Kind.NODE, down("gone").build()));
        advance(Duration.ofMinutes(9));
        assertThat(nodes()).contains("gone");
    }

    @Test
    void rejectsATimeThatARebootWouldExceed() {
        assertThatThrownBy(() -> removeAfter(Duration.ofSeconds(5)))
                .hasMessageEndingWith("expected at least 60 seconds");
    }
}
