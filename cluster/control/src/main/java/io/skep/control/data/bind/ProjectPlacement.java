package io.skep.control.data.bind;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.volume.NodeSelection;
import io.skep.control.data.volume.VolumeObstacle;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.CommandException;
import io.skep.control.model.Constraints;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Annotations;
import io.skep.wire.DataRecord;
import io.skep.wire.HostPathCopy;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a task that mounts paths of its project on the node that has them. That is the node in
 * {@link SkepLabel#PROJECT_NODE}, until a move, a restore or an adoption gives their records another owner, which a
 * constraint would prevent.
 */
public final class ProjectPlacement {
    private final ClusterState state;
    private final Task task;
    private final Annotations service;
    private final List<String> paths;

    public ProjectPlacement(ClusterState state, Task task) {
        this(state, task, labels(state, task));
    }

    private ProjectPlacement(ClusterState state, Task task, Annotations service) {
        this.state = state;
        this.task = task;
        this.service = service;
        // A cache must not keep a protected app from failing over.
        boolean mayLeaveCaches = ProtectedMounts.isProtected(state, StackUpdates.stackOf(service));
        this.paths = ProjectBinds.of(task.getSpec(), service).stream()
                .filter(mount -> !(mayLeaveCaches
                        && mount.getBindOptions().getCreatemountpoint()
                        && MountData.of(mount).isDisposable(service)))
                .map(mount -> MountLabels.normalized(mount.getSource()))
                .toList();
    }

    /** A change of labels replaces no task. */
    private static Annotations labels(ClusterState state, Task task) {
        Service service = state.services().get(TaskStates.specServiceId(task));
        return service == null || task.getOneOff().getOwnSpec()
                ? task.getServiceAnnotations()
                : service.getSpec().getAnnotations();
    }

    public static boolean applies(ClusterState state, Task task) {
        return labels(state, task).containsLabels(SkepLabel.PROJECT_NODE.key());
    }

    /** Rejects a spec that gains paths of its project, but whose tasks cannot run on their node. */
    static void check(ClusterState state, ServiceSpec spec) {
        Task task = Task.newBuilder()
                .setSpec(spec.getTask())
                .setServiceAnnotations(spec.getAnnotations())
                .setSlot(1)
                .build();
        ProjectPlacement placement = new ProjectPlacement(state, task, spec.getAnnotations());
        Node node = placement.paths.isEmpty() ? null : state.nodes().get(placement.nodeId());
        if (node == null) {
            return;
        }
        if (!Constraints.match(Constraints.of(spec.getTask().getPlacement()), node)) {
            throw new CommandException(
                    CommandException.Code.FAILED_PRECONDITION,
                    placement.location()
                            + ", which the service's constraints exclude; change them, or use a named volume");
        }
        for (VolumeRecord volume : VolumePlacement.of(state, task).volumes()) {
            if (!VolumeRecords.isShared(volume) && !List.of("", node.getId()).contains(volume.getNodeId())) {
                throw new CommandException(
                        CommandException.Code.FAILED_PRECONDITION,
                        placement.location() + ", but volume "
                                + volume.getName() + " is on node " + VolumeRecords.ownerName(state, volume)
                                + "; run first: skep volume move " + volume.getName() + " --to "
                                + ShellWords.quote(DisplayFormat.name(node)));
            }
        }
    }

    /** Selects the node of the task's paths, if it has any. */
    public NodeSelection require(List<String> candidateIds) {
        String nodeId = paths.isEmpty() ? "" : nodeId();
        // Without any candidate, the filters explain more.
        if (nodeId.isEmpty() || candidateIds.isEmpty()) {
            return NodeSelection.of(candidateIds);
        } else if (candidateIds.contains(nodeId)) {
            return NodeSelection.of(List.of(nodeId));
        }
        boolean removed = state.nodes().get(nodeId) == null;
        return NodeSelection.none(new VolumeObstacle(
                WaitingReason.DATA_NODE,
                location() + (removed ? ", which was removed from the swarm" : ", which cannot run this task"),
                removed
                        ? new Hint("put the project on a node, and deploy it there", "skep compose up -d")
                        : new Hint(
                                "make that node available, and check the task's resources, ports and other mounts",
                                "")));
    }

    /**
     * Prefers the project's node for a task that would otherwise draw volumes or other tasks away from it, or use
     * another node's directory of the same path.
     */
    public NodeSelection prefer(List<String> candidateIds) {
        boolean ties = !VolumePlacement.of(state, task).volumes().isEmpty()
                || (paths.isEmpty() && service.containsLabels(SkepLabel.PROJECT_MOUNTS.key()))
                || NetworkModes.sharesNamespace(state, task)
                || service.containsLabels(SkepLabel.BINDS_CREATE.key());
        String nodeId = ties ? nodeId() : "";
        return NodeSelection.of(candidateIds.contains(nodeId) ? List.of(nodeId) : candidateIds);
    }

    /** Returns why the task cannot move to a node, although the paths that have records would move along; or null. */
    public @Nullable String rejection(Node node) {
        List<VolumeRecord> own = VolumePlacement.of(state, task).volumes();
        return paths.stream()
                .filter(path -> own.stream().noneMatch(volume -> MountLabels.isWithin(path, volume.getHostPath())))
                .filter(_ -> !nodeId().equals(node.getId()))
                .map(path -> "the project's path " + path + " stays on its node" + shippingAdvice(path))
                .findFirst()
                .orElse(null);
    }

    private String shippingAdvice(String path) {
        String directory = service.getLabelsOrDefault(SkepLabel.PROJECT_DIRECTORY.key(), "");
        boolean written = ProjectBinds.of(task.getSpec(), service).stream()
                .anyMatch(mount -> !mount.getReadonly() && MountLabels.overlap(path, mount.getSource()));
        return written
                ? ""
                : "; if it only has settings, let the cluster ship it, in " + directory
                        + ": skep compose up -d --overwrite " + ShellWords.quote(MountLabels.relative(directory, path));
    }

    private String location() {
        return "the project's path " + paths.getFirst() + " is on node " + Nodes.name(state, nodeId());
    }

    /** Returns an empty string after a release. Reads all volume records unless the task has its own. */
    private String nodeId() {
        String stack = service.getLabelsOrDefault(StackLabels.NAMESPACE, "");
        return Stream.concat(VolumePlacement.of(state, task).volumes().stream(), state.volumes().values().stream())
                .filter(volume -> !volume.getHostPath().isEmpty()
                        && volume.getStack().equals(stack)
                        && paths.stream().anyMatch(path -> MountLabels.overlap(path, volume.getHostPath())))
                .map(VolumeRecord::getNodeId)
                .findFirst()
                .orElseGet(this::nodeWithoutRecord);
    }

    /** The record of a path may end, as with a stack's protection, after the path has left the labelled node. */
    private String nodeWithoutRecord() {
        String labelled = service.getLabelsOrDefault(SkepLabel.PROJECT_NODE.key(), "");
        return paths.stream()
                .flatMap(path -> Stream.ofNullable(state.dataRecords().get(path)))
                .map(DataRecord::getCopiesList)
                .filter(copies -> copies.stream()
                        .anyMatch(copy -> copy.getStale() && copy.getNodeId().equals(labelled)))
                .flatMap(List::stream)
                .filter(copy -> !copy.getStale() && copy.hasState())
                .map(HostPathCopy::getNodeId)
                .findFirst()
                .orElse(labelled);
    }
}
