package io.skep.api.volume;

import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.None;
import io.skep.apitypes.files.FilesOfStack;
import io.skep.apitypes.files.ShippedFileCalls;
import io.skep.apitypes.files.ShippedFileRoutes;
import io.skep.apitypes.files.VolumeComparison;
import io.skep.apitypes.files.VolumeComparison.Difference;
import io.skep.apitypes.files.VolumeComparison.Reason;
import io.skep.apitypes.files.VolumeComparison.Shipped;
import io.skep.common.files.FileTreeReader;
import io.skep.common.label.StackLabels;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.VolumeStaging;
import io.skep.engine.volume.shipped.VolumeDifferences;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.BooleanSupplier;

/** Compares the index of a file tree with a pinned volume. A manager passes the request to the volume's owner. */
final class VolumeComparisonEndpoints {
    private static final VolumeComparison NO_DATA = new VolumeComparison(false, true, 0, List.of(), true);

    private VolumeComparisonEndpoints() {}

    static void addToManager(Router router, ClusterProvider clusterProvider, BooleanSupplier isAdministrator) {
        router.add(
                ShippedFileRoutes.COMPARE,
                Router.InputMode.STREAMED,
                call -> forward(call, clusterProvider, isAdministrator.getAsBoolean()));
    }

    static void addToNode(Router router, EngineProvider engineProvider) {
        router.add(
                ShippedFileCalls.COMPARE,
                Router.InputMode.STREAMED,
                call -> call.reply(compare(call.raw(), engineProvider)));
    }

    private static Reply forward(
            TypedCall<FilesOfStack, None, VolumeComparison> call,
            ClusterProvider clusterProvider,
            boolean administrator)
            throws InterruptedException {
        String name = ClusterVolumeEndpoints.name(call);
        String stack = call.query().stack();
        if (stack.isEmpty()) {
            throw new ApiException(400, "stack is required: the stack that volume " + name + " belongs to");
        }
        ClusterState state = clusterProvider.cluster().read();
        VolumeRecord volume = state.volumes().get(name);
        // The caller was authorized for the stack. A digest reveals a file's content to whoever can guess it.
        if (volume == null || volume.getNodeId().isEmpty() || !(administrator || isOfStack(state, volume, stack))) {
            return call.reply(NO_DATA);
        }
        Node owner = state.nodes().get(volume.getNodeId());
        if (owner == null) {
            throw new ApiException(503, "the node of volume " + name + " was removed; see \"skep volume ls\"");
        }
        return ClusterVolumeEndpoints.forward(
                clusterProvider.cluster(),
                call.raw(),
                owner,
                ShippedFileCalls.COMPARE.at(name),
                Router.InputMode.STREAMED);
    }

    /** An imported volume has no stack of its own. */
    private static boolean isOfStack(ClusterState state, VolumeRecord volume, String stack) {
        return volume.getStack().equals(stack)
                || state.tasksOfVolume(volume.getName()).stream()
                        .anyMatch(task -> stack.equals(
                                task.getServiceAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, "")));
    }

    private static VolumeComparison compare(Call call, EngineProvider engineProvider)
            throws IOException, InterruptedException {
        Volume volume = engineProvider.engine().volumes().find(call.path("name"));
        if (volume == null
                || !VolumeGeneration.appliesTo(volume)
                || VolumeGeneration.hasLostData(volume)
                || VolumeStaging.isEmpty(Path.of(volume.getMountpoint()))) {
            return NO_DATA;
        }
        // Hashing a large volume would block the carrier of a virtual thread.
        FutureTask<VolumeDifferences> work =
                new FutureTask<>(() -> VolumeDifferences.of(Path.of(volume.getMountpoint()), call.input()));
        Thread.ofPlatform().daemon().name("volume-compare").start(work);
        try {
            VolumeDifferences found = work.get();
            return new VolumeComparison(
                    true,
                    true,
                    found.count(),
                    found.listed().stream()
                            .map(VolumeComparisonEndpoints::difference)
                            .toList(),
                    true);
        } catch (ExecutionException e) {
            Throwable cause = e.getCause() == null ? e : e.getCause();
            throw cause instanceof FileTreeReader.InvalidIndexException
                    ? new ApiException(400, String.valueOf(cause.getMessage()))
                    : new ApiException(500, "failed to read volume " + volume.getName() + ": " + cause.getMessage());
        } finally {
            work.cancel(true);
        }
    }

    private static Difference difference(VolumeDifferences.File file) {
        Shipped shipped = switch (file.shipped()) {
            case THIS -> Shipped.THIS;
            case OTHER -> Shipped.OTHER;
            case UNKNOWN -> Shipped.UNKNOWN;
        };
        return new Difference(file.path(), file.missing() ? Reason.MISSING : Reason.CHANGED, file.updatable(), shipped);
    }
}
