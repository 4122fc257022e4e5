package io.skep.api.volume;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.backend.ObjectLookup;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.common.MountLabels;
import io.skep.common.files.ShippedFiles;
import io.skep.control.volume.DataRecords;
import io.skep.control.volume.VolumeRecords;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * {@code /skep/data}: the volumes and host paths that the mounts of stacks have used. It also releases and forgets host
 * paths, which cannot be named in the path of {@code /skep/volumes}. A Skep extension.
 */
final class DataEndpoints {
    private final ClusterProvider clusterProvider;

    DataEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    private record Row(DataRecord data, DataUse use) {}

    void addTo(Router router) {
        router.add("GET", "/skep/data", this::list);
        router.add("DELETE", "/skep/data", this::forget);
        router.add("POST", "/skep/data/release", call -> release(clusterProvider, hostPath(call)));
    }

    private Reply list(Call call) {
        ClusterState state = clusterProvider.cluster().read();
        String stack = call.query("stack");
        List<Row> rows = new ArrayList<>();
        for (DataRecord data : DataRecords.all(state)) {
            data.getUsesList().stream()
                    .filter(use -> stack.isEmpty() || use.getStack().equals(stack))
                    .forEach(use -> rows.add(new Row(data, use)));
        }
        return Reply.json(JsonOut.object(out -> out.array("Mounts", rows, (item, row) -> write(item, state, row))));
    }

    private static void write(JsonOut out, ClusterState state, Row row) {
        String source = row.data().getSource();
        DataUse use = row.use();
        VolumeRecord pinning = DataRecords.isLatestCopy(use) ? DataRecords.pinning(state, source, use) : null;
        out.text("Stack", use.getStack());
        out.text("Service", use.getService());
        out.text("Target", use.getTarget());
        out.numberOrOmit("Slot", use.getSlot());
        out.text("Type", DataRecords.isHostPath(source) ? "bind" : "volume");
        out.text("Source", source);
        out.textOrOmit("Subpath", use.getSubpath());
        out.textOrOmit("ProjectPath", pinning == null ? "" : ShippedFiles.projectPath(source, pinning.getLabelsMap()));
        // A pinned volume may have been moved, restored or released since its last task.
        out.text("Node", pinning == null ? DataRecords.nodeName(state, use) : VolumeRecords.ownerName(state, pinning));
        out.text("NodeID", pinning == null ? use.getNodeId() : pinning.getNodeId());
        out.text("Status", use.getState().name().toLowerCase(Locale.ROOT));
        if (use.hasSince()) {
            out.time("Since", use.getSince());
        }
        out.flag("InUse", DataRecords.isActive(use));
        out.flag("Pinned", pinning != null);
        out.flag("PerNode", use.getPerNode());
        out.flag("Shared", row.data().getShared());
        out.flag("Missing", use.getMissing());
    }

    /** Releases data that is not pinned, and responds with the nodes that keep a copy. */
    static Reply release(ClusterProvider clusterProvider, String source) {
        clusterProvider.execute(command -> command.setUpdateVolume(
                UpdateVolume.newBuilder().setName(source).setRelease(UpdateVolume.Release.getDefaultInstance())));
        ClusterState state = clusterProvider.cluster().localState();
        return Reply.json(JsonOut.object(out -> {
            out.flag("Unpinned", true);
            out.texts(
                    "StaleCopies",
                    DataRecords.uses(state, source).stream()
                            .filter(use -> use.getState() == DataUse.State.RELEASED)
                            .map(use -> DataRecords.nodeName(state, use))
                            .distinct()
                            .toList());
        }));
    }

    private Reply forget(Call call) {
        String path = hostPath(call);
        ClusterState state = clusterProvider.cluster().read();
        if (state.dataRecords().get(path) == null) {
            throw new ApiException(404, "no stack is known to have used host path " + path + "; see \"skep status\"");
        }
        UpdateVolume.Builder change = UpdateVolume.newBuilder().setName(path);
        if (call.query("node").isEmpty()) {
            change.setRemove(UpdateVolume.Remove.getDefaultInstance());
        } else {
            change.getRemoveCopyBuilder()
                    .setNodeId(ObjectLookup.find(state, Kind.NODE, call.query("node"))
                            .getId());
        }
        clusterProvider.execute(command -> command.setUpdateVolume(change));
        return Reply.json(JsonOut.object(out -> out.texts(
                "Warnings", List.of("the host path " + path + " was kept; Skep deletes no source of a bind mount"))));
    }

    private static String hostPath(Call call) {
        String path = call.query("path");
        if (!DataRecords.isHostPath(path)) {
            throw new ApiException(400, "invalid path \"" + path + "\": give the absolute source of a bind mount");
        }
        return MountLabels.normalized(path);
    }
}
