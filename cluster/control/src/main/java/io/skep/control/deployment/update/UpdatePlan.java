package io.skep.control.deployment.update;

import io.skep.common.label.SkepLabel;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityConflict;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.volume.AutomaticUpdates;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.deployment.isolation.IsolationCheck;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.service.job.JobRuns;
import io.skep.control.service.rotation.DataVersion;
import io.skep.control.service.rotation.SpecVersions;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.StackUpdate.NodeWork.Copy;
import io.skep.wire.UpdateStatus.UpdateState;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Decides whether an update protects data or rolls, and what each node has to do for it. */
final class UpdatePlan {
    private static final int OBSTACLES_MAX = 5;

    private final ClusterState before;
    private final StackUpdate update;
    private final List<Service> services;
    private final List<VolumeRecord> volumes = new ArrayList<>();
    private final Map<String, Set<String>> anonymousVolumes = new TreeMap<>();

    /**
     * Plans an update.
     *
     * @param after the state with the specs that it aims at
     * @throws CommandException if it would not be safe
     */
    UpdatePlan(ClusterState before, ClusterState after, StackUpdate update) {
        this.before = before;
        this.update = update;
        this.services = StackUpdates.services(after, update.getStack());
        List<String> obstacles = new ArrayList<>();
        StackUpdate undone = before.stackUpdates().get(update.getUndoes());
        if (undone != null) {
            addCopiedVolumes(undone, new WritableData(before, after, update), obstacles);
        } else if (services.stream().anyMatch(this::startsNewVersion)
                && services.stream().map(Service::getSpec).noneMatch(UpdateMode::isRolling)) {
            WritableData data = new WritableData(before, after, update);
            volumes.addAll(data.volumes());
            anonymousVolumes.putAll(data.anonymousVolumes());
            obstacles.addAll(data.obstacles());
        }
        if (protectsData() && !update.getLiveCopy()) {
            obstacles.addAll(IsolationCheck.obstacles(
                    before,
                    update.getStack(),
                    services.stream().map(Service::getSpec).toList()));
            services.stream()
                    .filter(service -> service.getUpdateStatus().getState() == UpdateState.PAUSED)
                    .forEach(service -> obstacles.add("an earlier update of service "
                            + DisplayFormat.serviceName(service) + " is paused; fix it or roll it back"));
        }
        if (!obstacles.isEmpty()) {
            String causes = obstacles.stream().limit(OBSTACLES_MAX).collect(Collectors.joining(". Also, "));
            String stack = StackUpdates.title(update.getStack());
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    undone != null
                            ? "cannot restore the data of " + stack + ": " + causes
                            : "cannot update " + stack + " safely: " + causes
                                    + ". To update without a copy of the data, give a service the label "
                                    + SkepLabel.SAFE_UPDATE.key() + "=rolling");
        }
    }

    private void addCopiedVolumes(StackUpdate undone, WritableData data, List<String> obstacles) {
        for (NodeWork work : KeptCopies.works(undone, Copy.COMPLETE).toList()) {
            for (VolumeClaim claim : work.getVolumesList()) {
                VolumeRecord volume = before.volumes().get(claim.getName());
                String problem = volume == null ? null : data.problem(volume);
                if (volume == null || !isSame(volume, work, claim)) {
                    obstacles.add(
                            "volume " + claim.getName()
                                    + " was moved, restored or removed after the update; restore a backup instead, if it has one");
                } else if (problem != null) {
                    obstacles.add("volume " + claim.getName() + " " + problem);
                } else {
                    volumes.add(volume);
                }
            }
        }
    }

    static boolean isSame(VolumeRecord volume, NodeWork work, VolumeClaim claim) {
        return volume.getName().equals(claim.getName())
                && volume.getUid().equals(claim.getUid())
                && volume.getGeneration() == claim.getGeneration()
                && volume.getNodeId().equals(work.getNodeId());
    }

    /** Scaling, labels and changes to scheduled jobs start nothing that could migrate data before it is verified. */
    private boolean startsNewVersion(Service service) {
        Service current = before.services().get(service.getId());
        return !service.hasSchedule()
                && (current == null
                        || !current.getSpec().getTask().equals(service.getSpec().getTask())
                        || !current.getJobStatus().equals(service.getJobStatus()));
    }

    boolean protectsData() {
        return !volumes.isEmpty() || !anonymousVolumes.isEmpty();
    }

    List<VolumeRecord> volumes() {
        return volumes;
    }

    /** See {@link WritableData#anonymousVolumes}. */
    Map<String, Set<String>> anonymousVolumes() {
        return anonymousVolumes;
    }

    /** Returns whether the work that the nodes were given earlier still covers all volumes. */
    boolean isCovered() {
        return anonymousVolumes.isEmpty()
                && volumes.stream()
                        .allMatch(volume -> update.getNodesList().stream()
                                .anyMatch(work ->
                                        work.getVolumesList().stream().anyMatch(claim -> isSame(volume, work, claim))));
    }

    /** Returns what has to end before the update can begin, or null. */
    @Nullable
    String awaited() {
        boolean automatic = update.getRequest().getAutomatic();
        List<String> data = Stream.concat(
                        volumes.stream().map(VolumeRecord::getName),
                        automatic ? AutomaticUpdates.data(before, update.getStack()).stream() : Stream.empty())
                .distinct()
                .toList();
        ActivityConflict conflict = new Activities(before)
                .conflict(Activity.ofStack(ActivityKind.SAFE_UPDATE, update.getStack(), data)
                        .withId(update.getId())
                        .asAutomatic(automatic));
        if (conflict != null) {
            return conflict.blocker().title();
        }
        for (VolumeRecord volume : volumes) {
            Node owner = before.nodes().get(volume.getNodeId());
            if (owner == null || !Nodes.isAvailable(owner)) {
                return "node " + VolumeRecords.ownerName(before, volume) + " of volume " + volume.getName()
                        + " to be ready and active";
            }
        }
        for (Service service : StackUpdates.services(before, update.getStack())) {
            String name = DisplayFormat.serviceName(service);
            if (SpecVersions.of(before, service.getSpec()).anyMatch(DataVersion::isRolling)) {
                return "the rotation of a secret or config of service " + name;

            } else if (protectsData()
                    && service.getUpdateStatus().getState() == UpdateState.UPDATING
                    && !update.getServicesList().contains(name)) {
                return "an earlier update of service " + name;
            }
        }
        return null;
    }

    /** Returns the run of a scheduled job that has to end before the stack can stop, or null. */
    @Nullable
    String awaitedJob() {
        return StackUpdates.services(before, update.getStack()).stream()
                .filter(service -> protectsData() && JobRuns.inProgress(service.getSchedule()) != null)
                .map(service -> "the current run of job " + DisplayFormat.serviceName(service))
                .findFirst()
                .orElse(null);
    }

    /** Returns a stopped container whose data a script may be replacing, which a restore would undo; or null. */
    @Nullable
    String awaitedContainer() {
        return StackUpdates.services(before, update.getStack()).stream()
                .filter(service -> protectsData()
                        && update.getRequest().getAutomatic()
                        && before.tasksOfService(service.getId()).stream().anyMatch(TaskStates::isStoppedByUser))
                .map(service -> "the stopped container of service " + DisplayFormat.serviceName(service) + " to start")
                .findFirst()
                .orElse(null);
    }

    List<NodeWork> work() {
        Map<String, NodeWork.Builder> byNode = new TreeMap<>();
        Function<String, NodeWork.Builder> work = id -> byNode.computeIfAbsent(
                id, _ -> NodeWork.newBuilder().setNodeId(id).setOptional(true));
        for (VolumeRecord volume : volumes) {
            work.apply(volume.getNodeId())
                    .setOptional(false)
                    .addVolumes(VolumeRecords.newClaim(volume, List.of()))
                    .setCopy(update.getUndoes().isEmpty() ? Copy.NONE : Copy.COMPLETE);
        }
        new ImagePulls(before, services, update).addTo(work, protectsData());
        return byNode.values().stream().map(NodeWork.Builder::build).toList();
    }
}
