package io.skep.control.deployment.update;

import io.skep.control.model.Loop;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.service.dependency.DependencyStartup;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Judges the services that a deployment has changed but not judged, because they were stopped or it was superseded. If
 * one fails once it runs, the deployment becomes FAILED. Nothing is undone: its owner has moved on since.
 */
final class LateVerdicts implements Loop {
    private static final Duration RECHECK = Duration.ofSeconds(1);

    private final UpdateStep.Leader leader;
    private final Set<String> stacks = new TreeSet<>();
    private @Nullable Instant checkAt = Instant.EPOCH;

    LateVerdicts(ClusterState state, UpdateStep.Leader leader) {
        this.leader = leader;
        state.stackUpdates().values().forEach(this::track);
    }

    /** Lists the changed services of a finishing deployment that still need a verdict. */
    static void defer(ClusterState state, StackUpdate.Builder update, Predicate<Service> unjudged) {
        if (update.getPhase() == Phase.STARTING) {
            services(state, update.getAppliedList())
                    .filter(unjudged)
                    .map(DisplayFormat::serviceName)
                    .toList()
                    .forEach(update::addUnjudged);
        }
    }

    private static Stream<Service> services(ClusterState state, List<String> names) {
        return names.stream().map(state.services()::byName).filter(Objects::nonNull);
    }

    private void track(StackUpdate update) {
        if (update.getUnjudgedCount() > 0) {
            stacks.add(update.getStack());
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.after() instanceof StackUpdate update) {
            track(update);
            wakeFor(update.getStack());
        } else if (!stacks.isEmpty() && event.object() instanceof Service service) {
            wakeFor(StackUpdates.stackOf(service));
        }
    }

    private void wakeFor(String stack) {
        if (checkAt == null && stacks.contains(stack)) {
            checkAt = Instant.EPOCH;
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (checkAt == null || checkAt.isAfter(now)) {
            return;
        }
        checkAt = null;
        for (String stack : List.copyOf(stacks)) {
            StackHistory history = new StackHistory(transaction.state(), stack);
            List<StackUpdate> open = history.entries().stream()
                    .filter(update -> update.getUnjudgedCount() > 0)
                    .toList();
            if (open.isEmpty()) {
                stacks.remove(stack);
            } else if (!StackUpdates.isActive(transaction.state(), stack)) {
                open.forEach(update -> judge(transaction, now, history, update));
            }
        }
    }

    private void judge(Transaction transaction, Instant now, StackHistory history, StackUpdate update) {
        ClusterState state = transaction.state();
        List<Service> open = services(state, update.getUnjudgedList())
                .filter(service -> history.last(later -> later.getNumber() > update.getNumber()
                                && StackHistory.tookEffect(later)
                                && later.getAppliedList().contains(DisplayFormat.serviceName(service)))
                        .isEmpty())
                .toList();
        List<Service> all = StackUpdates.services(state, update.getStack());
        // A service may fail only because one that it needs is still stopped.
        List<Service> running = open.stream()
                .filter(service -> !service.getStopped()
                        && DependencyStartup.needed(state, service).stream().noneMatch(Service::getStopped))
                .toList();
        Instant since = Stream.concat(
                        Stream.of(history.latest().getFinishedAt()),
                        all.stream().map(Service::getStartedAt))
                .map(ProtoTimes::instant)
                .max(Comparator.naturalOrder())
                .orElseThrow();
        StackUpdate trial = update.toBuilder()
                .setPhase(Phase.STARTING)
                .setSince(ProtoTimes.timestamp(since))
                .clearProtectsData()
                .build();
        StackHealth health = new StackHealth(
                state, trial, now, leader.electedAt(), task -> leader.liveness().isStatusCurrent(state, task, now));
        StackHealth.Problem problem = health.problem(running);
        StackUpdate.Builder next = update.toBuilder().clearUnjudged();
        if (problem == null) {
            open.stream()
                    .filter(service -> !running.contains(service))
                    .map(DisplayFormat::serviceName)
                    .forEach(next::addUnjudged);
            if (next.getUnjudgedCount() < update.getUnjudgedCount()) {
                transaction.put(Kind.STACK_UPDATE, next.build());
            }
        } else if (all.stream().anyMatch(service -> wasStoppedSince(update, service))) {
            // Many files do not declare their dependencies. The start of that service causes the next check.
            return;
        } else if (problem.fatal() || leader.exceeds(trial, health.timeout(all), now)) {
            next.setFailedService(problem.service())
                    .setFailedTaskId(problem.taskId())
                    .setError("service " + problem.service() + " " + problem.text())
                    .setKeptReason("it had already ended when the service failed")
                    .getRequestBuilder()
                    .setDetached(true);
            UpdateRecords.announce(transaction, now, UpdateRecords.enter(transaction, now, next, Phase.FAILED));
        } else {
            checkAt = now.plus(RECHECK);
        }
    }

    private static boolean wasStoppedSince(StackUpdate update, Service service) {
        Service before = UpdateRecords.byName(update.getPreviousList()).get(DisplayFormat.serviceName(service));
        return service.getStopped() && (before == null ? !service.getDown() : !before.getStopped());
    }

    @Override
    public @Nullable Instant nextWake() {
        return checkAt;
    }
}
