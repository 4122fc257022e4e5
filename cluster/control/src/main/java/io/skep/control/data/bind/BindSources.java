package io.skep.control.data.bind;

import io.skep.apitypes.finding.TaskEnd;
import io.skep.apitypes.finding.TaskEndReason;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.BindSource;
import io.skep.wire.BindSource.Presence;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Reads and changes what the node objects record about the sources of bind mounts. */
public final class BindSources {

    private BindSources() {}

    static Map<String, String> labels(ClusterState state, Task task) {
        Service service = state.services().get(TaskStates.specServiceId(task));
        return service == null ? Map.of() : service.getSpec().getAnnotations().getLabelsMap();
    }

    /** Returns whether bind sources decide where a task runs. */
    public static boolean applyTo(ClusterState state, Task task) {
        return MountLabels.locatesBinds(labels(state, task));
    }

    /** Returns the sources that a task needs on its node, or none if its service does not locate them. */
    static List<String> of(ClusterState state, Task task) {
        return task.getSpec().getContainer().getMountsCount() > 0 && applyTo(state, task)
                ? of(task.getSpec())
                : List.of();
    }

    static List<String> of(TaskSpec spec) {
        return spec.getContainer().getMountsList().stream()
                .filter(BindSources::mustExist)
                .map(mount -> normalized(mount.getSource()))
                .distinct()
                .toList();
    }

    private static String normalized(String path) {
        return MountLabels.isWindowsPath(path)
                ? path.substring(0, 2)
                        + MountLabels.normalized(path.substring(2).replace('\\', '/'))
                                .replace('/', '\\')
                : MountLabels.normalized(path);
    }

    private static boolean mustExist(Mount mount) {
        return mount.getType() == Mount.Type.BIND
                && (mount.getSource().startsWith("/") || MountLabels.isWindowsPath(mount.getSource()))
                && !mount.getSource().contains("{{")
                && !mount.getBindOptions().getCreatemountpoint();
    }

    /** Returns the paths of a label that lists them. */
    public static List<String> listed(Map<String, String> labels, String label) {
        return MountLabels.entries(labels, label).stream()
                .map(BindSources::normalized)
                .toList();
    }

    /** Returns all paths whose presence affects the placement of a service. */
    public static Set<String> relevantTo(ServiceSpec spec) {
        Map<String, String> labels = spec.getAnnotations().getLabelsMap();
        Set<String> paths = new TreeSet<>();
        if (MountLabels.locatesBinds(labels)) {
            paths.addAll(of(spec.getTask()));
            paths.addAll(listed(labels, SkepLabel.BINDS_NEAR.key()));
        }
        return paths;
    }

    /**
     * Returns whether an event changes what is known about sources, or which of them a service locates, creates or may
     * lose.
     */
    public static boolean changedBy(Event<?> event) {
        if (event.before() instanceof Node before && event.after() instanceof Node after) {
            return !before.getBindSourcesList().equals(after.getBindSourcesList());
        }
        return event.before() instanceof Service before
                && (MountLabels.locatesBinds(before.getSpec().getAnnotations().getLabelsMap())
                        || before.getSpec().getTask().getContainer().getMountsCount() > 0)
                && event.after() instanceof Service after
                && !before.getSpec().getAnnotations().equals(after.getSpec().getAnnotations());
    }

    /** Returns what is known about a path on a node. */
    static BindSource on(@Nullable Node node, String path) {
        if (node != null) {
            for (BindSource source : node.getBindSourcesList()) {
                if (source.getPath().equals(path)) {
                    return source;
                }
            }
        }
        return BindSource.getDefaultInstance();
    }

    static void change(Transaction transaction, String nodeId, String path, Consumer<BindSource.Builder> change) {
        Node node = transaction.state().nodes().get(nodeId);
        if (node == null) {
            return;
        }
        BindSource before = on(node, path);
        BindSource.Builder after = before.toBuilder().setPath(path);
        change.accept(after);
        if (!after.build().equals(before)) {
            List<BindSource> all = new ArrayList<>(node.getBindSourcesList());
            all.remove(before);
            all.add(after.build());
            all.sort(Comparator.comparing(BindSource::getPath));
            put(transaction, node, all);
        }
    }

    /** Forgets that a node has a path, so that another node may create it. */
    public static void forget(Transaction transaction, String nodeId, String path) {
        Node node = transaction.state().nodes().get(nodeId);
        if (node != null && !on(node, path).getPath().isEmpty()) {
            put(
                    transaction,
                    node,
                    node.getBindSourcesList().stream()
                            .filter(source -> !source.getPath().equals(path))
                            .toList());
        }
    }

    public static boolean isMissing(@Nullable Node node, String path) {
        return on(node, path).getPresence() == Presence.MISSING;
    }

    /** Records that a path exists on a node, if it was missing there. */
    public static void found(Transaction transaction, String nodeId, String path) {
        if (isMissing(transaction.state().nodes().get(nodeId), path)) {
            change(
                    transaction,
                    nodeId,
                    path,
                    source -> source.setPresence(Presence.PRESENT).setSeen(true));
        }
    }

    /** Records that the data at a path has gone to another node. */
    public static void transfer(Transaction transaction, String path, String fromId, String toId) {
        if (on(transaction.state().nodes().get(fromId), path).getCreated()) {
            change(
                    transaction,
                    toId,
                    path,
                    source -> source.setPresence(Presence.PRESENT).setSeen(true).setCreated(true));
        }
        found(transaction, toId, path);
        forget(transaction, fromId, path);
    }

    static void put(Transaction transaction, Node node, List<BindSource> sources) {
        transaction.put(
                Kind.NODE,
                node.toBuilder().clearBindSources().addAllBindSources(sources).build());
    }

    /** Returns the located source whose absence a task's status reports, or null. */
    static @Nullable String missingIn(ClusterState state, Task task, TaskStatus status) {
        String path = reportedMissing(status);
        return path != null && of(state, task).contains(path) ? path : null;
    }

    /** Returns the source whose absence a task's status reports, or null. */
    public static @Nullable String reportedMissing(TaskStatus status) {
        TaskEnd end = TaskWaits.end(status);
        return end.reason() == TaskEndReason.BIND_SOURCE_MISSING ? normalized(end.subject()) : null;
    }

    /**
     * Returns the status to store for a node's report. A task that only found a source missing has not failed: it must
     * neither use a restart attempt nor fail an update. {@link BindLocator} replaces it, unless it is a one-off task,
     * whose client gets the error.
     */
    public static TaskStatus withoutFailure(ClusterState state, Task task, TaskStatus reported) {
        return reported.getState() == TaskState.REJECTED
                        && !task.hasOneOff()
                        && missingIn(state, task, reported) != null
                ? reported.toBuilder().setState(TaskState.SHUTDOWN).build()
                : reported;
    }

    /**
     * Returns the task to send to its node, with {@code CreateMountpoint} set for the sources that the node must
     * create.
     */
    public static Task withCreation(ClusterState state, Task task) {
        if (of(state, task).isEmpty()) {
            return task;
        }
        Node node = state.nodes().get(task.getNodeId());
        Task.Builder creating = task.toBuilder();
        for (Mount.Builder mount :
                creating.getSpecBuilder().getContainerBuilder().getMountsBuilderList()) {
            if (mustExist(mount.build())
                    && on(node, normalized(mount.getSource())).getPresence() == Presence.CREATING) {
                mount.getBindOptionsBuilder().setCreatemountpoint(true);
            }
        }
        return creating.build();
    }
}
