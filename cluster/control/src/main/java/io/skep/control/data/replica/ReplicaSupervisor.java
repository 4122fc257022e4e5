package io.skep.control.data.replica;

import io.skep.common.label.SkepLabel;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.mount.VolumeKinds;
import io.skep.control.data.mount.VolumeLabels;
import io.skep.control.data.move.MoveTargetCheck;
import io.skep.control.data.move.VolumeGroup;
import io.skep.control.data.move.VolumeGroups;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.IdSource;
import io.skep.control.model.Loop;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ActivityLease;
import io.skep.wire.Node;
import io.skep.wire.ReplicaPair;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReplication;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides about replicated and periodically copied volumes: converts them, chooses their standbys, schedules passes,
 * and fails them over. It precedes scheduling, so that the first task of a new volume waits for its replica.
 *
 * <p>It ignores the transaction's budget, because a group changes as a whole, and the scheduler must not get ahead of
 * it.
 */
public final class ReplicaSupervisor implements Loop {
    /** A turn reads all services, so changes that need no quick reaction are collected for this long. */
    private static final Duration REPLAN_DELAY = Duration.ofSeconds(1);

    private final IdSource ids;
    private final MoveTargetCheck check;
    private final Set<String> names = new TreeSet<>();
    private final PassTimer passes = new PassTimer();
    private boolean urgent = true;
    private boolean stale;

    private @Nullable Instant wake;

    public ReplicaSupervisor(ClusterState state, IdSource ids, MoveTargetCheck check) {
        this.ids = ids;
        this.check = check;
        state.volumes().values().forEach(this::track);
    }

    private void track(VolumeRecord volume) {
        if (volume.hasReplication() || isLabelled(volume) || volume.hasPeriodicWish() || volume.hasPeriodic()) {
            names.add(volume.getName());
        }
    }

