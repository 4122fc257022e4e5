package io.skep.api.volume;

import io.skep.apitypes.volume.ProtectionDetails;
import io.skep.apitypes.volume.ReplicationDetails;
import io.skep.apitypes.volume.ReplicationDetails.Method;
import io.skep.common.text.ControlCharacters;
import io.skep.control.data.DataUsers;
import io.skep.control.data.ledger.DataPlace;
import io.skep.control.data.mount.ProjectGrants;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.protect.MethodChoice;
import io.skep.control.data.protect.MountNeed;
import io.skep.control.data.protect.PathConversion;
import io.skep.control.data.protect.ProtectionScope;
import io.skep.control.data.protect.ProtectionTrial;
import io.skep.control.data.verdict.ProtectionOutlook;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.CommandException;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.operations.volume.NodeContents.PlaceOnNode;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.DataMeasurement;
import io.skep.wire.Node;
import io.skep.wire.ProjectNeeds;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.ReplicaPair;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Describes the protection of a stack in the cluster's state, or in that of a {@link ProtectionTrial}. */
final class ProtectionReport {
    private final ClusterState state;
    private final ProtectionOutlook outlook;
    private final ProtectionScope scope;
    private final boolean enabled;
    private final List<VolumeRecord> volumes;
    private final Map<String, Set<String>> users;

    ProtectionReport(ClusterState state, String stack) {
        this.state = state;
        this.outlook = new ProtectionOutlook(state, stack);
        this.scope = outlook.scope();
        this.enabled = outlook.isEnabled();
        this.volumes = outlook.volumes();
        this.users = DataUsers.serviceNames(state);
    }

    /** Returns where the standbys keep their copies. */
    Set<PlaceOnNode> standbyDisks() {
        return volumes.stream().map(this::standbyDisk).collect(Collectors.toSet());
    }

    private PlaceOnNode standbyDisk(VolumeRecord volume) {
        return new PlaceOnNode(
                Objects.requireNonNullElse(outlook.standby(volume), Node.getDefaultInstance())
                        .getId(),
                new DataPlace(
                        ProtectionOutlook.method(volume) == Method.PERIODIC
                                ? volume.getPeriodicWish().getDirectory()
                                : "",
                        ""));
    }

    ProtectionDetails describe(Map<PlaceOnNode, DataMeasurement> measured) {
        List<ProtectionDetails.Data> data =
                volumes.stream().map(volume -> describe(volume, measured)).toList();
        if (!enabled) {
            return new ProtectionDetails(
                    scope.stack(),
                    false,
                    data,
                    List.of(),
                    List.of(),
                    List.of(),
                    List.of(),
                    false,
                    outlook.absences(),
                    List.of());
        }
        List<ProtectionDetails.Uncopied> uncopied = new ArrayList<>();
        List<String> allObstacles = new ArrayList<>(outlook.obstacles());
        for (MountNeed mount : scope.mounts()) {
            String service = DisplayFormat.serviceName(mount.service());
            String source = mount.data().mount().getSource().isEmpty()
                    ? mount.data().target()
                    : mount.data().mount().getSource();
            if (mount.need() == MountNeed.Need.STAYS) {
                allObstacles.add(source + " of service " + service + ": " + mount.reason());
            } else if (mount.need() == MountNeed.Need.COPY
                    && mount.records(state).isEmpty()) {
                uncopied.add(new ProtectionDetails.Uncopied(
                        service, source, "it is copied once its tasks run on one node", true));
            } else if (!mount.reason().isEmpty()) {
                uncopied.add(new ProtectionDetails.Uncopied(
                        service, source, mount.reason(), mount.need() == MountNeed.Need.UNKNOWN));
            }
        }
        List<String> dependencies = scope.services().stream()
                .filter(service -> !StackUpdates.stackOf(service).equals(scope.stack()))
                .map(DisplayFormat::serviceName)
                .toList();
        ProjectNeeds needs = ProtectedProjects.recipe(state, scope.stack())
                .orElse(VolumeRecord.getDefaultInstance())
                .getProject()
                .getNeeds();
        return new ProtectionDetails(
                scope.stack(),
                true,
                data,
                uncopied,
                images(),
                dependencies,
                allObstacles,
                outlook.dependsOnQuorumNode(),
                Stream.concat(
                                outlook.notes().stream(),
                                needs.getOmissionsList().stream()
                                        .map(text -> "not copied: " + ControlCharacters.escape(text)))
                        .toList(),
                ProjectGrants.shown(needs.getGrantsList()));
    }

