package io.skep.control.data.bind;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.data.volume.DataMount;
import io.skep.control.data.volume.NodeSelection;
import io.skep.control.data.volume.VolumeObstacle;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.model.Constraints;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.BindSource;
import io.skep.wire.BindSource.Presence;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Selects the nodes for a task by the sources of its bind mounts, and explains why it stays pending.
 *
 * <p>A node counts as having a source until it is known to lack it. A source is created only when every candidate is
 * known to lack one, and no other node has ever had this one. The tasks of a global service have one candidate each, so
 * the other nodes do not count for them.
 */
public final class BindPlacement {
    private static final String SUBJECT = "bind source ";

    private final ClusterState state;
    private final Task task;
    private final VolumePlacement volumes;
    private final boolean preassigned;
    private final List<String> paths;
    private final List<String> near;
    private final List<String> creatable;
    private final Map<String, List<Node>> holders = new HashMap<>();

    public BindPlacement(ClusterState state, Task task, VolumePlacement volumes) {
        Map<String, String> labels = BindSources.applyTo(state, task) ? BindSources.labels(state, task) : Map.of();
        this.state = state;
        this.task = task;
        this.volumes = volumes;
        this.preassigned = task.getSlot() == 0 && !task.getNodeId().isEmpty();
        this.paths = BindSources.of(state, task);
        this.near = BindSources.listed(labels, SkepLabel.BINDS_NEAR.key());
        this.creatable = BindSources.listed(labels, SkepLabel.BINDS_CREATE.key());
    }

    /** Selects among the nodes that could run the task apart from its bind mounts. */
    public NodeSelection select(List<String> candidateIds) {
        List<Node> candidates = candidateIds.stream()
                .<Node>mapMulti((id, found) -> {
                    Node node = state.nodes().get(id);
                    if (node != null) {
                        found.accept(node);
                    }
                })
                .toList();
        List<Node> chosen = candidates.stream()
                .filter(node -> tie(node) == null && missing(node).isEmpty())
                .toList();
        if (chosen.isEmpty()) {
            chosen = nearEarlierData(
                    candidates.stream().filter(node -> obstacle(node) == null).toList());
        }
        if (chosen.isEmpty() && task.hasOneOff()) {
            // Its client does not wait for the next retry, so a node checks again now.
            chosen = candidates.stream().filter(node -> tie(node) == null).toList();
        }
        if (chosen.isEmpty()) {
            // The same reason at every attempt, so that the status is not rewritten.
            return NodeSelection.none(candidates.stream()
                    .min(Comparator.comparingInt((Node node) -> missing(node).size())
                            .thenComparing(Node::getId))
                    .map(this::obstacle)
                    .orElse(null));
        }
        long most = chosen.stream().mapToLong(this::nearCount).max().orElseThrow();
        return new NodeSelection(
                chosen.stream()
                        .filter(node -> nearCount(node) == most)
                        .map(Node::getId)
                        .collect(Collectors.toSet())::contains,
                null);
    }

    /** A source that replaces other data is created on that data's node, where one command can fill it. */
    private List<Node> nearEarlierData(List<Node> nodes) {
        if (nodes.size() < 2 || !DataMount.mayHaveAny(task)) {
            return nodes;
        }
        Set<DataMount.Key> mounts = DataMount.of(state, task).stream()
                .filter(mount -> paths.contains(mount.source()))
                .map(DataMount::key)
                .collect(Collectors.toSet());
        Set<String> earlier = new HashSet<>();
        for (DataRecord data : state.dataRecords().values()) {
            for (DataUse use : data.getUsesList()) {
                if (use.getState() == DataUse.State.CURRENT
                        && mounts.contains(
                                DataMount.Key.of(use.toBuilder().clearSlot().build()))) {
                    VolumeRecord pinning = DataRecords.pinning(state, data.getSource(), use);
                    earlier.add(pinning == null ? use.getNodeId() : pinning.getNodeId());
                }
            }
        }
        List<Node> near =
                nodes.stream().filter(node -> earlier.contains(node.getId())).toList();
        return near.isEmpty() ? nodes : near;
    }

    /** Returns why a task that moves to a node would miss data which it has elsewhere, or null. */
    public @Nullable String rejection(Node node) {
        VolumeObstacle tie = tie(node);
        if (tie != null) {
            return tie.cause();
        }
        return missing(node).stream()
                .filter(path -> !holders(path).isEmpty() && !isPinned(path))
                .map(path -> SUBJECT + path + " does not exist there")
                .findFirst()
                .orElse(null);
    }

    /** Records that a node, which {@link #select} returned, creates the sources that it lacks. */
    public void claim(Transaction transaction, String nodeId) {
        Node node = transaction.state().nodes().get(nodeId);
        if (task.hasOneOff() && node != null && obstacle(node) != null) {
            return;
        }
        for (String path : missing(node)) {
            BindSources.change(
                    transaction,
                    nodeId,
                    path,
                    source -> source.setPresence(Presence.CREATING).setCreated(!preassigned));
        }
    }

