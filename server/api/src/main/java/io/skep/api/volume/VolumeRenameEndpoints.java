package io.skep.api.volume;

import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.volume.RenameDetails;
import io.skep.apitypes.volume.SetAsideCopy;
import io.skep.apitypes.volume.StartedRename;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.volume.OldData;
import io.skep.control.data.DataUsers;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.backup.VolumeJobs;
import io.skep.control.data.rename.VolumeRenames;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.Nodes;
import io.skep.engine.volume.Volumes;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ActivityTurns;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.operations.volume.NodeVolumes;
import io.skep.operations.volume.NodeVolumes.Inventory;
import io.skep.operations.volume.VolumeRemoval;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Command;
import io.skep.wire.LocalVolume;
import io.skep.wire.Node;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeRename;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** {@code /skep/volumes/{name}/rename}: starts and follows the rename of a volume. A Skep extension. */
final class VolumeRenameEndpoints {
    private static final Duration WAIT_MAX = Duration.ofSeconds(5);

    private final ClusterProvider clusterProvider;

    VolumeRenameEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    void addTo(Router router) {
        router.add(
                VolumeRoutes.RENAME,
                call -> start(ClusterVolumeEndpoints.name(call), call.body().name()));
        router.add(VolumeRoutes.SET_ASIDE, call -> setAside(ClusterVolumeEndpoints.name(call), call.body()));
        router.add(VolumeRoutes.RENAME_STATUS, call -> inspect(ClusterVolumeEndpoints.name(call), call.query()));
    }

    private StartedRename start(String from, String newName) throws InterruptedException {
        String to = ClusterVolumeEndpoints.checkedName(newName);
        VolumeRecord volume = clusterProvider.cluster().read().volumes().get(from);
        String id = ActivityTurns.execute(
                        clusterProvider.cluster(),
                        Activity.ofStack(ActivityKind.RENAME, "", List.of(from, to)),
                        () -> command(from, to))
                .getId();
        return new StartedRename(id, volume != null && (volume.hasLastBackup() || VolumeJobs.isActive(volume)));
    }