    private ProtectionDetails.Data describe(VolumeRecord volume, Map<PlaceOnNode, DataMeasurement> measured) {
        ReplicationDetails replication = VolumeReplicationEndpoints.describe(state, volume);
        Method method = ProtectionOutlook.method(volume);
        Node standby = outlook.standby(volume);
        DataMeasurement data = measured.get(PlaceOnNode.of(volume));
        DataMeasurement disk = measured.get(standbyDisk(volume));
        String reason = volume.getProtection().getOverridden()
                ? "chosen with skep volume replicate"
                : volume.getProtection().getReason();
        boolean undecided = enabled && method == Method.NONE;
        boolean ready = enabled
                ? hasWantedCopy(volume, replication, standby)
                        || (volume.getNodeId().isEmpty() && !volume.getAmbiguous())
                : method != Method.NONE || replication.state() == ReplicationDetails.State.OFF;
        boolean stalled = undecided
                ? !new MethodChoice(ProtectionSettings.Method.AUTO, reason).isPending()
                : hasFailed(volume)
                        || !Nodes.isReady(state, volume.getNodeId())
                        || (enabled && (standby == null || !Nodes.isReady(state, standby.getId())));
        return new ProtectionDetails.Data(
                volume.getName(),
                volume.getHostPath(),
                List.copyOf(users.getOrDefault(volume.getName(), Set.of())),
                method,
                reason,
                replication.primary(),
                standby == null ? "" : DisplayFormat.name(standby),
                data == null ? null : data.getSizeBytes(),
                data != null && data.getPartial(),
                disk == null ? null : disk.getFreeBytes(),
                method == Method.PERIODIC ? PeriodicCopies.interval(volume).toSeconds() : null,
                PeriodicJson.acceptedLossSeconds(volume),
                PeriodicCopies.asOf(volume),
                (method == Method.SYNC) != Replicas.isReplicated(volume)
                        && !volume.getNodeId().isEmpty(),
                ready,
                !ready && stalled,
                !PeriodicCopies.set(volume).getGuardId().isEmpty()
                        && !PeriodicCopies.set(volume).getLeased(),
                undecided ? reason : replication.message(),
                data == null ? "" : data.getDatabase(),
                measured.isEmpty() || volume.getHostPath().isEmpty() ? "" : conversionObstacle(volume),
                volume.hasProject());
    }

    private static boolean hasWantedCopy(VolumeRecord volume, ReplicationDetails replication, @Nullable Node standby) {
        return replication.state() == ReplicationDetails.State.IN_SYNC
                && replication.method() == ProtectionOutlook.method(volume)
                && standby != null
                && standby.getId().equals(replication.standbyId())
                && PeriodicCopies.copy(volume)
                        .getLocation()
                        .equals(PeriodicCopies.set(volume).getTarget());
    }

    private static boolean hasFailed(VolumeRecord volume) {
        ReplicaPair pair = Replicas.pair(volume);
        // One pass may fail because a task was just starting, or the leader has changed.
        return PeriodicCopies.set(volume).getFailures() > 1
                || !(volume.getReplication().getError() + pair.getPrimaryError() + pair.getStandbyError()).isEmpty();
    }

    private String conversionObstacle(VolumeRecord volume) {
        if (ProtectedProjects.includes(volume)) {
            return "only a stack can have synchronous volumes";
        }
        try {
            var _ = PathConversion.of(state, scope.stack(), volume.getHostPath());
            return "";
        } catch (CommandException e) {
            return e.text();
        }
    }

    private List<ProtectionDetails.Image> images() {
        VolumeRecord recipe = ProtectedProjects.recipe(state, scope.stack()).orElse(null);
        if (recipe != null) {
            return ProtectedProjects.report(
                            state, recipe.getNodeId(), recipe.getProject().getName())
                    .stream()
                    .flatMap(project -> project.getContainersList().stream())
                    .map(container -> new ProtectionDetails.Image(container.getImage(), null))
                    .distinct()
                    .toList();
        }
        Map<String, Long> sizes = new HashMap<>();
        state.nodes().values().stream()
                .flatMap(node -> node.getDescription().getHeldImages().getImagesList().stream())
                .forEach(image -> sizes.merge(image.getReference(), image.getSizeBytes(), Math::max));
        return scope.services().stream()
                .map(service -> service.getSpec().getTask())
                .map(task -> new ProtectionDetails.Image(
                        DisplayFormat.imageName(task),
                        sizes.get(task.getContainer().getImage())))
                .distinct()
                .toList();
    }
}
