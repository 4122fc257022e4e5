package io.skep.control.deployment.update;

import io.skep.apitypes.stack.CopyEndCode;
import io.skep.common.NodeCondition;
import io.skep.control.model.Loop;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.StackSource;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Direct;
import io.skep.wire.StackUpdate.NodeWork.Copy;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Bounds what finished deployments keep. Successful ones, failed ones and each kind of {@link DirectChanges} are
 * counted apart, so that no number of the others costs a stack a version that it can return to.
 */
final class HistoryReaper implements Loop {
    private static final int ENTRIES_MAX = 10;
    private static final int COPIES_MAX = 20;
    private static final int FAILED_COPIES_MAX = 2;
    private static final long SPECS_BYTES_MAX = 16 << 20;
    private static final Duration REMOVED_STACK_RETENTION = Duration.ofDays(90);

    /** Lets a node report that its disk has free space again, before another copy gives way. */
    private static final Duration RELIEF_PERIOD = Duration.ofSeconds(30);

    private static final List<Predicate<StackUpdate>> GROUPS = List.of(
            update -> update.getPhase() == Phase.SUCCEEDED && !StackUpdates.isDirect(update),
            update -> update.getPhase() != Phase.SUCCEEDED,
            update -> update.getDirect() == Direct.DEPLOYMENT,
            StackUpdates::isEdit);

    private final SequencedSet<String> toCheck = new TreeSet<>();
    private final Set<String> fullNodes = new TreeSet<>();
    private @Nullable Instant expiryAt = Instant.EPOCH;
    private Instant reliefAt = Instant.EPOCH;

    HistoryReaper(ClusterState state) {
        state.nodes().values().forEach(this::track);
    }

    private void track(Node node) {
        // These two directories are reported only if they are on a disk of their own.
        if (Nodes.isReady(node)
                && node.getDescription().getConditionsList().stream()
                        .anyMatch(condition -> condition.getType().equals(NodeCondition.Type.DISK_FULL.id())
                                && !condition.getSubject().matches(".*/(swarm|containerd)"))) {
            fullNodes.add(node.getId());
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.kind() == Kind.NODE) {
            fullNodes.remove(event.id());
            if (event.after() instanceof Node node) {
                track(node);
            }
        } else if (event.after() instanceof StackUpdate update && update.hasFinishedAt()) {
            toCheck.add(update.getStack());
        } else if (event.after() instanceof StackSource source) {
            toCheck.add(source.getStack());
        } else if (event.after() == null && event.before() instanceof Service service && keepsAny(state)) {
            toCheck.add(StackUpdates.stackOf(service));
        } else if (event.after() == null && event.before() instanceof VolumeRecord volume && keepsAny(state)) {
            toCheck.add(volume.getStack());
        } else if (event.before() instanceof DataRecord before && keepsAny(state)) {
            Set<String> left = event.after() instanceof DataRecord after ? stacks(after) : Set.of();
            stacks(before).stream().filter(stack -> !left.contains(stack)).forEach(toCheck::add);
        }
    }

    private static boolean keepsAny(ClusterState state) {
        return state.stackUpdates().size() > 0 || state.table(Kind.STACK_SOURCE).size() > 0;
    }

    private static Set<String> stacks(DataRecord data) {
        return data.getUsesList().stream().map(DataUse::getStack).collect(Collectors.toCollection(TreeSet::new));
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (expiryAt != null && !expiryAt.isAfter(now)) {
            expiryAt = null;
            transaction.state().stackUpdates().values().forEach(update -> toCheck.add(update.getStack()));
            transaction.state().table(Kind.STACK_SOURCE).values().forEach(source -> toCheck.add(source.getStack()));
        }
        if (!toCheck.isEmpty()) {
            StackIndex index = new StackIndex(transaction.state(), toCheck);
            while (!toCheck.isEmpty() && !transaction.isFull()) {
                String stack = toCheck.removeFirst();
                if (!index.hasServices(stack)) {
                    // Only the history, which may go now, says which files were the last.
                    StackSources.reap(transaction, index, stack);
                }
                reap(transaction, now, index, stack);
                if (index.hasServices(stack)) {
                    StackSources.reap(transaction, index, stack);
                }
            }
        }
        if (!fullNodes.isEmpty() && !reliefAt.isAfter(now)) {
            reliefAt = now.plus(RELIEF_PERIOD);
            fullNodes.forEach(node -> new CopySpace(transaction.state(), node).relieve(transaction));
        }
    }

    private void reap(Transaction transaction, Instant now, StackIndex index, String stack) {
        ClusterState state = transaction.state();
        StackHistory history = index.history(state, stack);
        if (history.entries().isEmpty()) {
            return;
        }
        expire(transaction, now, newest(history, KeptCopies::exists), COPIES_MAX);
        expire(
                transaction,
                now,
                newest(history, update -> !KeptCopies.failedData(state, update).isEmpty()),
                FAILED_COPIES_MAX);
        boolean removed = !StackUpdates.isActive(state, stack) && !index.hasServices(stack);
        if (removed && history.entries().stream().allMatch(StackUpdates::isDirect)) {
            // As in Docker, short-lived stacks of other clients leave nothing behind.
            history.entries().forEach(update -> transaction.remove(Kind.STACK_UPDATE, update.getId()));
            return;
        }
        if (removed) {
            discardUnusable(transaction, index, stack);
        }
        StackUpdate latest = history.latest();
        if (DirectChanges.mayLag(latest)
                && (removed
                        || isDue(now, ProtoTimes.instant(latest.getFinishedAt()).plus(DirectChanges.WRITE_PERIOD)))) {
            DirectChanges.complete(transaction, state, latest);
        }
        trim(transaction, now, index.history(transaction.state(), stack), removed);
    }

