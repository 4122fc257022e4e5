package io.skep.control.command;

import io.skep.control.model.Lookups;
import io.skep.control.model.Loop;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.ChangeServiceState.Action;
import io.skep.wire.PendingStop;
import io.skep.wire.Service;
import java.time.Instant;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Stops each service with a {@link PendingStop} when its turn comes, whether or not the client is still there. */
public final class OrderedStops implements Loop {
    private final Set<String> pending = new TreeSet<>();

    public OrderedStops(ClusterState state) {
        state.services().values().stream()
                .filter(Service::hasPendingStop)
                .forEach(service -> pending.add(service.getId()));
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.after() instanceof Service service && service.hasPendingStop()) {
            pending.add(service.getId());
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        for (Iterator<String> ids = pending.iterator(); ids.hasNext(); ) {
            Service service = transaction.state().services().get(ids.next());
            if (service == null || !service.hasPendingStop()) {
                ids.remove();
            } else if (StackUpdates.activeSafe(transaction.state(), service) == null) {
                advance(transaction, now, service);
            }
        }
    }

    private static void advance(Transaction transaction, Instant now, Service service) {
        ClusterState state = transaction.state();
        PendingStop stop = service.getPendingStop();
        List<Service> dependents = services(state, stop.getAfterIdsList());
        List<Service> routed = services(state, stop.getRoutedIdsList());
        if (Stream.concat(dependents.stream(), routed.stream())
                .anyMatch(other -> !other.getStopped() && !other.hasPendingStop())) {
            // Someone has started it again.
            transaction.put(Kind.SERVICE, service.toBuilder().clearPendingStop().build());
        } else if (dependents.stream().allMatch(other -> hasStopped(state, other))) {
            takeTurn(transaction, now, service, routed);
        }
    }

    private static void takeTurn(Transaction transaction, Instant now, Service service, List<Service> routed) {
        PendingStop stop = service.getPendingStop();
        if (routed.isEmpty()) {
            change(transaction, now, service, stop.getDown() ? Action.DOWN : Action.STOP);
        } else if (!service.getStopped() || stop.getAfterIdsCount() > 0) {
            change(transaction, now, service, Action.STOP);
            Service stopped = Lookups.require(transaction.state(), Kind.SERVICE, service.getId());
            transaction.put(
                    Kind.SERVICE,
                    stopped.toBuilder()
                            .setPendingStop(stop.toBuilder().clearAfterIds())
                            .build());
        } else if (routed.stream().allMatch(Service::getStopped)) {
            routed.stream()
                    .filter(Service::hasPendingStop)
                    .forEach(other -> change(transaction, now, other, Action.DOWN));
        }
    }

    /** A service that was stopped before passes the turn on only when its own dependents have stopped. */
    private static boolean hasStopped(ClusterState state, Service service) {
        return service.getStopped()
                && (!service.hasPendingStop() || service.getPendingStop().getAfterIdsCount() == 0)
                && state.tasksOfService(service.getId()).stream().allMatch(task -> TaskStates.isStopped(state, task));
    }

    private static void change(Transaction transaction, Instant now, Service service, Action action) {
        ChangeServiceState.Builder change =
                ChangeServiceState.newBuilder().setServiceId(service.getId()).setAction(action);
        if (service.getPendingStop().hasGracePeriod()) {
            change.setGracePeriod(service.getPendingStop().getGracePeriod());
        }
        var _ = ServiceStateCommands.change(transaction, now, change.build());
    }

    private static List<Service> services(ClusterState state, List<String> ids) {
        return ids.stream()
                .flatMap(id -> Stream.ofNullable(state.services().get(id)))
                .toList();
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
