package io.skep.control.model;

import io.skep.common.image.UpdatedImages;
import io.skep.common.label.SkepLabel;
import io.skep.store.ClusterState;
import io.skep.wire.ServiceSpec;
import io.skep.wire.VolumeOperation;
import java.util.List;
import java.util.stream.Stream;

/** Tells which images the cluster and its nodes need. */
public final class ImagesInUse {
    private ImagesInUse() {}

    /** Returns the images of a node's tasks, and those that it has to pull for a deployment or as a standby. */
    public static Stream<String> ofNode(ClusterState state, String nodeId) {
        Stream<String> standby = Stream.ofNullable(state.nodes().get(nodeId))
                .flatMap(node -> node.getStandbyDutiesList().stream())
                .flatMap(duty -> Stream.ofNullable(state.services().get(duty.getServiceId())))
                .map(service -> image(service.getSpec()));
        return Stream.concat(ofTasksAndDeployments(state, nodeId), standby);
    }

    private static Stream<String> ofTasksAndDeployments(ClusterState state, String nodeId) {
        return Stream.concat(
                state.tasksOfNode(nodeId).stream()
                        .map(task -> task.getSpec().getContainer().getImage()),
                state.stackUpdates().values().stream()
                        .filter(update -> !update.hasFinishedAt())
                        .flatMap(update -> update.getNodesList().stream())
                        .filter(work -> work.getNodeId().equals(nodeId))
                        .flatMap(work -> work.getImagesList().stream())
                        .map(VolumeOperation.Pull.Image::getReference));
    }

    /** Returns the images that services run now, after a rollback, or after the next {@code skep compose up}. */
    public static List<String> ofCluster(ClusterState state) {
        Stream<ServiceSpec> specs = Stream.concat(
                state.services().values().stream()
                        .flatMap(service -> Stream.of(service.getSpec(), service.getPreviousSpec())),
                state.stackUpdates().values().stream().flatMap(StackUpdates::specs));
        Stream<String> tags = state.services().values().stream()
                .map(service -> service.getSpec())
                .filter(spec -> spec.getAnnotations().containsLabels(SkepLabel.COMPOSE.key()))
                .map(spec -> UpdatedImages.withoutDigest(image(spec)));
        return Stream.concat(specs.map(ImagesInUse::image), tags)
                .filter(image -> !image.isEmpty())
                .distinct()
                .sorted()
                .toList();
    }

    private static String image(ServiceSpec spec) {
        return spec.getTask().getContainer().getImage();
    }
}
