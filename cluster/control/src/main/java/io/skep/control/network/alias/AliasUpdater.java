package io.skep.control.network.alias;

import io.skep.control.model.Loop;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.time.Instant;
import java.util.Collection;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Applies a change of {@link ServiceAliases} to the tasks that are already allocated.
 *
 * <p>Tasks on Docker Engines keep their aliases: these nodes would ignore the change, and a Docker Engine interrupts a
 * task's start when the task changes. The current nodes of a network resolve the {@link MissingAliases} of such tasks
 * themselves, and receive them with their own attachments.
 */
public final class AliasUpdater implements Loop {
    private final Set<String> dirtyTasks = new LinkedHashSet<>();
    private final Set<String> dirtyNodes = new LinkedHashSet<>();
    private final MissingAliases missing = new MissingAliases();

    public AliasUpdater(ClusterState state) {
        mark(state.tasks().values());
        markNodes(state);
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Service> service = event.as(Kind.SERVICE);
        if (service != null && !label(service.before()).equals(label(service.after()))) {
            mark(state.tasksOfService(service.id()));
        }
        if (event.as(Kind.TASK) != null && missing.hasTask(event.id())) {
            dirtyTasks.add(event.id());
        }
        Event<Node> node = event.as(Kind.NODE);
        if (node != null) {
            dirtyNodes.add(node.id());
            if (!NodeCapabilities.isSkep(node.before()) && NodeCapabilities.isSkep(node.after())) {
                mark(state.tasksOfNode(node.id()));
            }
        }
    }

    private static String label(@Nullable Service service) {
        return service == null ? "" : ServiceAliases.label(service.getSpec());
    }

    private void mark(Collection<Task> tasks) {
        for (Task task : tasks) {
            if (task.getNetworksCount() > 0 && !TaskStates.isTerminal(task)) {
                dirtyTasks.add(task.getId());
            }
        }
    }

    private void markNodes(ClusterState state) {
        state.nodes().values().forEach(node -> dirtyNodes.add(node.getId()));
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        boolean missingChanged = false;
        for (Iterator<String> ids = dirtyTasks.iterator(); ids.hasNext() && !transaction.isFull(); ids.remove()) {
            missingChanged |= updateTask(transaction, ids.next());
        }
        if (missingChanged) {
            markNodes(transaction.state());
        }
        for (Iterator<String> ids = dirtyNodes.iterator(); ids.hasNext() && !transaction.isFull(); ids.remove()) {
            updateNode(transaction, ids.next());
        }
    }

    /** Returns whether the missing aliases of a network have changed. */
    private boolean updateTask(Transaction transaction, String id) {
        ClusterState state = transaction.state();
        Task task = state.tasks().get(id);
        if (task == null || TaskStates.isTerminal(task)) {
            return missing.remove(id);
        }
        Task wanted = ServiceAliases.applyTo(task, state.services().get(task.getServiceId()));
        if (!task.getNodeId().isEmpty()
                && !NodeCapabilities.isSkep(state.nodes().get(task.getNodeId()))) {
            return missing.put(task, wanted);
        }
        if (!wanted.equals(task)) {
            transaction.put(Kind.TASK, wanted);
        }
        return missing.remove(id);
    }

    private void updateNode(Transaction transaction, String id) {
        Node node = transaction.state().nodes().get(id);
        if (node == null || !NodeCapabilities.isSkep(node)) {
            return;
        }
        List<NetworkAttachment> attachments =
                node.getAttachmentsList().stream().map(missing::applyTo).toList();
        if (!attachments.equals(node.getAttachmentsList())) {
            transaction.put(
                    Kind.NODE,
                    node.toBuilder()
                            .clearAttachments()
                            .addAllAttachments(attachments)
                            .build());
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
