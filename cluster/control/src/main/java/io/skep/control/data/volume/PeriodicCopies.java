package io.skep.control.data.volume;

import com.google.protobuf.Timestamp;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.control.data.activity.Holds;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.CompleteCopy;
import io.skep.wire.CopyLocation;
import io.skep.wire.Node;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.PeriodicSettings;
import io.skep.wire.PeriodicState;
import io.skep.wire.PeriodicTakeover;
import io.skep.wire.ReplicaPair;
import io.skep.wire.VolumeRecord;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Queries and changes the periodic copies of one volume. See docs/internals/volumes.md#periodic-copies. */
public final class PeriodicCopies {
    public static final Duration INTERVAL_DEFAULT = Duration.ofMinutes(15);

    /** Covers a retry and a change of the leader, however short the interval is. */
    private static final Duration OVERDUE_MARGIN = Duration.ofMinutes(1);

    private PeriodicCopies() {}

    public static boolean isWanted(VolumeRecord volume) {
        return volume.hasPeriodicWish() && !Replicas.isReplicated(volume);
    }

    /** Returns whether a volume belongs in a set. It stays there while the copy may be all that is left of it. */
    public static boolean isActive(VolumeRecord volume) {
        boolean needed =
                set(volume).hasTakeover() || (hasCopy(volume) && set(volume).hasLostAt());
        return (isWanted(volume) || needed)
                && volume.getKind() == VolumeRecord.Kind.PINNED
                && !volume.getNodeId().isEmpty()
                && (volume.getData() != VolumeRecord.Data.NEW
                        || volume.getStartedGeneration() == volume.getGeneration());
    }

    /** Returns whether either method is meant to keep a volume's data on a standby. */
    public static boolean usesStandby(VolumeRecord volume) {
        return Replicas.isReplicated(volume) || isActive(volume);
    }

    public static PeriodicSetState set(VolumeRecord volume) {
        return volume.getPeriodic().getSet();
    }

    /** Returns the node that would take over, with either method, or the empty string. */
    public static String standbyId(VolumeRecord volume) {
        if (Replicas.isReplicated(volume)) {
            return Replicas.pair(volume).getStandbyId();
        }
        return (hasCopy(volume) ? copy(volume).getLocation() : set(volume).getTarget()).getNodeId();
    }

    public static boolean hasCopy(VolumeRecord volume) {
        return volume.getPeriodic().hasCopy();
    }

    public static CompleteCopy copy(VolumeRecord volume) {
        return volume.getPeriodic().getCopy();
    }

    /** Returns the time up to which the standby has every write, or null. */
    public static @Nullable Instant asOf(VolumeRecord volume) {
        return hasCopy(volume) ? ProtoTimes.instant(copy(volume).getAsOf()) : null;
    }

    /** Returns whether the copy is from before a restore, an import or a rollback of the data. */
    public static boolean isOfEarlierData(VolumeRecord volume) {
        return hasCopy(volume) && copy(volume).getGeneration() != volume.getGeneration();
    }

    /** Returns whether an abandoned copy only bridges the first sync. All others are of earlier generations. */
    public static boolean awaitsReplica(VolumeRecord volume, CompleteCopy abandoned) {
        return Replicas.isReplicated(volume) && abandoned.getGeneration() == volume.getGeneration();
    }

    public static Duration interval(VolumeRecord volume) {
        PeriodicSettings wish = volume.getPeriodicWish();
        return wish.hasInterval() ? ProtoTimes.duration(wish.getInterval()) : INTERVAL_DEFAULT;
    }

    /**
     * Returns whether the owner lets a node pause the writers when it is cut off, so that a failover needs no
     * confirmation.
     */
    public static boolean mayPause(VolumeRecord volume) {
        PeriodicSettings wish = volume.getPeriodicWish();
        return !wish.getPausesOnlyUnattended() || wish.hasAcceptedLoss();
    }

    /** Returns whether a whole pass has been missed. */
    public static boolean isOverdue(VolumeRecord volume, Instant now) {
        return hasCopy(volume)
                && ProtoTimes.instant(copy(volume).getCompletedAt())
                        .plus(interval(volume).multipliedBy(2))
                        .plus(OVERDUE_MARGIN)
                        .isBefore(now);
    }

    /** Returns the state in the terms of a replicated volume. IN_SYNC means that the last pass has completed. */
    public static ReplicaPair.State state(VolumeRecord volume) {
        PeriodicSetState set = set(volume);
        if (set.hasTakeover()) {
            return ReplicaPair.State.PROMOTING;
        } else if (!set.hasTarget() || !set.getError().isEmpty()) {
            return ReplicaPair.State.ALONE;
        } else if (hasCopy(volume)) {
            return ReplicaPair.State.IN_SYNC;
        }
        return set.getPasses() == 0 ? ReplicaPair.State.ALONE : ReplicaPair.State.SYNCING;
    }