    private List<String> missing(@Nullable Node node) {
        return paths.stream()
                .filter(path -> BindSources.on(node, path).getPresence() == Presence.MISSING
                        || (MountLabels.isWindowsPath(path) && !NodeCapabilities.isWindows(node)))
                .toList();
    }

    private long nearCount(Node node) {
        return near.stream().filter(path -> has(BindSources.on(node, path))).count();
    }

    private static boolean has(BindSource source) {
        return source.getPresence() == Presence.PRESENT || source.getPresence() == Presence.CREATING;
    }

    /** Returns the nodes that have or had a path, except those that fail the constraints and never ran the service. */
    private List<Node> holders(String path) {
        return holders.computeIfAbsent(
                path,
                _ -> state.nodes().values().stream()
                        .filter(node -> !preassigned || node.getId().equals(task.getNodeId()))
                        .filter(node -> has(BindSources.on(node, path))
                                || (BindSources.on(node, path).getSeen() && !isTemporary(path)))
                        .filter(node -> satisfiesConstraints(node) || hasRunOn(node))
                        .toList());
    }

    /** A reboot may delete these. */
    private static boolean isTemporary(String path) {
        return path.startsWith("/tmp/") || path.startsWith("/var/tmp/");
    }

    private boolean satisfiesConstraints(Node node) {
        return Constraints.match(Constraints.of(task.getSpec().getPlacement()), node);
    }

    private boolean hasRunOn(Node node) {
        return state.tasksOfService(TaskStates.specServiceId(task)).stream()
                .anyMatch(other -> other.getNodeId().equals(node.getId()));
    }

    /** Returns the obstacle of a source that was created on another node, or null. */
    private @Nullable VolumeObstacle tie(Node node) {
        for (String path : paths) {
            List<Node> creators = holders(path).stream()
                    .filter(holder -> BindSources.on(holder, path).getCreated()
                            && BindSources.on(holder, path).getPresence() != Presence.MISSING
                            && satisfiesConstraints(holder))
                    .toList();
            if (!creators.isEmpty() && !isPinned(path) && creators.stream().noneMatch(same(node))) {
                return new VolumeObstacle(
                        WaitingReason.BIND_SOURCE,
                        SUBJECT + path + " was created on node " + names(creators) + ", which cannot run this task now",
                        List.of(
                                new Hint("make that node available", ""),
                                new Hint(
                                        "copy the data to another node and constrain the service to it;"
                                                + " Skep moves it if the label " + SkepLabel.DATA_MOUNTS.key()
                                                + " lists the mount",
                                        "")));
            }
        }
        return null;
    }

    /** The owner of a backed-up bind has its data, also after a restore on another node. */
    private boolean isPinned(String path) {
        return volumes.volumes().stream()
                .anyMatch(volume -> volume.getHostPath().equals(path));
    }

    private static Predicate<Node> same(Node node) {
        return other -> other.getId().equals(node.getId());
    }

    /** Returns why the task cannot run on a node even if that creates the sources it lacks, or null. */
    private @Nullable VolumeObstacle obstacle(Node node) {
        VolumeObstacle tie = tie(node);
        if (tie != null) {
            return tie;
        }
        for (String path : missing(node)) {
            String reason = whyNotCreated(node, path);
            if (reason != null) {
                return new VolumeObstacle(
                        WaitingReason.BIND_SOURCE,
                        SUBJECT + path + " does not exist on any node that can run this task, and is not created,"
                                + " because " + reason,
                        List.of(new Hint("put it on such a node; the task then starts within a minute", "")));
            }
        }
        return null;
    }

    private @Nullable String whyNotCreated(Node node, String path) {
        if (MountLabels.isWindowsPath(path)) {
            return "it is a Windows path";
        } else if (MountLabels.isSystemPath(path)) {
            return "it is a system path";
        } else if (state.nodes().values().stream()
                .anyMatch(any -> BindSources.on(any, path).getShared())) {
            return "it is on a shared file system";
        }
        List<Node> having = holders(path).stream()
                .filter(holder -> has(BindSources.on(holder, path)))
                .toList();
        if (!having.isEmpty()) {
            return "node " + names(having) + " has it";
        } else if (!holders(path).isEmpty()) {
            return "node " + names(holders(path)) + " had it before; check that its disk is mounted";
        } else if (!creatable.contains(path)) {
            return "the service does not allow that";
        } else if (task.hasOneOff() && serviceMayFind(path)) {
            return "another node may have it";
        }
        return NodeCapabilities.isSkep(node) ? null : "only Skep nodes create one";
    }

    /** A one-off task has fewer candidates than its service, which an empty source would draw away from its data. */
    private boolean serviceMayFind(String path) {
        Service service = state.services().get(TaskStates.specServiceId(task));
        return service == null
                || state.nodes().values().stream()
                        .filter(node -> hasRunOn(node)
                                || Constraints.match(
                                        Constraints.of(
                                                service.getSpec().getTask().getPlacement()),
                                        node))
                        .map(node -> BindSources.on(node, path))
                        .anyMatch(source -> source.getPresence() != Presence.MISSING || source.getSeen());
    }

    private static String names(List<Node> nodes) {
        return nodes.stream().map(DisplayFormat::name).sorted().limit(3).collect(Collectors.joining(", "));
    }
}
