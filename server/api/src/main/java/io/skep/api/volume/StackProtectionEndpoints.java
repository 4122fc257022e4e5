package io.skep.api.volume;

import com.google.protobuf.ByteString;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.apitypes.volume.ProtectionDetails;
import io.skep.apitypes.volume.ProtectionRequest;
import io.skep.apitypes.volume.StackProtectionRoutes;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.ProjectGrants;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.protect.AppMethod;
import io.skep.control.data.protect.ProtectionCommands;
import io.skep.control.data.protect.ProtectionOptions;
import io.skep.control.data.protect.ProtectionScope;
import io.skep.control.data.protect.ProtectionTrial;
import io.skep.manager.ClusterAccess;
import io.skep.manager.RandomIds;
import io.skep.operations.ClusterProvider;
import io.skep.operations.NodeRequests;
import io.skep.operations.ObjectLookup;
import io.skep.operations.volume.DirectoryConverter;
import io.skep.operations.volume.NodeContents;
import io.skep.operations.volume.NodeContents.PlaceOnNode;
import io.skep.operations.volume.ProtectionSurveyor;
import io.skep.operations.volume.VolumeSurveyor;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ApproveProject;
import io.skep.wire.ChangeStackProtection;
import io.skep.wire.Command;
import io.skep.wire.DataMeasurement;
import io.skep.wire.Node;
import io.skep.wire.ProjectNeeds;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;

/** {@code /skep/stacks/{name}/protection}. A Skep extension. */
final class StackProtectionEndpoints {
    private final ClusterProvider clusterProvider;
    private final VolumeSurveyor surveyor;

    StackProtectionEndpoints(ClusterProvider clusterProvider, VolumeSurveyor surveyor) {
        this.clusterProvider = clusterProvider;
        this.surveyor = surveyor;
    }

    void addTo(Router router) {
        router.add(StackProtectionRoutes.INSPECT, call -> {
            ClusterState state = clusterProvider.cluster().read();
            var _ = ProtectionCommands.require(state, call.path("name"));
            return describe(state, call.path("name"));
        });
        router.add(
                StackProtectionRoutes.ENABLE,
                call -> enable(
                        call.path("name"), call.body(), call.strictQuery().dryRun()));
        router.add(
                StackProtectionRoutes.DISABLE,
                call -> change(
                        Command.newBuilder()
                                .setChangeStackProtection(ChangeStackProtection.newBuilder()
                                        .setStack(call.path("name"))
                                        .setDisable(true)),
                        call.strictQuery().dryRun()));
        router.add(StackProtectionRoutes.CONVERT, call -> {
            DirectoryConverter.run(
                    clusterProvider.cluster(),
                    call.path("name"),
                    MountLabels.normalized(call.body().hostPath()));
            return describe(clusterProvider.cluster().localState(), call.path("name"));
        });
    }

    static ProtectionSettings with(ProtectionSettings present, ProtectionRequest request) {
        ProtectionSettings.Builder settings = present.toBuilder();
        ProtectionOptions.set(settings, "method", request.method());
        ProtectionOptions.set(settings, "every", request.every());
        ProtectionOptions.set(settings, "standby", request.standby());
        ProtectionOptions.set(settings, "standby-dir", request.standbyDir());
        ProtectionOptions.set(settings, "accept-loss", request.acceptLoss());
        ProtectionOptions.set(settings, "pause", request.pause());
        return settings.setWithAll(present.getWithAll() || request.all()).build();
    }

    private ProtectionDetails enable(String stack, ProtectionRequest request, boolean dryRun)
            throws InterruptedException {
        ProtectionSettings settings = with(
                ProtectionOptions.present(
                        ProtectionCommands.require(clusterProvider.cluster().read(), stack)),
                request);
        ChangeStackProtection.Builder change =
                ChangeStackProtection.newBuilder().setStack(stack).setEnable(settings);
        if (!StackLabels.isProject(stack)) {
            Command.Builder command =
                    surveyor.forProtection(stack).addTo(Command.newBuilder()).setChangeStackProtection(change);
            requireOneMethod(stack, command.build());
            return change(command, dryRun);
        } else if (request.project() != null) {
            change.setProject(approval(StackLabels.appName(stack), request.project(), dryRun));
        }
        return change(Command.newBuilder().setChangeStackProtection(change), dryRun);
    }

