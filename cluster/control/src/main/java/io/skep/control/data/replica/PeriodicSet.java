package io.skep.control.data.replica;

import io.skep.control.data.move.VolumeGroup;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.CompleteCopy;
import io.skep.wire.PeriodicPass;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.PeriodicSettings;
import io.skep.wire.PeriodicState;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Volumes that one pass copies together.
 *
 * @param volumes not empty, and sorted by name
 */
record PeriodicSet(List<VolumeRecord> volumes) {
    private static final Duration RETRY_DELAY_FIRST = Duration.ofSeconds(5);
    private static final Duration RETRY_DELAY_MAX = Duration.ofMinutes(15);

    /** Returns the periodically copied volumes of a group, or null. */
    static @Nullable PeriodicSet of(VolumeGroup group) {
        List<VolumeRecord> volumes =
                group.volumes().stream().filter(PeriodicCopies::isActive).toList();
        return volumes.isEmpty() ? null : new PeriodicSet(volumes);
    }

    /** Returns the set that a volume's record names. Reads all volume records. */
    static PeriodicSet recorded(ClusterState state, VolumeRecord member) {
        return new PeriodicSet(state.volumes().values().stream()
                .filter(volume -> PeriodicCopies.set(volume)
                        .getId()
                        .equals(PeriodicCopies.set(member).getId()))
                .sorted(Comparator.comparing(VolumeRecord::getName))
                .toList());
    }

    /** Returns the set whose first volume this is, or null, also if a member has just been removed or left its node. */
    static @Nullable PeriodicSet ledBy(ClusterState state, VolumeRecord first) {
        List<VolumeRecord> volumes = first.getPeriodic().getMembersList().stream()
                .flatMap(name -> Stream.ofNullable(state.volumes().get(name)))
                .filter(volume ->
                        volume.getNodeId().equals(PeriodicCopies.set(first).getSourceId()))
                .toList();
        return volumes.isEmpty() || volumes.size() != first.getPeriodic().getMembersCount()
                ? null
                : new PeriodicSet(volumes);
    }

    PeriodicSet in(ClusterState later) {
        return new PeriodicSet(volumes.stream()
                .map(volume -> Objects.requireNonNull(later.volumes().get(volume.getName())))
                .toList());
    }

    VolumeRecord first() {
        return volumes.getFirst();
    }

    String sourceId() {
        return first().getNodeId();
    }

    PeriodicSetState shared() {
        return PeriodicCopies.set(first());
    }

    List<String> names() {
        return names(_ -> true);
    }

    List<String> names(Predicate<VolumeRecord> which) {
        return volumes.stream().filter(which).map(VolumeRecord::getName).toList();
    }

    List<Long> generations() {
        return volumes.stream().map(VolumeRecord::getGeneration).toList();
    }

    @Nullable
    PeriodicPass pass() {
        return first().getPeriodic().hasPass() ? first().getPeriodic().getPass() : null;
    }

    /** Returns the copy that has all volumes from one pass, or null. */
    @Nullable
    CompleteCopy copy() {
        CompleteCopy copy = PeriodicCopies.copy(first());
        boolean whole = volumes.stream()
                .map(PeriodicCopies::copy)
                .allMatch(each -> each.hasLocation()
                        && each.getLocation().equals(copy.getLocation())
                        && each.getPass() == copy.getPass());
        return whole ? copy : null;
    }

    /** Returns the unfinished move that hands the volumes to their standby, or null. */
    @Nullable
    VolumeMove switchover() {
        return volumes.stream()
                .filter(VolumeRecords::isMoving)
                .map(VolumeRecord::getMove)
                .filter(VolumeMove::getSwitchover)
                .findFirst()
                .orElse(null);
    }

    Duration interval() {
        return volumes.stream()
                .map(PeriodicCopies::interval)
                .min(Comparator.naturalOrder())
                .orElseThrow();
    }

    /** Returns null unless the owner has accepted a loss for every volume. */
    @Nullable
    Duration acceptedLoss() {
        List<PeriodicSettings> wishes =
                volumes.stream().map(VolumeRecord::getPeriodicWish).toList();
        return wishes.stream().allMatch(PeriodicSettings::hasAcceptedLoss)
                ? wishes.stream()
                        .map(wish -> ProtoTimes.duration(wish.getAcceptedLoss()))
                        .min(Comparator.naturalOrder())
                        .orElseThrow()
                : null;
    }

    /** Returns whether a node is deleting an expired volume, whose place the copy must not take meanwhile. */
    boolean isDeletingOn(String nodeId) {
        return volumes.stream()
                .flatMap(volume -> volume.getStaleCopiesList().stream())
                .anyMatch(copy -> copy.getDeleting() && copy.getNodeId().equals(nodeId));
    }

    String homeId() {
        return firstValue(volume -> volume.getPeriodic().getHomeId());
    }

    /** Returns the first value that is not empty, or the empty string. */
    String firstValue(Function<VolumeRecord, String> field) {
        return volumes.stream()
                .map(field)
                .filter(value -> !value.isEmpty())
                .findFirst()
                .orElse("");
    }

    /** Returns when to repeat the pass or the installation that has failed. */
    Instant retryAt() {
        Duration delay = RETRY_DELAY_FIRST.multipliedBy(1L << Math.clamp(shared().getFailures() - 1L, 0, 10));
        return ProtoTimes.instant(shared().getFailedAt())
                .plus(Collections.min(List.of(delay, interval(), RETRY_DELAY_MAX)));
    }

    /** Changes the latest record of each volume. */
    void edit(Transaction transaction, BiConsumer<VolumeRecord, PeriodicState.Builder> change) {
        for (VolumeRecord volume : in(transaction.state()).volumes) {
            PeriodicCopies.put(transaction, PeriodicCopies.with(volume, next -> change.accept(volume, next)));
        }
    }

    void editShared(Transaction transaction, Consumer<PeriodicSetState.Builder> change) {
        edit(transaction, (_, next) -> change.accept(next.getSetBuilder()));
    }

    /** Also begins an epoch, which voids the reports about the lease that are under way. */
    void editLease(Transaction transaction, Consumer<PeriodicSetState.Builder> change) {
        editShared(transaction, set -> change.accept(set.setEpoch(set.getEpoch() + 1)));
    }

    void recordFailure(Transaction transaction, Instant now, String error) {
        edit(
                transaction,
                (_, next) -> next.clearPass()
                        .getSetBuilder()
                        .setError(error)
                        .setFailedAt(ProtoTimes.timestamp(now))
                        .setFailures(shared().getFailures() + 1));
    }
}
