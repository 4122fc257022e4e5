package io.skep.control.data.pin;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.VolumeKinds;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Constraints;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateConfig.UpdateOrder;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSettings;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** Builds the volume warnings in the response to a service's creation or update. */
public final class VolumeWarnings {
    private static final int WARNINGS_MAX = 10;

    private VolumeWarnings() {}

    /** Returns the warnings for a service, given the state after its command. */
    public static List<String> of(ClusterState state, Service service) {
        Set<String> warnings = new LinkedHashSet<>();
        for (NamedMount mount : NamedMount.ofAllSlots(state, service)) {
            VolumeRecord volume = state.volumes().get(mount.name());
            if (volume == null && mount.isBind()) {
                if (!NamedMount.isOnlyProtected(service, mount)
                        && state.tasksOfService(service.getId()).stream().anyMatch(TaskStates::hasRun)) {
                    warnings.add(
                            "the bind " + mount.hostPath() + " is backed up only once all tasks run on one Skep node");
                }
            } else if (volume == null
                    && !service.getSpec()
                            .getTask()
                            .getContainer()
                            .getMountsList()
                            .contains(mount.mount())) {
                warnings.add("the node of the task reports no volume at "
                        + mount.mount().getTarget() + ": the next task starts with a new one. Check the label "
                        + SkepLabel.BACKUP_MOUNTS.key() + ", and save any data there with skep cp");
            } else if (volume == null && mount.isAnonymous()) {
                warnings.add("the anonymous volume at " + mount.mount().getTarget() + " is on a Docker Engine,"
                        + " which cannot pass it on: the next task starts with an empty volume."
                        + " Save its data with docker cp on that Docker Engine");
            } else if (volume == null) {
                addUnpinned(state, service, mount, warnings);
            } else if (volume.getKind() == VolumeRecord.Kind.PINNED) {
                addPinned(state, service, mount, volume, warnings);
            }
        }
        return warnings.stream().limit(WARNINGS_MAX).toList();
    }

    private static void addUnpinned(ClusterState state, Service service, NamedMount mount, Set<String> warnings) {
        VolumeSettings settings = VolumeRecords.settings(state);
        String unpinned = "volume " + mount.mount().getSource() + " is not pinned";
        boolean kept =
                MountLabels.keepsVolumes(service.getSpec().getAnnotations().getLabelsMap());
        if (mount.isKeptBy(service.getSpec()) && !settings.getExemptList().contains(mount.name())) {
            if (service.getDown()) {
                // Its volumes are pinned once it starts, or runs a command.
                return;
            }
            warnings.add(unpinned + ", because tasks on several nodes use it: each node has its own copy. To use"
                    + " one copy for all, run: skep volume adopt " + mount.name() + " --node NODE");
        } else if (settings.getPolicy() != VolumeSettings.Policy.PINNED && !kept) {
            if (mount.followsPolicy(service.getSpec())) {
                warnings.add(unpinned + ": a task that is rescheduled to another node starts with an empty volume."
                        + " To keep tasks with their data, run: skep volume policy pinned");
            }
        } else if (VolumeKinds.label(mount.mount()).isEmpty()
                && mount.isWriter()
                && !TaskStates.isGlobal(service)
                && !settings.getExemptList().contains(mount.name())) {
            warnings.add(unpinned + ", because several tasks write to it: each node has its own copy. Put"
                    + " {{.Task.Slot}} in its name, or label it " + SkepLabel.VOLUME.key() + "=pinned or ephemeral");
        }
    }

    private static void addPinned(
            ClusterState state, Service service, NamedMount mount, VolumeRecord volume, Set<String> warnings) {
        ServiceSpec spec = service.getSpec();
        String pinned = "volume " + mount.name() + " is pinned";
        if (volume.getAmbiguous()) {
            warnings.add(ambiguity(state, volume));
        }
        if (mount.isEphemeral()) {
            warnings.add(pinned + " despite its label, because another service mounts it without that label");
        }
        if (TaskStates.isGlobal(service)) {
            warnings.add(pinned + ", so this service's tasks on all other nodes stay pending");
        } else if (mount.hasSeveralWriters(spec)) {
            warnings.add(pinned + ", so all replicas run on one node and write to the same files. If it holds a"
                    + " PostgreSQL or Redis database or is labelled for one writer, all but one wait");
        }
        if (mount.isWriter() && spec.getUpdate().getOrder() == UpdateOrder.START_FIRST) {
            warnings.add("volume "
                    + (mount.isAnonymous() || mount.isBind()
                            ? mount.name()
                            : mount.mount().getSource())
                    + " is pinned, so updates stop a task before they start its replacement, despite start-first");
        }
        Node owner = state.nodes().get(volume.getNodeId());
        if (owner != null && !Constraints.match(Constraints.of(spec.getTask().getPlacement()), owner)) {
            warnings.add(pinned + " to node " + VolumeRecords.ownerName(state, volume)
                    + ", which does not satisfy the service's constraints, so its task stays pending");
        }
    }

    /** Lists the nodes that have an ambiguous volume, and says what happens until one is chosen. */
    public static String ambiguity(ClusterState state, VolumeRecord volume) {
        return "volume " + volume.getName() + " exists on several nodes ("
                + String.join(", ", VolumeRecords.holderNames(state, volume)) + "). "
                + (volume.getNodeId().isEmpty()
                        ? "No new task starts"
                        : "Its tasks stay on " + VolumeRecords.ownerName(state, volume) + ", where it is in use,")
                + " until you choose one: skep volume adopt " + volume.getName() + " --node NODE";
    }
}