    /** Returns whether a failover or a drain has taken the data from its home. */
    public static boolean isAway(VolumeRecord volume) {
        return !volume.getPeriodic().getHomeId().isEmpty();
    }

    /** Records the node that a stack's replicated volume leaves, so that a failback can return it. */
    public static VolumeRecord leavingHome(VolumeRecord volume) {
        return isAway(volume) || volume.getStack().isEmpty()
                ? volume
                : with(volume, next -> next.setHomeId(volume.getNodeId()));
    }

    /** Returns whether the standby has been told to use up its copy. */
    public static boolean isInstalling(VolumeRecord volume) {
        return set(volume).getTakeover().getPhaseValue() >= PeriodicTakeover.Phase.INSTALLING_VALUE;
    }

    /** Returns the sorted IDs of the other nodes with periodic data of a stack, which is copied at other times. */
    public static List<String> otherSources(ClusterState state, String stack, String nodeId) {
        return state.volumes().values().stream()
                .filter(volume -> !stack.isEmpty() && volume.getStack().equals(stack) && isActive(volume))
                .map(VolumeRecord::getNodeId)
                .filter(id -> !id.equals(nodeId))
                .distinct()
                .sorted()
                .toList();
    }

    /** Returns the command that fails a volume over. */
    public static String failoverCommand(ClusterState state, VolumeRecord volume) {
        return volume.getStack().isEmpty()
                ? "skep volume adopt " + volume.getName() + " --node "
                        + ShellWords.quote(Nodes.name(state, standbyId(volume)))
                : StackLabels.command("failover", volume.getStack());
    }

    /** Formats the time of a copy, rounded down. */
    public static String time(CompleteCopy copy) {
        return ProtoTimes.instant(copy.getAsOf())
                .truncatedTo(ChronoUnit.SECONDS)
                .toString();
    }

    /** Returns why no task may start on a volume while its standby takes over, or null. */
    static @Nullable VolumeObstacle obstacle(ClusterState state, VolumeRecord volume) {
        String error = set(volume).getError();
        return !set(volume).hasTakeover()
                ? null
                : new VolumeObstacle(
                        WaitingReason.VOLUME_FAILOVER,
                        "volume " + volume.getName() + " is failing over to node "
                                + Nodes.name(state, standbyId(volume))
                                + (error.isEmpty() ? "" : "; the last attempt failed: " + error));
    }

    static List<Hint> failoverHints(ClusterState state, VolumeRecord volume) {
        return !hasCopy(volume)
                ? List.of()
                : List.of(new Hint(
                        "use the copy on " + Nodes.name(state, standbyId(volume)) + ", and lose the writes since "
                                + time(copy(volume)),
                        failoverCommand(state, volume)));
    }

    /** Returns whether an event is only the start, progress or end of a pass, which most loops can skip. */
    public static boolean isOnlyPass(Event<?> event) {
        return event.before() instanceof VolumeRecord before
                && event.after() instanceof VolumeRecord after
                && after.hasPeriodic()
                && withoutPasses(before).equals(withoutPasses(after));
    }

    private static VolumeRecord withoutPasses(VolumeRecord volume) {
        return with(volume.toBuilder().clearMeta().build(), next -> {
            next.clearPass().getSetBuilder().clearPasses().clearDue();
            next.getCopyBuilder().clearPass().clearAsOf().clearCompletedAt().clearSizeBytes();
        });
    }

    public static VolumeRecord with(VolumeRecord volume, Consumer<PeriodicState.Builder> change) {
        PeriodicState.Builder next = volume.getPeriodic().toBuilder();
        change.accept(next);
        return next.build().equals(PeriodicState.getDefaultInstance())
                ? volume.toBuilder().clearPeriodic().build()
                : volume.toBuilder().setPeriodic(next).build();
    }

    /** Stores a record if it has changed. A copy is deleted when the last record stops referring to it. */
    public static void put(Transaction transaction, VolumeRecord volume) {
        ClusterState state = transaction.state();
        VolumeRecord before = Objects.requireNonNull(state.volumes().get(volume.getName()));
        if (volume.equals(before)) {
            return;
        }
        List<CopyLocation> unused = locations(before)
                .distinct()
                .filter(location -> !needs(volume, location) && state.nodes().get(location.getNodeId()) != null)
                .filter(location -> state.volumes().values().stream()
                        .noneMatch(other ->
                                needs(other, location) && !other.getName().equals(volume.getName())))
                .toList();
        transaction.put(Kind.VOLUME, with(volume, next -> next.addAllRetired(unused)));
    }

