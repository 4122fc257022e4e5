package io.skep.control.deployment.update;

import io.skep.control.access.CallerPermissions;
import io.skep.control.access.StackUpdatePolicy;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityConflict;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.DeploymentPolicies;
import io.skep.control.model.LiveCopies;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.UpdateConfig;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides what a live copy holds: a copy of a stack's data for which no unchanged service stops. It neither waits nor
 * refuses, but leaves out what is in the way. The nodes then leave out what is too large.
 */
final class LiveCopyPlan {
    /** A migration that the owner has run by hand belongs to a deployment that follows within this time. */
    private static final Duration RUN_COPY_SERVES_FOR = Duration.ofHours(1);

    private final ClusterState state;
    private final StackUpdate.Builder update;
    private final StackHistory history;
    private final Instant now;

    LiveCopyPlan(ClusterState state, StackUpdate.Builder update, Instant now) {
        this.state = state;
        this.update = update;
        this.history = new StackHistory(state, update.getStack());
        this.now = now;
    }

    /** Returns whether the deployment asks for a copy, and brings a new image to an existing stack. */
    boolean isWanted() {
        return DeploymentPolicies.of(update).getCopiesIfCheap()
                && update.getPreviousCount() > 0
                && !newImages().isEmpty();
    }

    private List<String> newImages() {
        return LiveCopies.isForRun(update)
                ? List.of(update.getRequest().getCopyBeforeImage())
                : update.getRequest().getServicesList().stream()
                        .filter(this::hasNewImage)
                        .map(LiveCopyPlan::image)
                        .toList();
    }

    private boolean hasNewImage(ServiceSpec spec) {
        Service present = state.services().byName(spec.getAnnotations().getName());
        return (present == null ? update.getPreviousList() : List.of(present))
                .stream().noneMatch(service -> image(service.getSpec()).equals(image(spec)));
    }

    private static String image(ServiceSpec spec) {
        return spec.getTask().getContainer().getImage();
    }

    /**
     * Gives the nodes their work, and notes what is left out.
     *
     * @param after the state with the new specs
     */
    void record(ClusterState after) {
        if (StackUpdates.services(after, update.getStack()).stream()
                        .map(Service::getSpec)
                        .anyMatch(UpdateMode::isRolling)
                || reusesCopy()) {
            return;
        }
        WritableData data = new WritableData(state, after, update.build());
        if (data.volumes().isEmpty() && data.uncopied().isEmpty()) {
            return;
        }
        update.setLiveCopy(true);
        if (!mayPauseStack()) {
            update.addNotes("WARNING: the data is not copied: that needs an operator of the whole stack");
            return;
        }
        data.uncopied().forEach((place, reason) -> LiveCopies.noteUncopied(update, place, reason));
        Activities activities = new Activities(state);
        Map<String, NodeWork.Builder> byNode = new TreeMap<>();
        for (VolumeRecord volume : data.volumes()) {
            VolumeClaim claim = VolumeRecords.newClaim(volume, List.of());
            String obstacle = obstacle(volume, activities);
            if (obstacle == null) {
                byNode.computeIfAbsent(
                                volume.getNodeId(), id -> NodeWork.newBuilder().setNodeId(id))
                        .addVolumes(claim);
                update.addVolumes(volume.getName());
            } else {
                LiveCopies.noteUncopied(update, LiveCopies.place(claim), obstacle);
            }
        }
        byNode.values().forEach(update::addNodes);
    }

    private boolean mayPauseStack() {
        return !update.hasCaller()
                || StackUpdatePolicy.denial(
                                state,
                                CallerPermissions.of(CallerPermissions.access(state), update.getCaller()),
                                update.getStack())
                        == null;
    }

    /** Once a one-off task has run the new image, the present data may no longer suit the present specs. */
    private boolean reusesCopy() {
        StackUpdate earlier = history.last(KeptCopies::exists)
                .filter(last ->
                        imagesOfRun(last).anyMatch(newImages()::contains) && KeptCopies.isRestorable(state, last))
                .orElse(null);
        if (earlier == null) {
            return false;
        }
        update.addNotes("The data was copied before a command first ran the new image; to return to that copy, run: "
                + history.undoCommand(earlier, true));
        return ProtoTimes.instant(earlier.getFinishedAt())
                .plus(RUN_COPY_SERVES_FOR)
                .isAfter(now);
    }

    /** The first run of a service, such as a migration in a profile, deploys it in the state down. */
    private Stream<String> imagesOfRun(StackUpdate earlier) {
        return LiveCopies.isForRun(earlier)
                ? Stream.of(earlier.getRequest().getCopyBeforeImage())
                : earlier.getAppliedList().stream()
                        .filter(name -> earlier.getRequest().getStatesMap().get(name) == ChangeServiceState.Action.DOWN)
                        .flatMap(name -> Stream.ofNullable(state.services().byName(name)))
                        .map(service -> image(service.getSpec()));
    }

    private @Nullable String obstacle(VolumeRecord volume, Activities activities) {
        Node owner = state.nodes().get(volume.getNodeId());
        String node = "node " + VolumeRecords.ownerName(state, volume);
        if (owner == null || Nodes.isDown(owner)) {
            return node + " is down";
        } else if (!NodeCapabilities.isSkep(owner)) {
            return node + "  runs Docker Engine";
        }
        ActivityConflict conflict = activities.conflict(Activity.of(ActivityKind.BACKUP, volume.getName()));
        return conflict == null ? null : conflict.blocker().title() + " is in progress";
    }

    /**
     * Returns the writers that are about to be down for their new image anyway. They stop first, so that the copy has
     * what they save as they exit.
     *
     * @param due the names of the services that change right after the copy
     */
    List<String> servicesToStop(List<String> due) {
        return update.getRequest().getServicesList().stream()
                .filter(spec -> hasNewImage(spec)
                        && spec.getUpdate().getOrder() == UpdateConfig.UpdateOrder.STOP_FIRST
                        // Only a rolling update applies that action.
                        && spec.getUpdate().getFailureAction() != UpdateConfig.FailureAction.ROLLBACK)
                .map(spec -> spec.getAnnotations().getName())
                .filter(name ->
                        due.contains(name) && isSingleWriter(state.services().byName(name)))
                .toList();
    }

    private boolean isSingleWriter(@Nullable Service service) {
        return service != null
                && !service.getStopped()
                && service.getSpec().getReplicated().getReplicas() == 1
                && NamedMount.ofAllSlots(state, service).stream()
                        .anyMatch(mount ->
                                mount.isWriter() && update.getVolumesList().contains(mount.name()));
    }
}
