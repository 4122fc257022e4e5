package io.skep.control.service.orchestrator;

import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.Version;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Orchestrates replicated services: keeps one slot per replica. */
public final class ReplicatedOrchestrator extends Orchestrator {
    /**
     * An occupied slot.
     *
     * @param tasks the tasks that occupy it
     * @param plain whether its only task ever is up to date, so that the updater can skip it
     */
    private record Slot(SlotKey key, List<Task> tasks, boolean plain) {
        boolean isRunning() {
            return tasks.stream().anyMatch(task -> task.getStatus().getState() == TaskState.RUNNING);
        }
    }

    private record Ranked(Slot slot, int rank) {}

    /**
     * The remaining work of scaling a service, which can span several transactions. If an event invalidates it in the
     * meantime, the service is reconciled again afterwards.
     */
    private static final class ScaleOperation {
        final Version version;
        final long replicas;
        final Set<SlotKey> surplus = new LinkedHashSet<>();
        /** The slots from before a stop. They are filled first, because volumes may be named after them. */
        final ArrayDeque<SlotKey> stopped = new ArrayDeque<>();

        long missing;
        long lastTried;
        boolean invalidated;

        ScaleOperation(Service service) {
            this.version = service.getSpecVersion();
            this.replicas = replicas(service);
        }

        boolean isFor(Service service) {
            return replicas == replicas(service) && version.equals(service.getSpecVersion());
        }

        private static long replicas(Service service) {
            return service.getSpec().getReplicated().getReplicas();
        }
    }

    private final Updater updater;
    private final long slotsMax;
    private final Map<String, ScaleOperation> unfinished = new HashMap<>();

    public ReplicatedOrchestrator(
            ClusterState state, Slots slots, RestartSupervisor restarts, Updater updater, long slotsMax) {
        super(state, slots, restarts);
        this.slotsMax = slotsMax;
        this.updater = updater;
        resume(state);
    }

    @Override
    protected boolean handles(Service service) {
        return service.getSpec().hasReplicated();
    }

    @Override
    protected void observeService(Event<Service> event) {
        super.observeService(event);
        if (event.after() == null || event.object().getStopped()) {
            unfinished.remove(event.id());
        } else {
            invalidateScaling(event.id());
        }
    }

    @Override
    protected void reconcileSlotLater(Service service, Task task) {
        super.reconcileSlotLater(service, task);
        invalidateScaling(service.getId());
    }

    @Override
    protected void observeNode(Event<Node> event, ClusterState state) {
        super.observeNode(event, state);
        if (Nodes.affectsPlacement(event)) {
            for (Task task : state.tasksOfNode(event.id())) {
                Service service = state.services().get(task.getServiceId());
                if (service != null && handles(service)) {
                    recheckPlacement(service, task);
                }
            }
        }
    }

    private void invalidateScaling(String serviceId) {
        ScaleOperation resize = unfinished.get(serviceId);
        if (resize != null) {
            resize.invalidated = true;
        }
    }

    @Override
    protected boolean reconcile(Transaction transaction, Instant now, Service service) {
        ScaleOperation begun = unfinished.remove(service.getId());
        boolean goesOn = begun != null && begun.isFor(service);
        ScaleOperation resize = begun != null && goesOn ? begun : planScaling(transaction.state(), now, service);
        boolean complete = addSlots(transaction, now, service, resize) && removeSlots(transaction, resize);
        if (!complete) {
            unfinished.put(service.getId(), resize);
        }
        return complete && (!resize.invalidated || reconcile(transaction, now, service));
    }

    private ScaleOperation planScaling(ClusterState state, Instant now, Service service) {
        List<Slot> filled = new ArrayList<>();
        ScaleOperation resize = new ScaleOperation(service);
        slots.forEach(state, service.getId(), (key, tasks) -> {
            List<Task> current = restarts.current(state, service, tasks);
            if (current.isEmpty()) {
                resize.surplus.add(key);
                if (tasks.stream()
                        .anyMatch(task -> task.getDesiredState() != TaskState.REMOVE
                                && RestartSupervisor.predatesStart(service, task))) {
                    resize.stopped.add(key);
                }
            } else {
                boolean plain = tasks.size() == 1
                        && service.hasSpecVersion()
                        && current.getFirst().hasSpecVersion()
                        && current.getFirst().getSpecVersion().equals(service.getSpecVersion())
                        && !Updater.mayBelongToUpdate(service, current.getFirst())
                        && !TaskFreshness.isDirty(state, service, current.getFirst());
                filled.add(new Slot(key, current, plain));
            }
        });
        List<Slot> kept = filled;
        if (filled.size() > resize.replicas) {
            List<Slot> byValue = sortForScaleDown(filled);
            kept = byValue.subList(0, (int) resize.replicas);
            for (Slot slot : byValue.subList((int) resize.replicas, byValue.size())) {
                resize.surplus.add(slot.key());
            }
        }
        resize.missing = resize.replicas > slotsMax ? 0 : resize.replicas - kept.size();
        List<SlotKey> toUpdate =
                kept.stream().filter(slot -> !slot.plain()).map(Slot::key).toList();
        updater.update(state, now, service, toUpdate);
        return resize;
    }

    private boolean addSlots(Transaction transaction, Instant now, Service service, ScaleOperation resize) {
        while (resize.missing > 0) {
            SlotKey key = resize.stopped.isEmpty()
                    ? new SlotKey(service.getId(), resize.lastTried + 1, "")
                    : resize.stopped.getFirst();
            List<Task> tasks = slots.tasks(transaction.state(), key);
            if (restarts.current(transaction.state(), service, tasks).isEmpty()) {
                if (!fillSlot(transaction, now, service, key, TaskState.RUNNING)) {
                    return false;
                }
                resize.surplus.remove(key);
                resize.missing--;
            }
            if (resize.stopped.poll() == null) {
                resize.lastTried++;
            }
        }
        return true;
    }

    private boolean removeSlots(Transaction transaction, ScaleOperation resize) {
        Iterator<SlotKey> keys = resize.surplus.iterator();
        while (keys.hasNext()) {
            if (transaction.isFull()) {
                return false;
            }
            for (Task task : slots.tasks(transaction.state(), keys.next())) {
                TaskStates.raiseDesiredState(transaction, task, TaskState.REMOVE);
            }
            keys.remove();
        }
        return true;
    }

    /** Sorts the slots to remove to the end: those on the most crowded nodes, then those with higher numbers. */
    private static List<Slot> sortForScaleDown(List<Slot> slots) {
        List<Slot> runningFirst = new ArrayList<>(slots);
        runningFirst.sort(Comparator.comparing((Slot slot) -> !slot.isRunning())
                .thenComparingLong(slot -> slot.key().slot()));
        Map<String, Integer> onNode = new HashMap<>();
        List<Ranked> ranked = new ArrayList<>();
        for (Slot slot : runningFirst) {
            String nodeId = slot.tasks().getFirst().getNodeId();
            boolean settled = slot.tasks().size() == 1 && !nodeId.isEmpty();
            ranked.add(new Ranked(slot, settled ? onNode.merge(nodeId, 1, Integer::sum) : Integer.MAX_VALUE));
        }
        ranked.sort(Comparator.comparingInt(Ranked::rank));
        return new ArrayList<>(ranked.stream().map(Ranked::slot).toList());
    }
}
