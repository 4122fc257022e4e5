package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.control.data.DataRecords;
import io.skep.control.data.bind.ProjectPlacement;
import io.skep.control.data.ledger.DataPlacement;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.pin.VolumeWarnings;
import io.skep.control.data.volume.DataMount;
import io.skep.control.data.volume.VolumeObstacle;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.NetworkGroups;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.service.scheduler.Scheduler;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Explains how pinned volumes and remembered data affect a task, a service or a node. */
final class VolumeExplainer {
    private final ClusterState state;
    private final ClusterState visible;
    private final Scheduler scheduler;

    VolumeExplainer(ClusterState state, ClusterState visible, Scheduler scheduler) {
        this.state = state;
        this.visible = visible;
        this.scheduler = scheduler;
    }

    /** Returns why a task's volumes keep it pending, or null if they do not. */
    @Nullable
    Finding pending(Task task) {
        VolumeObstacle byData = DataPlacement.mayApply(state, task) || ProjectPlacement.applies(state, task)
                ? scheduler.bindObstacle(state, new NetworkGroups(state), task)
                : null;
        if (byData != null) {
            return diagnosis(byData);
        }
        VolumePlacement volumes = VolumePlacement.of(state, task);
        if (volumes.volumes().isEmpty()) {
            return null;
        }
        VolumeObstacle obstacle = volumes.obstacle();
        if (obstacle != null) {
            return withRejoinedOwners(diagnosis(obstacle), volumes);
        }
        return volumes.ownerId().isEmpty() ? withoutOwner(task, volumes) : onOwner(task, volumes);
    }

    /** First suggests adopting the copy on a host that left and rejoined under a new node ID. */
    private Finding withRejoinedOwners(Finding diagnosis, VolumePlacement volumes) {
        List<Hint> hints = new ArrayList<>();
        for (VolumeRecord volume : volumes.volumes()) {
            if (volume.getKind() != VolumeRecord.Kind.PINNED
                    || volume.getNodeId().isEmpty()
                    || volume.hasHold()
                    || Nodes.isReady(state.nodes().get(volume.getNodeId()))) {
                continue;
            }
            Node owner = state.nodes().get(volume.getNodeId());
            String name = owner == null ? volume.getNodeName() : DisplayFormat.name(owner);
            visible.nodes().values().stream()
                    .filter(node ->
                            Nodes.isReady(node) && DisplayFormat.name(node).equals(name))
                    .forEach(node -> hints.add(new Hint(
                            "a node named " + name + " has joined again; if it is the same host, use its copy",
                            "skep volume adopt " + volume.getName() + " --node " + node.getId())));
        }
        boolean rejoined = !hints.isEmpty();
        diagnosis.hints().stream()
                .filter(hint -> !rejoined || !hint.command().startsWith("skep volume adopt "))
                .forEach(hints::add);
        return diagnosis.withHints(hints);
    }

    private Finding onOwner(Task task, VolumePlacement volumes) {
        PlacementExplainer placement = new PlacementExplainer(
                state, visible, task.getServiceAnnotations().getName());
        List<String> reasons = new ArrayList<>();
        scheduler.visitNode(
                task,
                volumes.ownerId(),
                (load, filters, ofService) -> reasons.addAll(placement.reasons(load, filters, ofService)));
        return reasons.isEmpty()
                ? Finding.of(
                        FindingCode.TASK_SCHEDULABLE, "pending: about to be scheduled on the node that has its volume")
                : diagnosis(volumes.ownerRejected(String.join(", ", reasons)));
    }

    private @Nullable Finding withoutOwner(Task task, VolumePlacement volumes) {
        List<String> suitable = new ArrayList<>();
        scheduler.forEachNode(task, (load, filters, ofService) -> {
            Node node = load.node();
            if (node != null && filters.rejections(load, ofService).isEmpty()) {
                suitable.add(node.getId());
            }
        });
        VolumeObstacle exclusion = null;
        for (String nodeId : suitable) {
            exclusion = volumes.exclusion(nodeId);
            if (exclusion == null) {
                return null;
            }
        }
        return exclusion == null ? null : diagnosis(exclusion);
    }

    static Finding diagnosis(VolumeObstacle obstacle) {
        return Finding.waiting(obstacle.reason(), "pending: " + obstacle.cause(), obstacle.choices());
    }

    /** Adds the volumes and host paths of a service that wait for an administrator's choice while its tasks run. */
    void addAmbiguous(Service service, FindingCollector findings) {
        NamedMount.ofAllSlots(state, service).stream()
                .map(NamedMount::name)
                .distinct()
                .forEach(name -> {
                    VolumeRecord volume = visible.volumes().get(name);
                    if (volume != null && volume.getAmbiguous()) {
                        findings.add(
                                "volume " + name,
                                Finding.of(FindingCode.VOLUME_AMBIGUOUS, VolumeWarnings.ambiguity(visible, volume)));
                    }
                });
        MountFindings.of(state, service).forEach(finding -> findings.add("mount", finding));
        Set<String> sources = new TreeSet<>();
        state.tasksOfService(service.getId())
                .forEach(task -> DataMount.of(state, task).forEach(mount -> sources.add(mount.source())));
        for (String source : sources) {
            for (Finding finding : DataFindings.abandoned(visible, source)) {
                if (finding.subject().id().equals(service.getId())) {
                    findings.add(DataRecords.title(source), finding);
                }
            }
        }
    }

    /** Adds the volumes that are pinned to a node which accepts no tasks. */
    void addStranded(Node node, FindingCollector findings) {
        for (String name : VolumeRecords.pinnedTo(visible, node.getId())) {
            VolumeRecord volume = visible.volumes().get(name);
            if (volume != null
                    && TaskStates.keepsTasksDespiteDrain(volume)
                    && volume.getMove().getDraining()) {
                continue;
            }
            findings.add(
                    "volume " + name,
                    Finding.of(
                            FindingCode.VOLUME_STRANDED,
                            "pinned to this node, so new tasks that mount it stay pending"));
        }
    }

    /** Returns the name of a volume that ties all tasks of a service to another node, or null. */
    @Nullable
    String pinnedElsewhere(Service service, Node node) {
        for (NamedMount mount : NamedMount.of(service, 1)) {
            VolumeRecord volume = state.volumes().get(mount.name());
            if (volume != null
                    && volume.getKind() == VolumeRecord.Kind.PINNED
                    && !volume.getNodeId().isEmpty()
                    && !volume.getNodeId().equals(node.getId())) {
                return mount.name();
            }
        }
        return null;
    }
}
