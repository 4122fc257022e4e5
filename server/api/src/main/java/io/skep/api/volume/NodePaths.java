package io.skep.api.volume;

import com.google.protobuf.ByteString;
import io.skep.api.backend.NodeRequests;
import io.skep.api.backend.ParallelCalls;
import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.volume.LocalVolumeCalls;
import io.skep.control.model.NodeCapabilities;
import io.skep.engine.volume.HostPath;
import io.skep.manager.ClusterAccess;
import io.skep.store.FeatureLevel;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.VolumeSurvey;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;

/** Asks nodes whether they have the sources of bind mounts, and answers that request on a node. */
final class NodePaths {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    private NodePaths() {}

    /** Returns the responses that arrive in time. Other nodes are checked only when a task is placed on them. */
    static List<VolumeSurvey.Path> survey(ClusterAccess cluster, Collection<Node> nodes, Set<String> paths)
            throws InterruptedException {
        if (paths.isEmpty()) {
            return List.of();
        }
        VolumeSurvey.Builder asked = VolumeSurvey.newBuilder();
        // Only Linux nodes are asked.
        paths.stream()
                .filter(path -> path.startsWith("/"))
                .forEach(path -> asked.addPathsBuilder().setPath(path));
        ByteString body = asked.build().toByteString();
        List<Callable<List<VolumeSurvey.Path>>> calls = nodes.stream()
                .filter(node -> NodeCapabilities.featureLevel(node) >= FeatureLevel.APPLICATIONS
                        && node.getStatus().getState() != NodeStatus.State.DOWN)
                .<Callable<List<VolumeSurvey.Path>>>map(node -> () -> VolumeSurvey.parseFrom(
                                NodeRequests.send(cluster, node, LocalVolumeCalls.BIND_SOURCES.at(), body))
                        .getPathsList()
                        .stream()
                        .filter(found -> paths.contains(found.getPath()))
                        .map(found -> found.toBuilder().setNodeId(node.getId()).build())
                        .toList())
                .toList();
        return ParallelCalls.run(calls, TIMEOUT).stream()
                .flatMap(found -> found.orElse(List.of()).stream())
                .toList();
    }

    static void addToNode(Router router) {
        router.add(LocalVolumeCalls.BIND_SOURCES, Router.InputMode.WHOLE, call -> inspect(call.raw()));
    }

    private static Reply inspect(Call call) {
        try {
            VolumeSurvey.Builder survey = VolumeSurvey.parseFrom(call.body()).toBuilder();
            for (VolumeSurvey.Path.Builder path : survey.getPathsBuilderList()) {
                HostPath found = HostPath.of(path.getPath());
                path.setExists(found.exists()).setShared(found.shared());
            }
            return new Reply.Buffered(
                    200, "application/x-protobuf", survey.build().toByteString(), Map.of());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
