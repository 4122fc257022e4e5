package io.skep.control.deployment.update;

import io.skep.control.cluster.NodeLiveness;
import io.skep.control.model.IdSource;
import io.skep.control.model.Loop;
import io.skep.control.model.StackUpdates;
import io.skep.control.service.orchestrator.Slots;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Transaction;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.VolumeSurvey;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Gives each deployment an {@link UpdateStep} when its stack changes and twice a second, and expires finished ones. All
 * progress is in the records, so a new leader continues.
 */
public final class StackUpdateSupervisor implements Loop {
    private static final Duration RECHECK = Duration.ofMillis(500);

    private final UpdateStep.Leader leader;
    private final StackObjects objects;
    private final HistoryReaper reaper;
    private final LateVerdicts lateVerdicts;
    /** The last records of the deployments that have just finished. */
    private final List<StackUpdate> toSettle = new ArrayList<>();

    private final Set<String> activeStacks = new TreeSet<>();
    private final SequencedSet<String> toAdvance = new LinkedHashSet<>();
    private Instant recheckAt;

    /** @param surveys passes an update's volume survey to the loops that pin volumes and locate binds */
    public StackUpdateSupervisor(
            ClusterState state,
            Instant now,
            IdSource ids,
            Slots slots,
            NodeLiveness liveness,
            UnlockedCommands commands,
            Consumer<VolumeSurvey> surveys) {
        this.leader = new UpdateStep.Leader(
                now, new StackSpecs(ids, commands), new StackTasks(slots), liveness, surveys, new HeldTime());
        this.objects = new StackObjects(commands);
        this.reaper = new HistoryReaper(state);
        this.lateVerdicts = new LateVerdicts(state, leader);
        this.recheckAt = now;
        state.stackUpdates().values().forEach(update -> track(state, update));
    }

    private void track(ClusterState state, StackUpdate update) {
        if (StackUpdates.isActive(state, update.getStack())) {
            activeStacks.add(update.getStack());
            toAdvance.add(update.getStack());
        } else {
            activeStacks.remove(update.getStack());
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        reaper.observe(event, state);
        lateVerdicts.observe(event, state);
        if (event.object() instanceof StackUpdate update) {
            track(state, update);
            if (update.hasFinishedAt()) {
                leader.heldTime().forget(update);
            }
            if (update.hasFinishedAt()
                    && update.getRequest().hasObjects()
                    && event.before() instanceof StackUpdate last
                    && !last.hasFinishedAt()) {
                toSettle.add(last);
            }
        } else if (!activeStacks.isEmpty() && event.object() instanceof Task task) {
            toAdvance.add(StackUpdates.stackOf(task.getServiceAnnotations()));
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        for (StackUpdate last : toSettle) {
            StackUpdate finished = transaction.state().stackUpdates().get(last.getId());
            if (finished != null) {
                objects.settle(transaction, now, last, finished);
            }
        }
        toSettle.clear();
        if (!activeStacks.isEmpty() && !recheckAt.isAfter(now)) {
            toAdvance.addAll(activeStacks);
            recheckAt = now.plus(RECHECK);
        }
        while (!toAdvance.isEmpty() && !transaction.isFull()) {
            StackUpdate update = StackUpdates.active(transaction.state(), toAdvance.removeFirst());
            if (update != null) {
                new UpdateStep(leader, transaction, now, update).run();
            }
        }
        lateVerdicts.act(transaction, now);
        reaper.act(transaction, now);
    }

    @Override
    public @Nullable Instant nextWake() {
        return activeStacks.isEmpty()
                ? Stream.concat(Stream.ofNullable(reaper.nextWake()), Stream.ofNullable(lateVerdicts.nextWake()))
                        .min(Comparator.naturalOrder())
                        .orElse(null)
                : recheckAt;
    }
}
