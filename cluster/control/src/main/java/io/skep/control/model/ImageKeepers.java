package io.skep.control.model;

import io.skep.store.ClusterState;
import io.skep.wire.HeldImage;
import io.skep.wire.ImageDuty;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Chooses the two nodes that keep each image which no registry has. It follows from their reports, and is not stored.
 */
public final class ImageKeepers {
    private static final int COPIES = 2;

    /** Bounds the size of a node's description. */
    private static final int IMAGES_MAX = 500;

    private enum Progress {
        HAS_VERSION,
        UNTRIED,
        FAILED
    }

    private ImageKeepers() {}

    /** Returns the images on which a node has to report, and the versions that it has to keep. Reads all services. */
    public static List<ImageDuty> duties(ClusterState state, String nodeId) {
        List<Node> nodes = state.nodes().values().stream()
                .filter(node -> node.getDescription().hasHeldImages())
                .toList();
        if (state.nodes().size() < COPIES
                && nodes.stream()
                        .allMatch(node -> node.getDescription().getHeldImages().getImagesCount() == 0)) {
            return List.of();
        }
        Map<String, String> taskAuths = new HashMap<>();
        state.tasksOfNode(nodeId).stream()
                .sorted(Comparator.comparing(TaskStates::createdAt))
                .forEach(task -> taskAuths.put(task.getSpec().getContainer().getImage(), auth(task.getSpec())));
        List<ImageDuty> duties = new ArrayList<>();
        specs(state).forEach((reference, spec) -> {
            ImageDuty.Builder duty = ImageDuty.newBuilder()
                    .setReference(reference)
                    .setCheckRegistry(taskAuths.containsKey(reference))
                    .setRegistryAuth(taskAuths.getOrDefault(reference, ""));
            ImageCopies copies = new ImageCopies(state, reference);
            HeldImage version = copies.isPullable() ? null : copies.version();
            Node keeper = version == null
                    ? null
                    : keepers(nodes, spec, version)
                            .filter(node -> node.getId().equals(nodeId))
                            .findAny()
                            .orElse(null);
            if (version != null && keeper != null) {
                duty.setKeep(version);
                if (!duty.getCheckRegistry() && mayHaveCredentials(keeper, spec)) {
                    duty.setRegistryAuth(auth(spec));
                }
            } else if (version == null && !copies.isPullable()) {
                // No copy counts, as after the removal of the manager that built it. This one may be the last.
                Stream.ofNullable(state.nodes().get(nodeId))
                        .flatMap(node -> ImageCopies.reported(node, reference))
                        .filter(image -> image.getError().isEmpty())
                        .forEachOrdered(duty::setKeep);
            }
            duties.add(duty.build());
        });
        return duties;
    }

    /** Returns a spec for each image that runs now, or would if a deployment in progress went on or were undone. */
    private static Map<String, TaskSpec> specs(ClusterState state) {
        Map<String, TaskSpec> specs = new TreeMap<>();
        Stream.concat(
                        state.services().values().stream()
                                .sorted(Comparator.comparing(Service::getId))
                                .map(Service::getSpec),
                        state.stackUpdates().values().stream()
                                .filter(update -> !update.hasFinishedAt())
                                .flatMap(StackUpdates::specs))
                .map(ServiceSpec::getTask)
                .forEachOrdered(spec -> {
                    if (!spec.getContainer().getImage().isEmpty() && specs.size() < IMAGES_MAX) {
                        specs.merge(
                                spec.getContainer().getImage(),
                                spec,
                                (first, next) -> auth(first).isEmpty() ? next : first);
                    }
                });
        return specs;
    }

    private static Stream<Node> keepers(List<Node> nodes, TaskSpec spec, HeldImage version) {
        List<Node> ranked = nodes.stream()
                .filter(node -> !Nodes.isDown(node))
                .filter(node -> progress(node, version) == Progress.HAS_VERSION || isFit(node, spec))
                .sorted(Comparator.comparing((Node node) -> progress(node, version))
                        .thenComparing(node ->
                                !Nodes.isAvailable(node) || !matches(node, spec) || !ImageCopies.runs(node, version))
                        // It has most layers of a rebuilt image already.
                        .thenComparing(node -> ImageCopies.reported(node, version.getReference())
                                .findAny()
                                .isEmpty())
                        .thenComparing(node -> node.getRole() != NodeRole.MANAGER)
                        .thenComparing(Node::getId))
                .toList();
        boolean complete = ranked.size() >= COPIES && progress(ranked.get(COPIES - 1), version) == Progress.HAS_VERSION;
        // A node that has failed goes on trying. Without the duty it would forget that, and be the first choice again.
        return Stream.concat(
                ranked.stream().limit(COPIES),
                ranked.stream().filter(node -> !complete && progress(node, version) == Progress.FAILED));
    }

    private static Progress progress(Node node, HeldImage version) {
        return ImageCopies.reported(node, version.getReference())
                .filter(image -> image.getDigest().equals(version.getDigest()))
                .map(image -> image.getError().isEmpty() ? Progress.HAS_VERSION : Progress.FAILED)
                .findFirst()
                .orElse(Progress.UNTRIED);
    }

    private static boolean isFit(Node node, TaskSpec spec) {
        return Nodes.blockingCondition(node) == null && (auth(spec).isEmpty() || mayHaveCredentials(node, spec));
    }

    private static boolean mayHaveCredentials(Node node, TaskSpec spec) {
        return node.getRole() == NodeRole.MANAGER || matches(node, spec);
    }

    private static boolean matches(Node node, TaskSpec spec) {
        return Constraints.match(Constraints.of(spec.getPlacement()), node);
    }

    private static String auth(TaskSpec spec) {
        return spec.getContainer().getPullOptions().getRegistryAuth();
    }

    /** Returns whether a node may read an image from the others, because it has to copy that. */
    public static boolean isCopying(ClusterState state, String nodeId, String reference) {
        Node node = state.nodes().get(nodeId);
        return node != null
                && duties(state, nodeId).stream()
                        .anyMatch(duty -> duty.hasKeep()
                                && duty.getReference().equals(reference)
                                && progress(node, duty.getKeep()) != Progress.HAS_VERSION);
    }
}
