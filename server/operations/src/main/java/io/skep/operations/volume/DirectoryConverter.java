package io.skep.operations.volume;

import com.google.protobuf.ByteString;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.volume.ImportedVolume;
import io.skep.apitypes.volume.LocalVolumeCalls;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.protect.PathConversion;
import io.skep.control.model.StackUpdates;
import io.skep.manager.ClusterAccess;
import io.skep.manager.LeasedActivity;
import io.skep.operations.ActivityTurns;
import io.skep.operations.NodeRequests;
import io.skep.operations.ObjectLookup;
import io.skep.operations.Requester;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ChangeStackProtection;
import io.skep.wire.Command;
import io.skep.wire.Node;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/**
 * Carries a {@link PathConversion} out, as an import. If the request, the manager or the node is lost, its lease ends,
 * and the tasks start on the directory again.
 */
public final class DirectoryConverter {
    private DirectoryConverter() {}

    public static void run(ClusterAccess cluster, String stack, String hostPath) throws InterruptedException {
        awaitDeployment(cluster, stack);
        ClusterState state = cluster.read();
        PathConversion conversion = PathConversion.of(state, stack, hostPath);
        String volume = conversion.volume();
        Node node = ObjectLookup.find(state, Kind.NODE, conversion.path().getNodeId());
        List<String> data =
                Stream.concat(Stream.of(volume), conversion.records().stream()).toList();
        try (LeasedActivity lease = ActivityTurns.take(
                cluster, Activity.ofStack(ActivityKind.IMPORT, stack, data).stoppingTasks(true), node.getId())) {
            var _ = pass(cluster, lease, node, conversion, false);
            requireClient();
            lease.stopTasks();
            ImportedVolume.Receipt receipt = pass(cluster, lease, node, conversion, true);
            var _ = NodeRequests.send(
                    cluster, node, LocalVolumeCalls.COMMIT_IMPORT.at(volume).withQuery(receipt), ByteString.EMPTY);
            var _ = lease.execute(Command.newBuilder()
                    .setChangeStackProtection(ChangeStackProtection.newBuilder()
                            .setStack(stack)
                            .setConvert(ChangeStackProtection.Convert.newBuilder()
                                    .setHostPath(hostPath)
                                    .setVolume(volume)
                                    .setNodeId(node.getId()))));
        } catch (IOException e) {
            throw new ApiException(
                    409,
                    "failed to convert " + hostPath + ", which stays in use: node " + DisplayFormat.name(node) + ": "
                            + e.getMessage());
        }
    }

    private static void awaitDeployment(ClusterAccess cluster, String stack) throws InterruptedException {
        if (StackUpdates.isActive(cluster.read(), stack)) {
            Requester.current().reportWait("the deployment of " + StackUpdates.title(stack));
        }
        while (StackUpdates.isActive(cluster.read(), stack)) {
            requireClient();
            var _ = cluster.awaitLocalState(state -> !StackUpdates.isActive(state, stack), Duration.ofSeconds(1));
        }
    }

    private static void requireClient() {
        if (Requester.current().isGone()) {
            throw new ApiException(503, "the conversion was withdrawn, because its client disconnected; repeat it");
        }
    }

    private static ImportedVolume.Receipt pass(
            ClusterAccess cluster, LeasedActivity lease, Node node, PathConversion conversion, boolean last)
            throws IOException, InterruptedException {
        var call = LocalVolumeCalls.STAGE_IMPORT
                .at(conversion.volume())
                .withBody(new LocalVolumeCalls.ImportPass(conversion.path().getHostPath(), last));
        return new LeasedNodeCall(cluster, lease, node).run(() -> NodeRequests.call(cluster, node, call), () -> false);
    }
}
