package io.skep.api.volume;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.backend.ObjectLookup;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.volume.NodeVolumes.Inventory;
import io.skep.control.volume.Replicas;
import io.skep.control.volume.VolumeRecords;
import io.skep.control.volume.VolumeWarnings;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.LocalVolume;
import io.skep.wire.Node;
import io.skep.wire.RetiredReplica;
import io.skep.wire.StaleCopy;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSettings;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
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
        router.add(
                "GET",
                "/skep/volume-policy",
                _ -> policy(clusterProvider.cluster().read(), List.of()));
        router.add("POST", "/skep/volume-policy", this::setPolicy);
        router.add("GET", "/skep/volumes", this::list);
        router.add("GET", "/skep/volumes/{name}", this::inspect);
        router.add("DELETE", "/skep/volumes/{name}", this::remove);
        router.add("POST", "/skep/volumes/{name}/release", this::release);
        router.add("POST", "/skep/volumes/{name}/adopt", this::adopt);
        VolumeComparisonEndpoints.addToManager(router, clusterProvider, isAdministrator);
        new DataEndpoints(clusterProvider).addTo(router);
        new VolumeMoveEndpoints(clusterProvider).addTo(router);
        new VolumeRenameEndpoints(clusterProvider).addTo(router);
        new VolumeReplicationEndpoints(clusterProvider).addTo(router);
        new VolumeTransferEndpoints(clusterProvider).addTo(router);
    }

    static ApiException notFound(String name) {
        return new ApiException(404, "no such volume: " + name + "; see \"skep volume ls\"");
    }

    /** Returns the volume name in a request's path. */
    static String name(Call call) {
        return checkedName(call.path("name"));
    }

    static String checkedName(String name) {
        if (!NAME.matcher(name).matches()) {
            throw new ApiException(400, "invalid volume name: only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed, up to 255");
        }
        return name;
    }

    private static Reply policy(ClusterState state, List<String> gaps) {
        List<VolumeRecord> volumes = state.volumes().values().stream()
                .sorted(Comparator.comparing(VolumeRecord::getName))
                .toList();
        List<String> warnings = new ArrayList<>();
        volumes.stream()
                .filter(VolumeRecord::getAmbiguous)
                .forEach(volume -> warnings.add(VolumeWarnings.ambiguity(state, volume)));
        gaps.forEach(gap -> warnings.add(gap + "; only its task history was searched for copies"));
        return Reply.json(JsonOut.object(out -> {
            out.text("Policy", VolumeRecords.settings(state).getPolicy().name().toLowerCase(Locale.ROOT));
            out.array("Volumes", volumes, (item, volume) -> {
                item.text("Name", volume.getName());
                item.text("Node", VolumeRecords.ownerName(state, volume));
                item.flag("Ambiguous", volume.getAmbiguous());
            });
            out.texts("Warnings", warnings);
        }));
    }

    private Reply setPolicy(Call call) throws InterruptedException {
        String wanted = call.json().text("Policy");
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

    private Reply list(Call call) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        VolumeListing listing;
        if (isAdministrator.getAsBoolean()) {
            listing = listing(state, List.of(), call.flag("size"));
        } else {
            List<String> names =
                    state.volumes().values().stream().map(VolumeRecord::getName).toList();
            listing = names.isEmpty() ? new VolumeListing(state, Map.of()) : listing(state, names, call.flag("size"));
        }
        return Reply.json(JsonOut.object(out -> {
            out.array("Volumes", listing.names(call.flag("all")), listing::write);
            out.texts("Warnings", listing.gaps());
        }));
    }

    private Reply inspect(Call call) throws InterruptedException {
        String name = name(call);
        ClusterState state = clusterProvider.cluster().read();
        if (state.volumes().get(name) == null && !isAdministrator.getAsBoolean()) {
            throw notFound(name);
        }
        VolumeListing listing = listing(state, List.of(name), call.flag("size"));
        if (!listing.names(true).contains(name)) {
            throw notFound(name);
        }
        return Reply.json(JsonOut.object(out -> listing.write(out, name)));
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

    private Reply remove(Call call) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        VolumeRemoval removal = new VolumeRemoval(clusterProvider, state, name(call), call.flag("force"));
        if (call.query("node").isEmpty()) {
            removal.removeAll();
        } else {
            removal.removeFrom(ObjectLookup.find(state, Kind.NODE, call.query("node")));
        }
        return Reply.json(JsonOut.object(out -> out.texts("Warnings", removal.warnings())));
    }

    private Reply release(Call call) throws InterruptedException {
        String name = name(call);
        ClusterState state = clusterProvider.cluster().read();
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null && state.dataRecords().get(name) != null) {
            return DataEndpoints.release(clusterProvider, name);
        }
        Node owner = volume == null ? null : state.nodes().get(volume.getNodeId());
        String missingOn = volume != null
                        && volume.getHostPath().isEmpty()
                        && owner != null
                        && inventory(owner, name).lacks(name)
                ? owner.getId()
                : "";
        return change(
                name,
                UpdateVolume.newBuilder()
                        .setRelease(UpdateVolume.Release.newBuilder().setMissingOn(missingOn)));
    }

    private Reply adopt(Call call) throws InterruptedException {
        String name = name(call);
        String reference = call.json().text("Node");
        if (reference.isEmpty()) {
            throw new ApiException(400, "Node is required: the node whose copy becomes the current one");
        }
        Node node = ObjectLookup.findReadyNode(clusterProvider.cluster().read(), reference);
        Inventory inventory = inventory(node, name);
        VolumeRecord volume = clusterProvider.cluster().localState().volumes().get(name);
        if (volume != null && !volume.getHostPath().isEmpty()) {
            if (!surveyor.hasCopy(node, volume)) {
                throw new ApiException(
                        404,
                        "node " + DisplayFormat.name(node) + " does not report the path " + volume.getHostPath()
                                + "; copy it there, and check that the node runs the current Skep");
            }
        } else if (inventory.lacks(name) && (volume == null || !Replicas.isHolder(volume, node.getId()))) {
            throw new ApiException(404, "node " + DisplayFormat.name(node) + " has no volume " + name);
        }
        LocalVolume local = inventory.volumes().get(name);
        if (local != null && local.getExternal()) {
            throw new ApiException(400, "volume " + name + " cannot be pinned: it has a driver or a device");
        }
        return change(
                name,
                UpdateVolume.newBuilder()
                        .setAdopt(UpdateVolume.Adopt.newBuilder().setNodeId(node.getId())));
    }

    private Inventory inventory(Node node, String name) throws InterruptedException {
        return Objects.requireNonNull(new NodeVolumes(clusterProvider.cluster())
                .list(List.of(node), List.of(name))
                .get(node.getId()));
    }

    /** Responds with the changed record and the nodes that now have a stale copy. */
    private Reply change(String name, UpdateVolume.Builder change) {
        clusterProvider.execute(command -> command.setUpdateVolume(change.setName(name)));
        ClusterState state = clusterProvider.cluster().localState();
        VolumeRecord volume = Objects.requireNonNullElse(state.volumes().get(name), VolumeRecord.getDefaultInstance());
        return Reply.json(JsonOut.object(out -> {
            out.text("Node", VolumeRecords.ownerName(state, volume));
            out.number("Generation", volume.getGeneration());
            out.texts(
                    "StaleCopies",
                    Stream.concat(
                                    volume.getStaleCopiesList().stream().map(StaleCopy::getNodeId),
                                    Replicas.kept(volume).stream().map(RetiredReplica::getNodeId))
                            .distinct()
                            .map(nodeId -> VolumeRecords.nodeName(state, nodeId))
                            .toList());
        }));
    }
}