    private static boolean isLabelled(VolumeRecord volume) {
        return volume.getLabelsOrDefault(SkepLabel.VOLUME.key(), "").equals(VolumeKinds.REPLICATED);
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        // A pass must not outlast an operation that changes its data, however brief.
        if (Activities.mayChange(event)) {
            passes.markChanged();
        }
        if (PeriodicCopies.isOnlyPass(event)) {
            return;
        } else if (event.kind() == Kind.VOLUME) {
            urgent |= names.remove(event.id());
            if (event.after() instanceof VolumeRecord volume) {
                track(volume);
            }
            urgent |= names.contains(event.id());
        }
        if (names.isEmpty()) {
            return;
        }
        Event<Node> node = event.as(Kind.NODE);
        urgent |= node != null && Nodes.affectsPlacement(node);
        // A conversion that has no node yet must give way before the scheduler finds one.
        urgent |= event.after() instanceof ActivityLease lease
                && lease.getDataList().stream()
                        .map(state.volumes()::get)
                        .anyMatch(volume ->
                                volume != null && volume.getNodeId().isEmpty() && Replicas.isConverting(volume));
        stale |= event.before() instanceof Node before
                && event.after() instanceof Node after
                && !before.getDescription()
                        .getProjects()
                        .equals(after.getDescription().getProjects());

        // The end of a shutdown may allow a failover.
        stale |= event.kind() == Kind.CLUSTER
                || event.kind() == Kind.SERVICE
                || event.kind() == Kind.DATA
                || Activities.mayChange(event);
        if (event.object() instanceof Task task && (event.after() == null || TaskStates.isTerminal(task))) {
            // It frees resources.
            stale = true;
            urgent |= task.getVolumeClaimsList().stream().anyMatch(claim -> names.contains(claim.getName()));
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (urgent || (wake != null && !wake.isAfter(now))) {
            urgent = false;
            wake = null;
            if (!names.isEmpty()) {
                plan(transaction, now);
            }
        } else if (stale) {
            var _ = isDue(now.plus(REPLAN_DELAY), now);
        }
        stale = false;
        passes.act(transaction, now, names);
    }

    private void plan(Transaction transaction, Instant now) {
        records(transaction).stream()
                .filter(VolumeRecord::hasPeriodic)
                .forEach(volume -> PeriodicMembership.tidy(transaction, volume, time -> isDue(time, now)));
        records(transaction).forEach(volume -> followWish(transaction, now, volume));
        Set<String> done = new HashSet<>();
        VolumeGroups groups = new VolumeGroups(transaction.state());
        for (VolumeRecord volume : records(transaction)) {
            if ((volume.getReplication().hasPair() || PeriodicCopies.isActive(volume))
                    && !done.contains(volume.getName())) {
                VolumeGroup group = groups.forFailover(volume);
                group.volumes().forEach(member -> done.add(member.getName()));
                plan(transaction, now, group);
            }
        }
        passes.markChanged();
    }

    private List<VolumeRecord> records(Transaction transaction) {
        return names.stream()
                .flatMap(name -> Stream.ofNullable(transaction.state().volumes().get(name)))
                .toList();
    }

    private void followWish(Transaction transaction, Instant now, VolumeRecord before) {
        ClusterState state = transaction.state();
        VolumeRecord.Builder next =
                Replicas.withoutRetired(before, replica -> state.nodes().get(replica.getNodeId()) == null).toBuilder();
        VolumeReplication.Builder replication = next.getReplicationBuilder();
        if (isLabelled(before) != replication.getLabelled()) {
            replication
                    .setLabelled(isLabelled(before))
                    .setWanted(isLabelled(before))
                    .clearFailedAt();
        }
        if (replication.getWanted() || !before.getNodeId().isEmpty()) {
            replication.clearRemoving();
        }
        if (replication.getWanted() == Replicas.isReplicated(before)) {
            replication.clearError().clearFailedAt();
        }
        if (replication.hasPair()) {
            ReplicaPair.Builder pair = replication.getPairBuilder();
            pair.setSizeBytes(Math.max(
                    pair.getSizeBytes(),
                    VolumeLabels.sizeBytes(before.getLabelsOrDefault(SkepLabel.VOLUME_SIZE.key(), ""))));
        }
        VolumeRecord volume = next.build();
        if (replication.getRemoving() && !Replicas.hasReplicas(volume) && !volume.hasPeriodic()) {
            transaction.remove(Kind.VOLUME, volume.getName());
            return;
        } else if (ReplicaConversion.isDue(state, volume)
                && !PeriodicCopies.set(volume).hasTakeover()
                && isDue(ProtoTimes.instant(replication.getFailedAt()).plus(ReplicaConversion.RETRY_DELAY), now)) {
            volume = ReplicaConversion.begin(state, volume, ids, now);
        } else if (volume.getReplication().equals(VolumeReplication.getDefaultInstance())) {
            volume = volume.toBuilder().clearReplication().build();
        }
        put(transaction, volume);
    }

    private void plan(Transaction transaction, Instant now, VolumeGroup found) {
        VolumeGroup group = found.in(transaction.state());
        for (VolumeRecord volume : group.volumes()) {
            if (Replicas.isConverting(volume)) {
                put(transaction, ReplicaConversion.advance(transaction.state(), volume, group.volumes(), now));
            }
        }
        PeriodicSet set = planCopies(transaction, now, group.in(transaction.state()));
        ClusterState state = transaction.state();
        List<VolumeRecord> paired = group.in(state).volumes().stream()
                .filter(volume -> StandbyChoice.applies(state, volume))
                .toList();
        if (!paired.isEmpty()) {
            new StandbyChoice(state, group, check, now, time -> isDue(time, now))
                    .apply(paired)
                    .forEach(volume -> put(transaction, volume));
        }
        Failover.advance(transaction, now, group.in(transaction.state()), set, check);
    }

    /** Returns the group's periodically copied volumes afterwards, or null. */
    private @Nullable PeriodicSet planCopies(Transaction transaction, Instant now, VolumeGroup group) {
        Predicate<Instant> isDue = time -> isDue(time, now);
        // No volume joins a set during its takeover.
        PeriodicSet set = group.volumes().stream()
                .filter(volume -> PeriodicCopies.set(volume).hasTakeover())
                .findFirst()
                .map(volume -> PeriodicSet.recorded(transaction.state(), volume))
                .orElseGet(() -> PeriodicSet.of(group));
        if (set == null) {
            return null;
        }
        PeriodicMembership.form(transaction, now, set, ids);
        set = set.in(transaction.state());
        if (set.shared().hasTakeover()) {
            Takeovers.advance(transaction, now, set, isDue);
        } else if (Nodes.isReady(transaction.state(), set.sourceId())) {
            new PeriodicStandby(transaction.state(), group.in(transaction.state()), set, check)
                    .apply(transaction, now, ids, isDue);
        }
        return set.in(transaction.state());
    }

    private static void put(Transaction transaction, VolumeRecord volume) {
        if (!volume.equals(transaction.state().volumes().get(volume.getName()))) {
            transaction.put(Kind.VOLUME, volume);
        }
    }

    private boolean isDue(Instant time, Instant now) {
        if (time.isAfter(now) && (wake == null || time.isBefore(wake))) {
            wake = time;
        }
        return !time.isAfter(now);
    }

    @Override
    public @Nullable Instant nextWake() {
        return passes.earlier(wake);
    }
}
