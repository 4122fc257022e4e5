package io.skep.operations.volume;

import io.skep.apitypes.volume.LocalVolumeCalls;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.engine.volume.HostDisk;
import io.skep.engine.volume.HostPath;
import io.skep.engine.volume.StorageProbe;
import io.skep.manager.ClusterAccess;
import io.skep.operations.NodeRequests;
import io.skep.operations.ParallelCalls;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.VolumeSurvey;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;

/** Asks nodes whether they have the sources of bind mounts, and answers that request on a node. */
public final class NodePaths {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);
    private static final Duration CONTENTS_WAIT = Duration.ofSeconds(1);
    private static final StorageProbe.ByPath<VolumeSurvey.Path> CONTENTS = new StorageProbe.ByPath<>();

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
        VolumeSurvey question = asked.build();
        return answers(nodes.stream()
                .filter(node -> NodeCapabilities.isSkep(node) && !Nodes.isDown(node))
                .map(node -> call(cluster, node, question))
                .toList());
    }

    /** Asks each node whether it has files at its paths, which are given by node ID. */
    static List<VolumeSurvey.Path> surveyContents(
            ClusterAccess cluster, ClusterState state, Map<String, Set<String>> paths) throws InterruptedException {
        List<Callable<List<VolumeSurvey.Path>>> calls = new ArrayList<>();
        for (Node node : state.nodes().values()) {
            VolumeSurvey.Builder asked = VolumeSurvey.newBuilder();
            paths.getOrDefault(node.getId(), Set.of())
                    .forEach(path -> asked.addPathsBuilder().setPath(path).setHasFiles(false));
            if (asked.getPathsCount() > 0) {
                calls.add(call(cluster, node, asked.build()));
            }
        }
        return calls.isEmpty() ? List.of() : answers(calls);
    }

    private static Callable<List<VolumeSurvey.Path>> call(ClusterAccess cluster, Node node, VolumeSurvey question) {
        List<String> paths =
                question.getPathsList().stream().map(VolumeSurvey.Path::getPath).toList();
        return () -> VolumeSurvey.parseFrom(
                        NodeRequests.send(cluster, node, LocalVolumeCalls.BIND_SOURCES.at(), question.toByteString()))
                .getPathsList()
                .stream()
                .filter(found -> paths.contains(found.getPath()))
                .map(found -> found.toBuilder().setNodeId(node.getId()).build())
                .toList();
    }

    private static List<VolumeSurvey.Path> answers(List<Callable<List<VolumeSurvey.Path>>> calls)
            throws InterruptedException {
        return ParallelCalls.successes(calls, TIMEOUT).stream()
                .flatMap(List::stream)
                .toList();
    }

    /** A path that cannot be read has no files. A slow one gets no answer, so that it does not delay the others. */
    private static void inspectContents(VolumeSurvey.Path.Builder answer) throws InterruptedException {
        String path = answer.getPath();
        StorageProbe<VolumeSurvey.Path> probe = CONTENTS.start(path, () -> {
            HostPath found = HostPath.of(path);
            boolean hasFiles = found.exists() && HostPath.firstFile(Path.of(path)) != null;
            HostDisk disk = HostDisk.of(Path.of(path));
            return VolumeSurvey.Path.newBuilder()
                    .setExists(found.exists())
                    .setShared(found.shared())
                    .setHasFiles(hasFiles)
                    .setMountPoint(disk.mountPoint())
                    .setFileSystem(disk.fileSystem())
                    .build();
        });
        if (!probe.isOverdue()) {
            probe.await(CONTENTS_WAIT);
        }
        answer.clearHasFiles();
        try {
            if (probe.isDone() || probe.isOverdue()) {
                answer.mergeFrom(probe.get());
            }
        } catch (IOException _) {
            answer.setHasFiles(false);
        }
    }

    /** Answers on a node. */
    public static VolumeSurvey inspect(VolumeSurvey question) throws IOException, InterruptedException {
        VolumeSurvey.Builder survey = question.toBuilder();
        for (VolumeSurvey.Path.Builder path : survey.getPathsBuilderList()) {
            if (path.hasHasFiles()) {
                inspectContents(path);
            } else {
                HostPath found = HostPath.of(path.getPath());
                path.setExists(found.exists()).setShared(found.shared());
            }
        }
        return survey.build();
    }
}