    /** A failover asks each record once for each volume, so most are ruled out by an ID alone. */
    private static boolean needs(VolumeRecord volume, CopyLocation location) {
        return (set(volume).getTarget().getId().equals(location.getId())
                        || copy(volume).getLocation().getId().equals(location.getId())
                        || volume.getPeriodic().getAbandonedCount() > 0)
                && locations(volume).map(CopyLocation::getId).anyMatch(location.getId()::equals);
    }

    /** Returns the copies that a record needs. */
    public static Stream<CopyLocation> locations(VolumeRecord volume) {
        return Stream.concat(
                        Stream.of(set(volume).getTarget(), copy(volume).getLocation()),
                        volume.getPeriodic().getAbandonedList().stream().map(CompleteCopy::getLocation))
                .filter(location -> !location.getId().isEmpty());
    }

    /**
     * Returns the next generation of a volume whose standby has installed its copy. The nodes exchange their roles.
     *
     * @param state from before any volume of the set has changed its owner
     * @param temporary whether the data is expected to return
     */
    public static VolumeRecord takenOver(ClusterState state, VolumeRecord volume, boolean temporary, Instant now) {
        Node standby = Objects.requireNonNull(state.nodes().get(standbyId(volume)));
        // The used-up copy gives all volumes of the set the same new ID, which no other set has.
        String id = UUID.nameUUIDFromBytes(copy(volume).getLocation().getId().getBytes(StandardCharsets.UTF_8))
                .toString()
                .replace("-", "");
        // Data that was added after a failover has no home of its own.
        String homeId = state.volumes().values().stream()
                .filter(member ->
                        isAway(member) && set(member).getId().equals(set(volume).getId()))
                .min(Comparator.comparing(VolumeRecord::getName))
                .map(member -> member.getPeriodic().getHomeId())
                .orElse("");
        boolean leavesHome = homeId.isEmpty() && !copy(volume).getLocation().getHome();
        return with(
                VolumeRecords.withOwner(state, Holds.release(volume, set(volume).getId()), standby, now), next -> {
                    next.clearSet()
                            .clearPass()
                            .clearCopy()
                            .clearEmptied()
                            .clearEmptyAccepted()
                            .setCopyChanges(set(volume).getTakeover().getCopyChanges());
                    next.getSetBuilder()
                            .setId(id)
                            .setSourceId(standby.getId())
                            .getTargetBuilder()
                            .setId(id)
                            .setNodeId(volume.getNodeId())
                            .setHome(leavesHome);
                    if (homeId.equals(standby.getId())) {
                        next.clearHomeId().clearHome();
                    } else if (homeId.isEmpty() && temporary) {
                        next.setHomeId(volume.getNodeId())
                                .getHomeBuilder()
                                .setName(VolumeRecords.ownerName(state, volume))
                                .setDistinctUntil(copy(volume).getAsOf());
                    } else {
                        next.setHomeId(homeId);
                    }
                });
    }

    /** Gives a volume to the node that has restored it. The former one reports its newer files, as after a failover. */
    public static VolumeRecord takenOverByBackup(
            ClusterState state, VolumeRecord volume, Node owner, Timestamp asOf, Instant now) {
        return with(VolumeRecords.withOwner(state, volume, owner, now), next -> {
            next.setHomeId(isAway(volume) ? next.getHomeId() : volume.getNodeId());
            if (volume.getPeriodic().hasCopy()) {
                // Without a pass, that node never takes its data for what the owner has continued.
                next.addKeptBuilder()
                        .setNodeId(volume.getNodeId())
                        .setSupersededBy(copy(volume).toBuilder().clearPass().setAsOf(asOf));
            }
        });
    }

    /** Converts a record from a backup. The lost cluster may have made more passes, or ended the lease. */
    static VolumeRecord restored(VolumeRecord volume, Duration lost) {
        return with(volume, next -> {
            next.clearPass().clearEmptyAccepted();
            if (next.hasSet()) {
                PeriodicSetState.Builder set = next.getSetBuilder();
                set.setPasses(set.getPasses() + lost.toSeconds())
                        .setEpoch(set.getEpoch() + lost.toSeconds())
                        .clearLeased()
                        .clearLostAt()
                        .clearTakeover();
                if (isInstalling(volume)) {
                    set.clearTarget();
                    next.addAbandoned(next.getCopy()).clearCopy();
                }
            }
        });
    }
}
