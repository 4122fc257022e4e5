package io.skep.operations.volume;

import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.stack.StackCheckResult.Rejection;
import io.skep.apitypes.volume.LocalVolumeCalls;
import io.skep.apitypes.volume.LocalVolumeCalls.DockerVolumeDirectories;
import io.skep.apitypes.volume.LocalVolumeCalls.DockerVolumeNames;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.NodeCapabilities;
import io.skep.engine.volume.DockerEngineVolumes;
import io.skep.manager.ClusterAccess;
import io.skep.operations.NodeRequests;
import io.skep.operations.ParallelCalls;
import io.skep.operations.volume.NodeVolumes.Inventory;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Service;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Finds the named volumes that a deployment would create empty. It asks nodes only about those that no service mounts
 * yet.
 */
public final class NewVolumeCheck {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    private NewVolumeCheck() {}

    /**
     * The outcome of a check.
     *
     * @param missing the volumes that no responding node has
     * @param rejections one for each volume whose data only a Docker Engine on a node has
     */
    public record Result(List<String> missing, List<Rejection> rejections) {}

    /** Answers on a node. */
    public static DockerVolumeDirectories findInDocker(DockerEngineVolumes docker, List<String> names) {
        Map<String, String> directories = new TreeMap<>();
        for (String name : names) {
            docker.find(name).ifPresent(directory -> directories.put(name, directory.toString()));
        }
        return new DockerVolumeDirectories(directories);
    }

    static Result of(ClusterAccess cluster, List<Service> services) throws InterruptedException {
        ClusterState state = cluster.localState();
        Map<String, String> users = firstUsers(state, services);
        if (users.isEmpty()) {
            return new Result(List.of(), List.of());
        }
        List<Inventory> nodes = new NodeVolumes(cluster)
                .list(state.nodes().values(), users.keySet()).values().stream()
                        .filter(node -> node.error() == null)
                        .toList();
        users.keySet().removeIf(name -> nodes.stream().anyMatch(node -> node.hasData(name)));
        List<String> empty = List.copyOf(users.keySet());
        List<String> missing = empty.stream()
                .filter(name -> nodes.stream().allMatch(node -> node.lacks(name)))
                .toList();

        List<Rejection> rejections = new ArrayList<>();
        for (var response : ParallelCalls.each(nodes, each -> inDocker(cluster, each.node(), empty), TIMEOUT)) {
            Inventory node = response.target();
            response.value().orElse(Map.of()).forEach((name, directory) -> {
                String service = users.get(name);
                // An empty volume on another node was created or adopted there on purpose.
                if (service != null && (missing.contains(name) || !node.lacks(name))) {
                    rejections.add(new Rejection(
                            "service",
                            service,
                            DockerEngineVolumes.advice(name, directory, DisplayFormat.name(node.node())),
                            ErrorCode.ofStatus(409)));
                }
            });
        }
        return new Result(missing, rejections);
    }

    /**
     * Returns, for each volume that the cluster neither records nor mounts, the name of a service that would mount it.
     */
    private static Map<String, String> firstUsers(ClusterState state, List<Service> services) {
        Map<String, String> users = new TreeMap<>();
        for (Service service : services) {
            for (NamedMount mount : NamedMount.of(service, 1)) {
                if (isForLocalData(mount) && state.volumes().get(mount.name()) == null) {
                    users.putIfAbsent(
                            mount.name(), service.getSpec().getAnnotations().getName());
                }
            }
        }
        if (!users.isEmpty()) {
            state.services()
                    .values()
                    .forEach(service -> NamedMount.of(service, 1).forEach(mount -> users.remove(mount.name())));
        }
        return users;
    }

    private static boolean isForLocalData(NamedMount mount) {
        String kind = mount.mount().getVolumeOptions().getLabelsOrDefault(SkepLabel.VOLUME.key(), "");
        return !mount.isAnonymous()
                && !mount.isBind()
                && !mount.isEphemeral()
                && !kind.equals(SharedVolumeTerms.SHARED);
    }

    private static Map<String, String> inDocker(ClusterAccess cluster, Node node, List<String> names)
            throws IOException, InterruptedException {
        return names.isEmpty() || !NodeCapabilities.isSkep(node)
                ? Map.of()
                : NodeRequests.call(
                                cluster, node, LocalVolumeCalls.IN_DOCKER.at().withBody(new DockerVolumeNames(names)))
                        .directories();
    }
}
