package io.skep.api.volume;

import io.skep.api.backend.ForwardedCall;
import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.RouteCall;
import io.skep.apitypes.volume.ClusterVolumeList;
import io.skep.apitypes.volume.RemovedData;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeOwnership;
import io.skep.apitypes.volume.VolumePolicyStatus;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.pin.VolumeWarnings;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.manager.ClusterAccess;
import io.skep.manager.relay.NodeCallStream;
import io.skep.operations.ActivityTurns;
import io.skep.operations.ClusterProvider;
import io.skep.operations.NodeRequests;
import io.skep.operations.ObjectLookup;
import io.skep.operations.volume.NodeVolumes;
import io.skep.operations.volume.NodeVolumes.Inventory;
import io.skep.operations.volume.VolumeRemoval;
import io.skep.operations.volume.VolumeSurveyor;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Command;
import io.skep.wire.LocalVolume;
import io.skep.wire.Node;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import io.skep.wire.RetiredReplica;
import io.skep.wire.StaleCopy;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSettings;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** {@code /skep/volumes} and {@code /skep/volume-policy}: the volumes of all nodes. A Skep extension. */
public final class ClusterVolumeEndpoints {
    private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]{0,254}");

    private final ClusterProvider clusterProvider;
    private final VolumeSurveyor surveyor;
    private final BooleanSupplier isAdministrator;

    /**
     * Creates the endpoints.
     *
     * @param isAdministrator whether the caller may see volumes that have no record, and so belong to no stack
     */
    public ClusterVolumeEndpoints(
            ClusterProvider clusterProvider, VolumeSurveyor surveyor, BooleanSupplier isAdministrator) {
        this.clusterProvider = clusterProvider;
        this.surveyor = surveyor;
        this.isAdministrator = isAdministrator;
    }

    public void addTo(Router router) {
        router.add(VolumeRoutes.POLICY, _ -> policy(clusterProvider.cluster().read(), List.of()));
        router.add(VolumeRoutes.SET_POLICY, call -> setPolicy(call.body().policy()));
        router.add(VolumeRoutes.LIST, call -> list(call.query()));
        router.add(
                VolumeRoutes.INSPECT, call -> inspect(name(call), call.query().size()));
        router.add(VolumeRoutes.REMOVE, this::remove);
        router.add(VolumeRoutes.RELEASE, call -> release(name(call)));
        router.add(VolumeRoutes.ADOPT, call -> adopt(name(call), call.body().node()));
        VolumeComparisonEndpoints.addToManager(router, clusterProvider, isAdministrator);
        new DataEndpoints(clusterProvider).addTo(router);
        new VolumeMoveEndpoints(clusterProvider).addTo(router);
        new VolumeRepairEndpoints(clusterProvider).addTo(router);
        new VolumeRenameEndpoints(clusterProvider).addTo(router);
        new VolumeReplicationEndpoints(clusterProvider).addTo(router);
        new StackProtectionEndpoints(clusterProvider, surveyor).addTo(router);
        new StackTakeoverEndpoints(clusterProvider).addTo(router);
        new VolumeTransferEndpoints(clusterProvider).addTo(router);
    }

    /** Returns the volume name in a request's path. */
    static String name(TypedCall<?, ?, ?> call) {
        return checkedName(call.path("name"));
    }

    static String checkedName(String name) {
        if (!NAME.matcher(name).matches()) {
            throw new ApiException(400, "invalid volume name: only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed, up to 255");
        }
        return name;
    }

    private static VolumePolicyStatus policy(ClusterState state, List<String> gaps) {
        List<VolumeRecord> volumes = state.volumes().values().stream()
                .sorted(Comparator.comparing(VolumeRecord::getName))
                .toList();
        List<String> warnings = new ArrayList<>();
        volumes.stream()
                .filter(VolumeRecord::getAmbiguous)
                .forEach(volume -> warnings.add(VolumeWarnings.ambiguity(state, volume)));
        gaps.forEach(gap -> warnings.add(gap + "; only its task history was searched for copies"));
        VolumePolicyStatus.Policy policy = switch (VolumeRecords.settings(state).getPolicy()) {
            case DOCKER -> VolumePolicyStatus.Policy.DOCKER;
            case PINNED -> VolumePolicyStatus.Policy.PINNED;
            case UNRECOGNIZED -> VolumePolicyStatus.Policy.UNKNOWN;
        };
        return new VolumePolicyStatus(
                policy,
                volumes.stream()
                        .map(volume -> new VolumePolicyStatus.Volume(
                                volume.getName(), VolumeRecords.ownerName(state, volume), volume.getAmbiguous()))
                        .toList(),
                warnings);
    }

    private VolumePolicyStatus setPolicy(String wanted) throws InterruptedException {
        VolumeSettings.Policy policy = switch (wanted) {
            case "pinned" -> VolumeSettings.Policy.PINNED;
            case "docker" -> VolumeSettings.Policy.DOCKER;
            default -> throw new ApiException(400, "invalid volume policy \"" + wanted + "\": use pinned or docker");
        };
        VolumeSurveyor.Result found =
                policy == VolumeSettings.Policy.PINNED ? surveyor.forPolicy() : VolumeSurveyor.Result.NONE;
        clusterProvider.execute(command ->
                found.addTo(command).setUpdateVolume(UpdateVolume.newBuilder().setPolicy(policy)));
        return policy(clusterProvider.cluster().localState(), found.gaps());
    }

    private ClusterVolumeList list(ClusterVolumeList.Query query) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        VolumeListing listing;
        if (isAdministrator.getAsBoolean()) {
            listing = listing(state, List.of(), query.size());
        } else {
            List<String> names =
                    state.volumes().values().stream().map(VolumeRecord::getName).toList();
            listing = names.isEmpty() ? new VolumeListing(state, Map.of()) : listing(state, names, query.size());
        }
        return new ClusterVolumeList(
                listing.names(query.all()).stream().map(listing::describe).toList(), listing.gaps());
    }

    private VolumeDetails inspect(String name, boolean withSizes) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        VolumeRecord known = state.volumes().get(name);
        if (known == null && !isAdministrator.getAsBoolean()) {
            throw NodeVolumes.notFound(name);
        }
        VolumeListing listing = listing(state, List.of(name), withSizes);
        // No list has the record of a project's recipe, but it tells where the project is.
        if (!listing.names(true).contains(name) && (known == null || !known.hasProject())) {
            throw NodeVolumes.notFound(name);
        }
        return listing.describe(name);
    }

    private VolumeListing listing(ClusterState state, List<String> names, boolean withSizes)
            throws InterruptedException {
        NodeVolumes nodes = new NodeVolumes(clusterProvider.cluster());
        return new VolumeListing(
                state,
                withSizes
                        ? nodes.measure(state.nodes().values(), names)
                        : nodes.list(state.nodes().values(), names));
    }

    private RemovedData remove(TypedCall<RemovedData.VolumeQuery, ?, ?> call) throws InterruptedException {
        return new RemovedData(VolumeRemoval.run(clusterProvider, name(call), call.query()));
    }

    private VolumeOwnership release(String name) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null && state.dataRecords().get(name) != null) {
            return DataEndpoints.release(clusterProvider, name);
        }
        return change(name, ActivityKind.REMOVAL, () -> releaseCommand(name));
    }

    private Command.Builder releaseCommand(String name) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().localState();
        VolumeRecord volume = state.volumes().get(name);
        Node owner = volume == null ? null : state.nodes().get(volume.getNodeId());
        String missingOn = volume != null
                        && volume.getHostPath().isEmpty()
                        && owner != null
                        && inventory(owner, name).lacks(name)
                ? owner.getId()
                : "";
        return command(
                name,
                UpdateVolume.newBuilder()
                        .setRelease(UpdateVolume.Release.newBuilder().setMissingOn(missingOn)));
    }

    private VolumeOwnership adopt(String name, String reference) throws InterruptedException {
        if (reference.isEmpty()) {
            throw new ApiException(400, "Node is required: the node whose copy becomes the current one");
        }
        VolumeRecord before = clusterProvider.cluster().read().volumes().get(name);
        return change(
                name,
                ActivityKind.IMPORT,
                () -> adoptCommand(name, reference, before == null ? "" : before.getNodeId()));
    }

    /** @param ownerId the volume's owner when the request arrived */
    private Command.Builder adoptCommand(String name, String reference, String ownerId) throws InterruptedException {
        Node node = ObjectLookup.findReadyNode(clusterProvider.cluster().localState(), reference);
        Inventory inventory = inventory(node, name);
        ClusterState state = clusterProvider.cluster().localState();
        VolumeRecord volume = state.volumes().get(name);
        if (volume != null && !List.of("", ownerId, node.getId()).contains(volume.getNodeId())) {
            throw new ApiException(
                    409,
                    "node " + VolumeRecords.ownerName(state, volume) + " became the owner of volume " + name
                            + " while this request waited; to use the copy on node " + DisplayFormat.name(node)
                            + " instead, repeat the command");
        }
        // The leader fails over to a periodic copy, which is not yet a volume or a path there.
        boolean standby = volume != null
                && PeriodicCopies.copy(volume).getLocation().getNodeId().equals(node.getId());
        if (volume != null && !volume.getHostPath().isEmpty()) {
            if (!standby && !surveyor.hasCopy(node, volume)) {
                throw new ApiException(
                        404,
                        "node " + DisplayFormat.name(node) + " does not report the path " + volume.getHostPath()
                                + "; copy it there, and check that the node runs Skep");
            }
        } else if (!standby && inventory.lacks(name) && (volume == null || !Replicas.isHolder(volume, node.getId()))) {
            throw new ApiException(404, "node " + DisplayFormat.name(node) + " has no volume " + name);
        }
        LocalVolume local = inventory.volumes().get(name);
        if (local != null && local.getExternal()) {
            throw new ApiException(400, "volume " + name + " cannot be pinned: it has a driver or a device");
        }
        return command(
                name,
                UpdateVolume.newBuilder()
                        .setAdopt(UpdateVolume.Adopt.newBuilder().setNodeId(node.getId())));
    }

    private Inventory inventory(Node node, String name) throws InterruptedException {
        return Objects.requireNonNull(new NodeVolumes(clusterProvider.cluster())
                .list(List.of(node), List.of(name))
                .get(node.getId()));
    }

    private static Command.Builder command(String name, UpdateVolume.Builder change) {
        return Command.newBuilder().setUpdateVolume(change.setName(name));
    }

    /** Responds with the changed record and the nodes that now have a stale copy. */
    private VolumeOwnership change(String name, ActivityKind kind, ActivityTurns.CommandFactory command)
            throws InterruptedException {
        var _ = ActivityTurns.execute(clusterProvider.cluster(), Activity.of(kind, name), command);
        ClusterState state = clusterProvider.cluster().localState();
        VolumeRecord volume = Objects.requireNonNullElse(state.volumes().get(name), VolumeRecord.getDefaultInstance());
        return new VolumeOwnership(
                VolumeRecords.ownerName(state, volume),
                volume.getGeneration(),
                false,
                Stream.concat(
                                volume.getStaleCopiesList().stream().map(StaleCopy::getNodeId),
                                Replicas.kept(volume).stream().map(RetiredReplica::getNodeId))
                        .distinct()
                        .map(nodeId -> Nodes.name(state, nodeId))
                        .toList());
    }

    /** Passes a request about a volume's files to a node, and returns its response. */
    static Reply forward(ClusterAccess cluster, Call call, Node node, RouteCall<?, ?, ?> target, Router.InputMode input)
            throws InterruptedException {
        String name = DisplayFormat.name(node);
        String unreachable = NodeVolumes.unreachable(node);
        if (unreachable != null) {
            throw new ApiException(503, unreachable);
        }
        String uri = target.uri();
        NodeCallStream<NodeRequest, NodeAnswer> stream =
                NodeRequests.open(cluster, node, target.route().method(), uri);
        return ForwardedCall.forward(uri, input, call, stream, name);
    }
}
