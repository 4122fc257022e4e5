package io.skep.api.volume;

import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.volume.RemovedData;
import io.skep.apitypes.volume.StackDataRoutes;
import io.skep.apitypes.volume.UsedData;
import io.skep.apitypes.volume.VolumeOwnership;
import io.skep.common.Times;
import io.skep.common.files.ShippedFiles;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.data.DataUsers;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.volume.RecordedMounts;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.ConvertedBinds;
import io.skep.control.model.Nodes;
import io.skep.operations.ActivityTurns;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.operations.volume.VolumeRemoval;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.ConvertedPath;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * {@code /skep/data}: the volumes and host paths that the mounts of stacks have used. It also releases and forgets host
 * paths, which cannot be named in the path of {@code /skep/volumes}. A Skep extension.
 */
final class DataEndpoints {
    private final ClusterProvider clusterProvider;

    DataEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    void addTo(Router router) {
        router.add(StackDataRoutes.LIST, call -> list(call.query().stack()));
        router.add(StackDataRoutes.FORGET, call -> forget(call.query()));
        router.add(
                StackDataRoutes.RELEASE,
                call -> release(clusterProvider, hostPath(call.query().path())));
    }

    private UsedData list(String stack) {
        ClusterState state = clusterProvider.cluster().read();
        List<UsedData.Mount> mounts = new ArrayList<>();
        for (DataRecord data : RecordedMounts.records(state)) {
            data.getUsesList().stream()
                    .filter(use -> stack.isEmpty() || use.getStack().equals(stack))
                    .forEach(use -> mounts.add(describe(state, data, use)));
        }
        List<UsedData.Converted> converted = new ArrayList<>();
        for (VolumeRecord volume : ConvertedBinds.all(state)) {
            ConvertedPath path = volume.getProtection().getConverted();
            if (stack.isEmpty() || path.getStack().equals(stack)) {
                converted.add(new UsedData.Converted(
                        path.getStack(),
                        path.getHostPath(),
                        path.getProjectDirectory(),
                        volume.getName(),
                        ConvertedBinds.labels(path)));
            }
        }
        return new UsedData(mounts, converted);
    }

    private static UsedData.Mount describe(ClusterState state, DataRecord data, DataUse use) {
        String source = data.getSource();
        VolumeRecord pinning = DataRecords.isLatestCopy(use) ? DataRecords.pinning(state, source, use) : null;
        UsedData.Status status = switch (use.getState()) {
            case CURRENT -> UsedData.Status.CURRENT;
            case REPLACED -> UsedData.Status.REPLACED;
            case ABANDONED -> UsedData.Status.ABANDONED;
            case RELEASED -> UsedData.Status.RELEASED;
            case UNRECOGNIZED -> UsedData.Status.UNKNOWN;
        };
        return new UsedData.Mount(
                use.getStack(),
                use.getService(),
                use.getTarget(),
                use.getSlot(),
                DataRecords.isHostPath(source) ? UsedData.Type.BIND : UsedData.Type.VOLUME,
                source,
                use.getSubpath(),
                pinning == null ? "" : ShippedFiles.projectPath(source, pinning.getLabelsMap()),
                use.getProjectDirectory(),
                // A pinned volume may have been moved, restored or released since its last task.
                pinning == null ? DataRecords.nodeName(state, use) : VolumeRecords.ownerName(state, pinning),
                pinning == null ? use.getNodeId() : pinning.getNodeId(),
                status,
                use.hasSince() ? Times.of(use.getSince()) : null,
                DataRecords.isActive(use),
                pinning != null,
                use.getPerNode(),
                data.getShared(),
                use.getMissing());
    }

    /** Releases data that is not pinned, and responds with the nodes that keep a copy. */
    static VolumeOwnership release(ClusterProvider clusterProvider, String source) {
        clusterProvider.execute(command -> command.setUpdateVolume(
                UpdateVolume.newBuilder().setName(source).setRelease(UpdateVolume.Release.getDefaultInstance())));
        ClusterState state = clusterProvider.cluster().localState();
        return new VolumeOwnership(
                null,
                null,
                true,
                DataRecords.uses(state, source).stream()
                        .filter(use -> use.getState() == DataUse.State.RELEASED)
                        .map(use -> DataRecords.nodeName(state, use))
                        .distinct()
                        .toList());
    }

    private RemovedData forget(RemovedData.PathQuery query) throws InterruptedException {
        String path = hostPath(query.path());
        ClusterState state = clusterProvider.cluster().read();
        if (state.dataRecords().get(path) == null) {
            throw new ApiException(404, "no stack is known to have used host path " + path + "; see \"skep status\"");
        }
        UpdateVolume.Builder change = UpdateVolume.newBuilder().setName(path);
        if (query.node().isEmpty()) {
            change.setRemove(UpdateVolume.Remove.getDefaultInstance());
        } else {
            change.getRemoveCopyBuilder()
                    .setNodeId(ObjectLookup.find(state, Kind.NODE, query.node()).getId());
        }
        var _ = ActivityTurns.execute(
                clusterProvider.cluster(),
                Activity.of(ActivityKind.REMOVAL, path),
                Command.newBuilder().setUpdateVolume(change));
        if (query.node().isEmpty()) {
            endCopies(state, path);
        }
        return new RemovedData(List.of("the host path " + path + " was kept; Skep deletes no source of a bind mount"));
    }

    /** Ends the periodic copies of an unused path, unless its node is down and they may be all that is left. */
    private void endCopies(ClusterState state, String path) throws InterruptedException {
        Set<String> used = DataUsers.serviceNames(state).keySet();
        for (VolumeRecord volume : state.volumes().values()) {
            if (volume.getHostPath().equals(path)
                    && volume.hasPeriodicWish()
                    && !used.contains(volume.getName())
                    && Nodes.isReady(state, volume.getNodeId())) {
                var _ = VolumeRemoval.run(clusterProvider, volume.getName(), new RemovedData.VolumeQuery("", false));
            }
        }
    }

    private static String hostPath(String path) {
        if (!DataRecords.isHostPath(path)) {
            throw new ApiException(400, "invalid path \"" + path + "\": give the absolute source of a bind mount");
        }
        return MountLabels.normalized(path);
    }
}