    /**
     * The copy of a volume is deleted with it. That of a host path would stay, although no listing shows it any more.
     */
    private static void discardUnusable(Transaction transaction, StackIndex index, String stack) {
        ClusterState state = transaction.state();
        for (StackUpdate update : newest(index.history(state, stack), KeptCopies::exists)) {
            if (!KeptCopies.isRestorable(state, update)
                    && KeptCopies.works(update, Copy.COMPLETE)
                            .flatMap(work -> work.getVolumesList().stream())
                            .anyMatch(claim -> !claim.getHostPath().isEmpty())) {
                KeptCopies.discard(transaction, update, CopyEndCode.DELETED.stored("with its stack"));
            }
        }
    }

    private void expire(Transaction transaction, Instant now, List<StackUpdate> updates, int limit) {
        for (int i = 0; i < updates.size(); i++) {
            StackUpdate update = updates.get(i);
            if (!KeptCopies.isInUse(transaction.state(), update)) {
                if (i >= limit) {
                    KeptCopies.discard(
                            transaction, update, CopyEndCode.EVICTED.stored("to " + limit + " newer copies"));
                } else if (isDue(now, KeptCopies.expiry(update))) {
                    KeptCopies.discard(transaction, update, CopyEndCode.EXPIRED.stored(""));
                }
            }
        }
    }

    private void trim(Transaction transaction, Instant now, StackHistory history, boolean removed) {
        ClusterState state = transaction.state();
        // The records whose specs stay, the most valuable first.
        Set<StackUpdate> holders = new LinkedHashSet<>(newest(history, KeptCopies::exists));
        Set<Long> listed = new TreeSet<>();
        holders.forEach(update -> listed.add(history.replacedBy(update)));
        for (Predicate<StackUpdate> group : GROUPS) {
            newest(history, group).stream()
                    .limit(ENTRIES_MAX)
                    .filter(update -> !removed
                            || !isDue(
                                    now,
                                    ProtoTimes.instant(update.getFinishedAt()).plus(REMOVED_STACK_RETENTION)))
                    .forEach(update -> listed.add(update.getNumber()));
        }
        long deployed = history.beforeEdits(history.current());
        if (!removed) {
            listed.add(history.current());
            history.entry(deployed).ifPresent(holders::add);
            newest(history, update -> listed.contains(update.getNumber())).stream()
                    .sorted(Comparator.comparing(StackUpdates::isDirect))
                    .forEach(update -> history.specsOf(update.getNumber()).ifPresent(holders::add));
            holders.addAll(newest(
                    history,
                    update -> listed.contains(update.getNumber())
                            && (history.replacedBy(update) == 0 || listed.contains(history.replacedBy(update)))));
        }
        long bytes = 0;
        Set<Long> withSpecs = new TreeSet<>();
        for (StackUpdate holder : holders) {
            bytes += holder.getSerializedSize();
            if (bytes <= SPECS_BYTES_MAX || holder.getNumber() == history.current() || holder.getNumber() == deployed) {
                withSpecs.add(holder.getNumber());
            }
        }
        for (StackUpdate update :
                newest(history, each -> !withSpecs.contains(each.getNumber()) && !KeptCopies.isInUse(state, each))) {
            if (KeptCopies.exists(update)) {
                KeptCopies.discard(
                        transaction,
                        update.toBuilder().clearPrevious().build(),
                        CopyEndCode.EVICTED.stored("to newer specs"));
            } else if (!listed.contains(update.getNumber()) && !awaitsDeletion(state, update)) {
                transaction.remove(Kind.STACK_UPDATE, update.getId());
            } else if (update.getPreviousCount() > 0) {
                transaction.put(
                        Kind.STACK_UPDATE, update.toBuilder().clearPrevious().build());
            }
        }
    }

    private static boolean awaitsDeletion(ClusterState state, StackUpdate update) {
        return !KeptCopies.failedData(state, update).isEmpty()
                || KeptCopies.works(update, Copy.DISCARDING)
                        .anyMatch(work -> state.nodes().get(work.getNodeId()) != null);
    }

    /** Returns the matching deployments that have finished, newest first. */
    private static List<StackUpdate> newest(StackHistory history, Predicate<StackUpdate> matches) {
        return history.entries().reversed().stream()
                .filter(update -> update.hasFinishedAt() && matches.test(update))
                .toList();
    }

    /** Returns whether a time has come, and otherwise wakes up for it. */
    private boolean isDue(Instant now, Instant time) {
        if (time.isAfter(now) && (expiryAt == null || time.isBefore(expiryAt))) {
            expiryAt = time;
        }
        return !time.isAfter(now);
    }

    @Override
    public @Nullable Instant nextWake() {
        return fullNodes.isEmpty() || (expiryAt != null && expiryAt.isBefore(reliefAt)) ? expiryAt : reliefAt;
    }
}