    /** A protection does not delete a replica that the owner has asked for, so the owner has to choose. */
    private void requireOneMethod(String stack, Command command) {
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState before = cluster.read();
        if (ProtectedMounts.isProtected(before, stack)
                && AppMethod.isMixed(before, ProtectionScope.of(before, stack))) {
            return;
        }
        ClusterState after = new ProtectionTrial(before, cluster.now(), new RandomIds()).run(command);
        ProtectionScope scope = ProtectionScope.of(after, stack);
        if (AppMethod.isMixed(after, scope)) {
            throw new ApiException(
                    409,
                    "cannot protect " + StackLabels.title(stack)
                            + ": it would have synchronous volumes and periodic copies, which disagree after a failover; "
                            + AppMethod.wayToOne(after, scope));
        }
    }

    /** The node is asked again for the real request, and must not slip in more than the plan has shown. */
    private ApproveProject approval(String name, ProtectionRequest.Project request, boolean dryRun)
            throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        Node node = ObjectLookup.findReadyNode(cluster.read(), request.node());
        ProjectNeeds needs;
        try {
            needs = ProjectNeeds.parseFrom(NodeRequests.send(
                    cluster, node, AppBackupCalls.SURVEY_PROJECT.at(), ByteString.copyFromUtf8(name)));
        } catch (IOException e) {
            throw new ApiException(
                    409,
                    "cannot protect project " + name + ": node " + DisplayFormat.name(node) + ": " + e.getMessage());
        }
        List<String> unapproved = ProjectGrants.shown(needs.getGrantsList()).stream()
                .filter(grant -> !request.approved().contains(grant))
                .toList();
        if (!dryRun && !unapproved.isEmpty()) {
            throw new ApiException(
                    409,
                    "project " + name + " needs what the request does not approve: " + String.join(", ", unapproved)
                            + "; look at its plan again");
        }
        return ApproveProject.newBuilder()
                .setNodeId(node.getId())
                .setNeeds(needs)
                .setUntilMoved(request.untilMoved())
                .build();
    }

    private ProtectionDetails change(Command.Builder change, boolean dryRun) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        Command command = change.setRequestId(UUID.randomUUID().toString()).build();
        if (dryRun) {
            return plan(cluster, command);
        }
        var _ = cluster.execute(command);
        ProtectionSurveyor.run(cluster);
        return describe(cluster.localState(), command.getChangeStackProtection().getStack());
    }

    private static ProtectionDetails plan(ClusterAccess cluster, Command command) throws InterruptedException {
        String stack = command.getChangeStackProtection().getStack();
        // For the feature gate.
        var _ = cluster.dryRun(cluster.now()).execute(command);
        ProtectionTrial trial = new ProtectionTrial(cluster.read(), cluster.now(), new RandomIds());
        ClusterState state = trial.run(command);
        if (command.getChangeStackProtection().hasDisable()) {
            return new ProtectionReport(state, stack).describe(Map.of());
        }
        List<VolumeRecord> volumes = ProtectionScope.of(state, stack).volumes(state);
        // Apart, so that a large directory cannot delay the measurements on which a choice depends.
        Map<PlaceOnNode, DataMeasurement> found =
                new HashMap<>(ProtectionSurveyor.measure(cluster, state, ProtectionSurveyor.unmeasured(state)));
        ProtectionReport report = new ProtectionReport(trial.run(ProtectionSurveyor.command(volumes, found)), stack);
        Set<PlaceOnNode> others = volumes.stream()
                .map(PlaceOnNode::of)
                .filter(place -> !found.containsKey(place))
                .collect(Collectors.toSet());
        found.putAll(NodeContents.measure(cluster, state, others, report.standbyDisks()));
        return report.describe(found);
    }

    private static ProtectionDetails describe(ClusterState state, String stack) {
        return new ProtectionReport(state, stack).describe(Map.of());
    }
}