    private Command.Builder command(String from, String to) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        VolumeRecord volume = state.volumes().get(from);
        VolumeRename request = volume != null && VolumeRenames.isActive(volume)
                ? volume.getRename().toBuilder()
                        .setFrom(from)
                        .setTo(to)
                        .clearSetAside()
                        .build()
                : request(state, from, to);
        return Command.newBuilder()
                .setUpdateVolume(UpdateVolume.newBuilder().setName(from).setRename(request));
    }

    private VolumeRename request(ClusterState state, String from, String to) throws InterruptedException {
        Node node = holder(state, from);
        Inventory inventory = inventory(node, List.of());
        if (inventory.error() != null) {
            throw new ApiException(409, "cannot rename volume " + from + ": " + inventory.error());
        }
        return request(state, inventory, from, to).build();
    }

    private static VolumeRename.Builder request(ClusterState state, Inventory inventory, String from, String to) {
        return VolumeRename.newBuilder()
                .setFrom(from)
                .setTo(to)
                .setNodeId(inventory.node().getId())
                .setKeptName(oldDataName(state, inventory, to));
    }

    private static String oldDataName(ClusterState state, Inventory inventory, String name) {
        return OldData.unused(
                OldData.volumeName(name, OldData.replacedSuffix()),
                each -> !inventory.lacks(each) || state.volumes().get(each) != null);
    }

    private SetAsideCopy setAside(String name, SetAsideCopy.Request copy) throws InterruptedException {
        if (copy.node().isEmpty()) {
            throw new ApiException(400, "Node is required: the node whose copy becomes old data");
        }
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState state = cluster.read();
        DataUsers.requireUnused(state, name);
        Node node = ObjectLookup.find(state, Kind.NODE, copy.node());
        Inventory inventory = inventory(node, List.of());
        LocalVolume local = inventory.volumes().get(name);
        VolumeRecord volume = state.volumes().get(name);
        if (inventory.error() != null) {
            throw new ApiException(409, "cannot keep volume " + name + " as old data: " + inventory.error());
        } else if (volume != null && VolumeRemoval.keepers(volume).findAny().isPresent()) {
            throw new ApiException(
                    409, "cannot keep volume " + name + " as old data: a failover has left another copy of it");
        } else if ((local == null && (volume == null || !Replicas.hasReplicas(volume)))
                || (local != null && local.getDriver().equals(Volumes.LOCAL) && local.containsOptions("device"))) {
            // The files on a device stay when its volume is deleted.
            return new SetAsideCopy("", "");
        } else if (local != null && !local.getDriver().equals(Volumes.LOCAL)) {
            throw new ApiException(
                    409, "cannot keep volume " + name + " as old data: it has the driver " + local.getDriver());
        }
        if (volume != null
                && !Replicas.hasReplicas(volume)
                && !volume.getPeriodic().hasSet()
                && (volume.getAmbiguous() || !volume.getNodeId().equals(node.getId()))) {
            // Only the current copy can be renamed.
            var _ = ActivityTurns.execute(
                    cluster,
                    Activity.of(ActivityKind.IMPORT, name),
                    Command.newBuilder()
                            .setUpdateVolume(UpdateVolume.newBuilder()
                                    .setName(name)
                                    .setAdopt(UpdateVolume.Adopt.newBuilder().setNodeId(node.getId()))));
        }
        String to = oldDataName(state, inventory, name);
        VolumeRename.Builder rename = request(state, inventory, name, to)
                .setSetAside(VolumeRename.SetAside.newBuilder().setStack(copy.stack()));
        String id = ActivityTurns.execute(
                        cluster,
                        Activity.ofStack(ActivityKind.RENAME, "", List.of(name, to)),
                        Command.newBuilder()
                                .setUpdateVolume(
                                        UpdateVolume.newBuilder().setName(name).setRename(rename)))
                .getId();
        return new SetAsideCopy(id, to);
    }

    private Node holder(ClusterState state, String name) throws InterruptedException {
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null || volume.getAmbiguous()) {
            return onlyHolder(state, name);
        }
        Node owner = state.nodes().get(volume.getNodeId());
        if (owner == null) {
            String cause = !volume.getRenamedTo().isEmpty()
                    ? "it was already renamed to " + volume.getRenamedTo()
                    : volume.getNodeId().isEmpty() ? "no node has its data" : "its node was removed from the swarm";
            throw new ApiException(409, "cannot rename volume " + name + ": " + cause + "; see \"skep volume ls\"");
        }
        return owner;
    }

    private Node onlyHolder(ClusterState state, String name) throws InterruptedException {
        List<Node> holders = new NodeVolumes(clusterProvider.cluster())
                .list(state.nodes().values(), List.of(name)).values().stream()
                        .filter(inventory -> inventory.volumes().containsKey(name))
                        .map(Inventory::node)
                        .toList();
        if (holders.isEmpty()) {
            throw NodeVolumes.notFound(name);
        } else if (holders.size() > 1) {
            throw new ApiException(
                    409,
                    "cannot rename volume " + name + ": several nodes have a copy; choose one with \"skep volume adopt "
                            + name + " --node NODE\"");
        }
        return holders.getFirst();
    }

    private Inventory inventory(Node node, List<String> names) throws InterruptedException {
        return Objects.requireNonNull(new NodeVolumes(clusterProvider.cluster())
                .list(List.of(node), names)
                .get(node.getId()));
    }

    /** Waits a few seconds for the end of the rename {@code id} to the name {@code to}. */
    private RenameDetails inspect(String from, RenameDetails.Query query) throws InterruptedException {
        List<String> names = List.of(from, ClusterVolumeEndpoints.checkedName(query.to()));
        String id = query.id();
        ClusterAccess cluster = clusterProvider.cluster();
        var _ = cluster.read();
        ClusterState state = cluster.awaitLocalState(
                each -> {
                    VolumeRecord volume = recordWith(each, names, id);
                    return volume == null || !VolumeRenames.isActive(volume);
                },
                WAIT_MAX);
        VolumeRecord volume = recordWith(state, names, id);
        if (volume == null) {
            throw new ApiException(404, "the result of this rename is no longer known; see \"skep volume ls\"");
        }
        VolumeRename rename = volume.getRename();
        Node node = state.nodes().get(rename.getNodeId());
        boolean kept = rename.getPhaseValue() >= VolumeRename.Phase.COMPLETED_VALUE
                && node != null
                && inventory(node, List.of(rename.getKeptName())).volumes().containsKey(rename.getKeptName());
        Map<String, Set<String>> services = DataUsers.serviceNames(state);
        RenameDetails.Phase phase = switch (rename.getPhase()) {
            case STOPPING -> RenameDetails.Phase.STOPPING;
            case RENAMING -> RenameDetails.Phase.RENAMING;
            case COMPLETED -> RenameDetails.Phase.COMPLETED;
            case FAILED -> RenameDetails.Phase.FAILED;
            case UNRECOGNIZED -> RenameDetails.Phase.UNKNOWN;
        };
        return new RenameDetails(
                phase,
                rename.getError(),
                node == null ? rename.getNodeId() : DisplayFormat.name(node),
                node == null || NodeVolumes.unreachable(node) != null,
                kept ? rename.getKeptName() : "",
                side(state, rename.getFrom(), services),
                side(state, rename.getTo(), services));
    }

    /** Either record may be gone once the rename has ended. */
    private static @Nullable VolumeRecord recordWith(ClusterState state, List<String> names, String id) {
        return names.stream()
                .flatMap(name -> Stream.ofNullable(state.volumes().get(name)))
                .filter(volume ->
                        volume.hasRename() && volume.getRename().getId().equals(id))
                .findFirst()
                .orElse(null);
    }

    private static RenameDetails.Side side(ClusterState state, String name, Map<String, Set<String>> services) {
        VolumeRecord volume = Objects.requireNonNullElse(state.volumes().get(name), VolumeRecord.getDefaultInstance());
        return new RenameDetails.Side(
                List.copyOf(services.getOrDefault(name, Set.of())),
                volume.getStaleCopiesList().stream()
                        .map(copy -> Nodes.name(state, copy.getNodeId()))
                        .toList());
    }
}
