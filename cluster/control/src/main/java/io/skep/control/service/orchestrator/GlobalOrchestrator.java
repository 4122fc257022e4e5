package io.skep.control.service.orchestrator;

import io.skep.control.model.Constraint;
import io.skep.control.model.Constraints;
import io.skep.control.model.HostOptionSupport;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Orchestrates global services: runs one task on each eligible node.
 *
 * <p>A node change reconciles that node for every global service; a service change reconciles it for every node.
 */
public final class GlobalOrchestrator extends Orchestrator {
    private final Updater updater;
    private final Set<String> globalServices = new LinkedHashSet<>();
    private final Set<SlotKey> slotsToReconcile = new LinkedHashSet<>();

    public GlobalOrchestrator(ClusterState state, Slots slots, RestartSupervisor restarts, Updater updater) {
        super(state, slots, restarts);
        this.updater = updater;
        for (Service service : state.services().values()) {
            if (handles(service)) {
                globalServices.add(service.getId());
            }
        }
        resume(state);
    }

    @Override
    protected boolean handles(Service service) {
        return service.getSpec().hasGlobal();
    }

    @Override
    protected void observeService(Event<Service> event) {
        super.observeService(event);
        if (event.after() == null) {
            globalServices.remove(event.id());
        } else if (handles(event.object())) {
            globalServices.add(event.id());
        }
    }

    @Override
    protected void observeNode(Event<Node> event, ClusterState state) {
        if (Nodes.affectsPlacement(event)) {
            for (String serviceId : globalServices) {
                slotsToReconcile.add(new SlotKey(serviceId, 0, event.id()));
            }
        }
    }

    @Override
    protected void reconcileSlotLater(Service service, Task task) {
        slotsToReconcile.add(SlotKey.of(service, task));
    }

    /** Tasks of lost nodes are not restarted: their slot is gone. */
    @Override
    protected boolean mustRestart(ClusterState state, Task task) {
        return task.getDesiredStateValue() <= TaskState.RUNNING_VALUE && TaskStates.isTerminal(task);
    }

    @Override
    protected void restart(Transaction transaction, Instant now, Service service, Task task) {
        Node node = transaction.state().nodes().get(task.getNodeId());
        List<Constraint> constraints =
                Constraints.of(service.getSpec().getTask().getPlacement());
        if (TaskStates.evictsTasks(node)
                || node == null
                || node.getSpec().getAvailability() != Availability.ACTIVE
                || !Constraints.match(constraints, node)
                || !HostOptionSupport.fits(service.getSpec().getTask(), node)) {
            TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
        } else {
            super.restart(transaction, now, service, task);
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        super.act(transaction, now);
        Iterator<SlotKey> keys = slotsToReconcile.iterator();
        while (keys.hasNext() && !transaction.isFull()) {
            SlotKey key = keys.next();
            Service service = transaction.state().services().get(key.serviceId());
            if (service == null || service.getStopped() || reconcile(transaction, now, service, List.of(key))) {
                keys.remove();
            }
        }
    }

    @Override
    protected boolean reconcile(Transaction transaction, Instant now, Service service) {
        Set<SlotKey> keys = new LinkedHashSet<>(slots.of(service.getId()));
        for (Node node : transaction.state().nodes().values()) {
            keys.add(new SlotKey(service.getId(), 0, node.getId()));
        }
        return reconcile(transaction, now, service, keys);
    }

    private boolean reconcile(Transaction transaction, Instant now, Service service, Iterable<SlotKey> keys) {
        List<Constraint> constraints =
                Constraints.of(service.getSpec().getTask().getPlacement());
        List<SlotKey> toUpdate = new ArrayList<>();
        boolean complete = true;
        for (SlotKey key : keys) {
            if (transaction.isFull()) {
                return false;
            }
            Node node = transaction.state().nodes().get(key.nodeId());
            List<Task> tasks = slots.tasks(transaction.state(), key);
            if (node == null
                    || TaskStates.evictsTasks(node)
                    || !Constraints.match(constraints, node)
                    || !HostOptionSupport.fits(service.getSpec().getTask(), node)) {
                for (Task task : tasks) {
                    TaskStates.raiseDesiredState(
                            transaction, task, node == null ? TaskState.REMOVE : TaskState.SHUTDOWN);
                }
            } else if (node.getSpec().getAvailability() == Availability.ACTIVE) {
                if (!restarts.current(transaction.state(), service, tasks).isEmpty()) {
                    toUpdate.add(key);
                } else if (HostOptionSupport.fitsFirstTask(service.getSpec().getTask(), node)) {
                    complete &= fillSlot(transaction, now, service, key, TaskState.RUNNING);
                }
            } else {
                // A paused node gets no new task, but a rollback must still withdraw one that it has.
                updater.settleLater(key);
            }
        }
        updater.update(transaction.state(), now, service, toUpdate);
        return complete;
    }
}
