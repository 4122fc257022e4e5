package io.skep.api.volume;

import com.google.protobuf.ByteString;
import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.None;
import io.skep.apitypes.RouteCall;
import io.skep.apitypes.volume.ImportedVolume;
import io.skep.apitypes.volume.LocalVolumeCalls;
import io.skep.apitypes.volume.VolumeExportQuery;
import io.skep.apitypes.volume.VolumeImportQuery;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.OldDataAdvice;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.manager.ClusterAccess;
import io.skep.manager.LeasedActivity;
import io.skep.operations.ActivityTurns;
import io.skep.operations.ClusterProvider;
import io.skep.operations.NodeRequests;
import io.skep.operations.ObjectLookup;
import io.skep.operations.volume.LeasedNodeCall;
import io.skep.operations.volume.NodeVolumes;
import io.skep.operations.volume.StoppingTasks;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Imports and exports the data of a volume, from and to the client or a directory of a node.
 *
 * <p>An import has two requests. The first assembles and verifies the data beside the volume, and can be repeated to
 * resume. The second makes it the volume's data, and pins the volume to that node. One activity covers both.
 */
final class VolumeTransferEndpoints {
    private final ClusterProvider clusterProvider;

    VolumeTransferEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    void addTo(Router router) {
        router.add(VolumeRoutes.IMPORT, Router.InputMode.CONNECTION, this::receive);
        router.add(VolumeRoutes.COMMIT_IMPORT, call -> commit(ClusterVolumeEndpoints.name(call), call.query()));
        router.add(VolumeRoutes.EXPORT, Router.InputMode.CONNECTION, this::send);
    }

    private Reply receive(TypedCall<VolumeImportQuery, ?, ?> call) throws InterruptedException {
        VolumeImportQuery query = call.query();
        String name = ClusterVolumeEndpoints.name(call);
        requireReplaceable(StoppingTasks.await(clusterProvider.cluster(), name, query.path()), name);
        return transfer(
                call.raw(),
                Activity.of(ActivityKind.IMPORT, name),
                query.path().isEmpty(),
                () -> planImport(name, query));
    }

