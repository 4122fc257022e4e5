package io.skep.operations.volume;

import io.skep.apitypes.volume.LocalVolumeCalls;
import io.skep.common.EngineException;
import io.skep.control.data.ledger.DataPlace;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.HostPath;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.Volumes;
import io.skep.engine.volume.shipped.TreeSummary;
import io.skep.linux.FileNames;
import io.skep.manager.ClusterAccess;
import io.skep.operations.NodeRequests;
import io.skep.operations.ParallelCalls;
import io.skep.store.ClusterState;
import io.skep.wire.DataContent;
import io.skep.wire.DataContents;
import io.skep.wire.DataMeasurement;
import io.skep.wire.Node;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Asks nodes whether volumes and host paths have data, and answers that request on a node. */
public final class NodeContents {
    private static final Logger LOG = LoggerFactory.getLogger(NodeContents.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final Duration MEASURE_TIMEOUT = Duration.ofSeconds(20);

    /** A place on one node. */
    public record PlaceOnNode(String nodeId, DataPlace place) {
        public static PlaceOnNode of(VolumeRecord volume) {
            return new PlaceOnNode(
                    volume.getNodeId(),
                    new DataPlace(volume.getHostPath().isEmpty() ? volume.getName() : volume.getHostPath(), ""));
        }
    }

    private NodeContents() {}

    /** Returns the answers that arrive in time. A place without one may have anything. */
    static Map<PlaceOnNode, DataContent> ask(ClusterAccess cluster, ClusterState state, Set<PlaceOnNode> keys)
            throws InterruptedException {
        return ask(cluster, state, keys, _ -> DataContent.newBuilder(), TIMEOUT);
    }

    /** Returns the measurements that arrive in time, of data and of the places where only the free space matters. */
    public static Map<PlaceOnNode, DataMeasurement> measure(
            ClusterAccess cluster, ClusterState state, Set<PlaceOnNode> data, Set<PlaceOnNode> disks)
            throws InterruptedException {
        Set<PlaceOnNode> all = new HashSet<>(data);
        all.addAll(disks);
        Map<PlaceOnNode, DataMeasurement> found = new HashMap<>();
        ask(
                        cluster,
                        state,
                        all,
                        key -> DataContent.newBuilder()
                                .setMeasurement(DataMeasurement.newBuilder().setOnlyFreeSpace(!data.contains(key))),
                        MEASURE_TIMEOUT)
                .forEach((key, answer) -> found.put(key, answer.getMeasurement()));
        return found;
    }

    private static Map<PlaceOnNode, DataContent> ask(
            ClusterAccess cluster,
            ClusterState state,
            Set<PlaceOnNode> keys,
            Function<PlaceOnNode, DataContent.Builder> questions,
            Duration timeout)
            throws InterruptedException {
        Map<String, DataContents.Builder> byNode = new HashMap<>();
        keys.forEach(key -> byNode.computeIfAbsent(key.nodeId(), _ -> DataContents.newBuilder())
                .addPlaces(questions
                        .apply(key)
                        .setSource(key.place().source())
                        .setSubpath(key.place().subpath())));
        List<Callable<Map<PlaceOnNode, DataContent>>> calls = new ArrayList<>();
        byNode.forEach((nodeId, question) -> {
            Node node = state.nodes().get(nodeId);
            if (node != null && NodeVolumes.unreachable(node) == null) {
                calls.add(() -> ask(cluster, node, question.build()));
            }
        });
        Map<PlaceOnNode, DataContent> answers = new HashMap<>();
        ParallelCalls.successes(calls, timeout).forEach(answers::putAll);
        return answers;
    }

    private static Map<PlaceOnNode, DataContent> ask(ClusterAccess cluster, Node node, DataContents question)
            throws IOException, InterruptedException {
        Map<PlaceOnNode, DataContent> answers = new HashMap<>();
        for (DataContent place : DataContents.parseFrom(
                        NodeRequests.send(cluster, node, LocalVolumeCalls.CONTENTS.at(), question.toByteString()))
                .getPlacesList()) {
            answers.put(new PlaceOnNode(node.getId(), new DataPlace(place.getSource(), place.getSubpath())), place);
        }
        return answers;
    }

    /** Answers on a node. */
    public static DataContents inspect(DataContents question, Volumes volumes)
            throws IOException, InterruptedException {
        // Reading many files would block the carrier of a virtual thread.
        FutureTask<DataContents> work = new FutureTask<>(() -> answer(question, volumes));
        Thread.ofPlatform().daemon().name("volume-contents").start(work);
        try {
            return work.get();
        } catch (ExecutionException e) {
            throw new IOException("failed to read the volumes: " + e.getCause(), e);
        } finally {
            work.cancel(true);
        }
    }

    private static DataContents answer(DataContents question, Volumes volumes) {
        DataContents.Builder answer = DataContents.newBuilder();
        for (DataContent place : question.getPlacesList()) {
            if (place.hasMeasurement()) {
                try {
                    answer.addPlaces(place.toBuilder().setMeasurement(DataMeter.measure(place, volumes)));
                } catch (IOException | EngineException e) {
                    LOG.warn("volume: failed to measure {}: {}", place.getSource(), e.getMessage());
                }
                continue;
            }
            TreeSummary summary = Thread.currentThread().isInterrupted() ? null : summary(place, volumes);
            if (summary != null) {
                answer.addPlaces(place.toBuilder()
                        .setHasData(summary.hasData())
                        .setFile(summary.file())
                        .setFingerprint(summary.fingerprint()));
            }
        }
        return answer.build();
    }

    private static @Nullable TreeSummary summary(DataContent place, Volumes volumes) {
        try {
            if (place.getSource().startsWith("/")) {
                // A file server may not respond, or not be mounted.
                return HostPath.of(place.getSource()).shared() ? null : summary(FileNames.path(place.getSource()), "");
            }
            Volume volume = volumes.find(place.getSource());
            if (volume == null) {
                return TreeSummary.MISSING;
            }
            return VolumeGeneration.appliesTo(volume)
                    ? summary(Path.of(volume.getMountpoint()), place.getSubpath())
                    : null;
        } catch (IOException e) {
            return null;
        }
    }

    private static TreeSummary summary(Path path, String subpath) throws IOException {
        if (!Files.exists(path)) {
            return TreeSummary.MISSING;
        }
        Path real = path.toRealPath();
        List<String> names = new ArrayList<>(List.of(Objects.toString(real.getFileName(), ".")));
        if (!subpath.isEmpty()) {
            names.addAll(List.of(subpath.split("/", -1)));
        }
        return TreeSummary.of(Objects.requireNonNullElse(real.getParent(), real), names);
    }
}