    private Plan planImport(String name, VolumeImportQuery query) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        requireReplaceable(state, name);
        Node node = namedOrOwner(query.node(), query.path(), state, name);
        if (node == null) {
            List<Node> holders = holders(state, name);
            node = holders.isEmpty()
                    ? ObjectLookup.find(state, Kind.NODE, clusterProvider.nodeId())
                    : only(holders, name);
        }
        requireNoIdleReplica(state, name, node);
        return new Plan(
                node, LocalVolumeCalls.IMPORT.at(name).withQuery(new VolumeImportQuery(node.getId(), query.path())));
    }

    private ImportedVolume commit(String name, ImportedVolume.Receipt receipt) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        Activity request = Activity.of(ActivityKind.IMPORT, name);
        try (LeasedActivity lease =
                ActivityTurns.await(cluster, LeasedActivity.resume(cluster, request, TransferRelay.leaseId(receipt)))) {
            return install(name, TransferRelay.withoutLease(receipt), lease);
        }
    }

    private ImportedVolume install(String name, ImportedVolume.Receipt receipt, LeasedActivity lease)
            throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        requireReplaceable(state, name);
        Node node = ObjectLookup.find(state, Kind.NODE, receipt.node());
        requireNoIdleReplica(state, name, node);
        // No task may start on the data that is about to be replaced.
        lease.stopTasks();
        String kept;
        try {
            kept = NodeRequests.send(
                            clusterProvider.cluster(),
                            node,
                            LocalVolumeCalls.COMMIT_IMPORT.at(name).withQuery(receipt),
                            ByteString.EMPTY)
                    .toStringUtf8();
        } catch (IOException e) {
            throw new ApiException(
                    409, "failed to install the data on node " + DisplayFormat.name(node) + ": " + e.getMessage());
        }
        var _ = lease.execute(Command.newBuilder()
                .setUpdateVolume(UpdateVolume.newBuilder()
                        .setName(name)
                        .setAdopt(UpdateVolume.Adopt.newBuilder().setNodeId(node.getId()))));
        ClusterState after = clusterProvider.cluster().localState();
        VolumeRecord volume = Objects.requireNonNullElse(after.volumes().get(name), VolumeRecord.getDefaultInstance());
        return new ImportedVolume(
                DisplayFormat.name(node),
                kept,
                volume.getStaleCopiesList().stream()
                        .map(copy -> Nodes.name(after, copy.getNodeId()))
                        .toList());
    }

    private Reply send(TypedCall<VolumeExportQuery, ?, ?> call) throws InterruptedException {
        VolumeExportQuery query = call.query();
        String name = ClusterVolumeEndpoints.name(call);
        List<String> data = query.path().startsWith("/") ? List.of(name, query.path()) : List.of(name);
        return transfer(
                call.raw(),
                Activity.ofStack(ActivityKind.EXPORT, "", data),
                query.path().isEmpty(),
                () -> planExport(name, query));
    }

    private Plan planExport(String name, VolumeExportQuery query) throws InterruptedException {
        ClusterState state = StoppingTasks.await(clusterProvider.cluster(), name, query.path());
        Node node = namedOrOwner(query.node(), query.path(), state, name);
        if (node == null) {
            node = onlyHolder(state, name);
        }
        VolumeRecord volume = state.volumes().get(name);
        if (volume != null
                && !volume.getNodeId().isEmpty()
                && !volume.getNodeId().equals(node.getId())) {
            throw new ApiException(
                    409,
                    "the data of volume " + name + " is on node " + VolumeRecords.ownerName(state, volume)
                            + "; export it to a directory of that node, or without --node to this computer");
        }
        if (volume != null && !volume.getHostPath().isEmpty()) {
            return new Plan(
                    node,
                    LocalVolumeCalls.EXPORT_HOST_PATH
                            .at(name)
                            .withQuery(new LocalVolumeCalls.HostPathExportQuery(
                                    volume.getHostPath(), query.path(), query.replace())));
        }
        return new Plan(
                node,
                LocalVolumeCalls.EXPORT
                        .at(name)
                        .withQuery(new VolumeExportQuery(node.getId(), query.path(), query.replace())));
    }

    private static @Nullable Node namedOrOwner(String node, String path, ClusterState state, String name) {
        if (!node.isEmpty()) {
            return ObjectLookup.findReadyNode(state, node);
        }
        if (!path.isEmpty()) {
            throw new ApiException(400, "path requires node: the node that has the directory");
        }
        VolumeRecord volume = state.volumes().get(name);
        return volume == null ? null : state.nodes().get(volume.getNodeId());
    }

    /** Returns the node that has a volume without an owner. */
    Node onlyHolder(ClusterState state, String name) throws InterruptedException {
        return only(holders(state, name), name);
    }

    private List<Node> holders(ClusterState state, String name) throws InterruptedException {
        List<NodeVolumes.Inventory> found = new NodeVolumes(clusterProvider.cluster())
                .list(state.nodes().values(), List.of(name)).values().stream()
                        .filter(inventory -> inventory.volumes().containsKey(name))
                        .toList();
        boolean allVacant = found.stream().noneMatch(inventory -> inventory.hasData(name));
        return found.stream()
                .filter(inventory -> allVacant || inventory.hasData(name))
                .map(NodeVolumes.Inventory::node)
                .toList();
    }

    private static Node only(List<Node> holders, String name) {
        if (holders.isEmpty()) {
            throw NodeVolumes.notFound(name);
        }
        if (holders.size() > 1) {
            throw new ApiException(
                    409,
                    "volume " + name + " has no owner and exists on several nodes ("
                            + String.join(
                                    ", ",
                                    holders.stream().map(DisplayFormat::name).toList())
                            + "); choose one with \"skep volume adopt " + name + " --node NODE\"");
        }
        return holders.getFirst();
    }

    private static void requireNoBind(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        if (volume != null && !volume.getHostPath().isEmpty()) {
            throw new ApiException(
                    400,
                    "volume " + name + " is the host path " + volume.getHostPath() + " on node "
                            + VolumeRecords.ownerName(state, volume) + "; copy the files there directly");
        }
    }

    /** The adoption that ends an import would choose that replica instead of the imported data. */
    private static void requireNoIdleReplica(ClusterState state, String name, Node node) {
        VolumeRecord volume = state.volumes().get(name);
        if (volume != null
                && Replicas.isHolder(volume, node.getId())
                && !(Replicas.isReplicated(volume) && volume.getNodeId().equals(node.getId()))) {
            String holder = ShellWords.quote(DisplayFormat.name(node));
            throw new ApiException(
                    409,
                    Replicas.pair(volume).getStandbyId().equals(node.getId())
                            ? "node " + DisplayFormat.name(node) + " is the standby of volume " + name
                                    + "; import on its primary, or first run \"skep volume move " + name + " --to "
                                    + holder + "\""
                            : "node " + DisplayFormat.name(node) + " keeps a replica with old data of volume " + name
                                    + ", which " + OldDataAdvice.MAY_BE_NEWEST + "; import on another node, or "
                                    + OldDataAdvice.DISPOSAL);
        }
    }

    /** Reads all tasks, because those of a volume that is not pinned have no claim on it. */
    private static void requireReplaceable(ClusterState state, String name) {
        requireNoBind(state, name);
        VolumeRecord volume = state.volumes().get(name);
        if (volume != null && volume.getKind() == VolumeRecord.Kind.SHARED) {
            throw new ApiException(
                    400, "volume " + name + " is shared; copy the files to its directory in shared-volume-root");
        }
        for (Task task : state.tasks().values()) {
            if (!task.getNodeId().isEmpty()
                    && !TaskStates.isTerminal(task)
                    && NamedMount.of(task).stream()
                            .anyMatch(mount -> mount.name().equals(name))) {
                String service = task.getServiceAnnotations().getName();
                throw new ApiException(
                        409,
                        "volume " + name + " is in use by service " + service
                                + "; stop it first, for example with \"skep stop " + service + "\"");
            }
        }
    }

    /** The node of a transfer, and the request to it. */
    private record Plan(Node node, RouteCall<?, ?, ?> target) {}

    private interface Planner {
        Plan plan() throws InterruptedException;
    }

    /**
     * Waits for a transfer's turn, and relays it.
     *
     * @param withClient whether the client sends or receives the data
     * @param planner runs after the wait, during which the volume may move
     */
    private Reply transfer(Call call, Activity request, boolean withClient, Planner planner)
            throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        LeasedActivity lease = ActivityTurns.take(cluster, request, "");
        try {
            Plan plan = planner.plan();
            Reply reply = ClusterVolumeEndpoints.forward(
                    cluster, call, plan.node(), plan.target(), Router.InputMode.CONNECTION);
            if (!(reply instanceof Reply.Hijacked(Reply.HijackHandler body))) {
                lease.close();
                return reply;
            }
            return new Reply.Hijacked(client -> {
                TransferRelay relay = new TransferRelay(client, lease);
                try (lease) {
                    var _ = new LeasedNodeCall(cluster, lease, plan.node())
                            .run(
                                    () -> {
                                        body.serve(relay);
                                        return None.NONE;
                                    },
                                    () -> withClient && relay.isSilent());
                }
            });
        } catch (InterruptedException | RuntimeException e) {
            lease.close();
            throw e;
        }
    }
}
