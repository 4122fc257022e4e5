package io.skep.control.model;

import io.skep.common.image.UpdatedImages;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ControlCharacters;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Cluster;
import io.skep.wire.HeldImage;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.Platform;
import io.skep.wire.Service;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The copies of one image reference, as the nodes have reported them. The reports of nodes that are down count too, so
 * the loss of a node does not return a tag to an older version.
 */
public final class ImageCopies {
    /** The order in which versions of a tag count: a manager's before a worker's, and then the newer one. */
    public record Rank(boolean fromManager, Instant namedAt) implements Comparable<Rank> {
        @Override
        public int compareTo(Rank other) {
            return Comparator.comparing(Rank::fromManager)
                    .thenComparing(Rank::namedAt)
                    .compare(this, other);
        }

        public static Rank of(HeldImage version) {
            return new Rank(!version.getFromWorker(), ProtoTimes.instant(version.getNamedAt()));
        }
    }

    private record Copy(Node node, HeldImage image) {
        boolean exists() {
            return image.getError().isEmpty();
        }

        boolean isUsable() {
            return exists() && !Nodes.isDown(node);
        }

        HeldImage asVersion() {
            return image.toBuilder()
                    .clearPullable()
                    .setFromWorker(image.getFromWorker() || node.getRole() != NodeRole.MANAGER)
                    .build();
        }
    }

    private static final Pattern DIGEST = Pattern.compile("sha256:[0-9a-f]{64}");

    private final ClusterState state;
    private final String reference;
    private final List<Copy> copies;

    /** Reads all nodes. */
    public ImageCopies(ClusterState state, String reference) {
        this.state = state;
        this.reference = reference;
        this.copies = state.nodes().values().stream()
                .flatMap(node -> reported(node, reference).map(image -> new Copy(node, image)))
                .sorted(Comparator.comparing(copy -> copy.node().getId()))
                .toList();
    }

    static Stream<HeldImage> reported(Node node, String reference) {
        return node.getDescription().getHeldImages().getImagesList().stream()
                .filter(image -> image.getReference().equals(reference));
    }

    /** Returns whether a worker may decide what a tag stands for, and so what other nodes run. */
    public static boolean isTrustedWorker(ClusterState state, Node node) {
        Cluster cluster = state.cluster();
        return cluster != null
                && (!cluster.getAccess().getEnabled()
                        || node.getSpec()
                                .getAnnotations()
                                .getLabelsOrDefault(SkepLabel.REGISTRY.key(), "")
                                .equals("push"));
    }

    /** Returns whether the last checks of the image's registry have found it there. */
    boolean isPullable() {
        return copies.stream().anyMatch(copy -> copy.isUsable() && copy.image().getPullable());
    }

    /** Returns the version that a task gets if no registry has the image, or null. */
    public @Nullable HeldImage version() {
        return copies.stream()
                .filter(copy -> copy.exists()
                        && DIGEST.matcher(copy.image().getDigest()).matches()
                        && counts(copy))
                .map(Copy::asVersion)
                .max(Comparator.comparing(this::hasPinnedDigest).thenComparing(Rank::of))
                .orElse(null);
    }

    /** An image from Docker lacks the manifest that its digest stands for. Only a manager can vouch for another. */
    private boolean counts(Copy copy) {
        return copy.node().getRole() == NodeRole.MANAGER
                || (reference.contains("@") ? hasPinnedDigest(copy.image()) : isTrustedWorker(state, copy.node()));
    }

    private boolean hasPinnedDigest(HeldImage image) {
        return reference.endsWith("@" + image.getDigest());
    }

    /** Returns why no other node could start a service's image after the loss of a node, or null. */
    public static @Nullable String loss(ClusterState state, Service service, String lostNodeId) {
        String reference = service.getSpec().getTask().getContainer().getImage();
        Node lost = state.nodes().get(lostNodeId);
        String problem = lost == null || !lost.getDescription().hasHeldImages()
                ? null
                : new ImageCopies(state, reference).loss(lost);
        return problem == null ? null : "its image " + UpdatedImages.shortName(reference) + " " + problem;
    }

    private @Nullable String loss(Node lost) {
        String name = DisplayFormat.name(lost);
        HeldImage version = version();
        if (copies.stream()
                .anyMatch(copy -> copy.image().getPullable()
                        && (copy.isUsable() || copy.node().equals(lost)))) {
            return null;
        } else if (reference.startsWith("sha256:")) {
            return "is named by its ID, which no node can pull; give it a tag";
        } else if (copies.isEmpty()) {
            return "has not been found on another node or in a registry yet";
        } else if (version == null) {
            return isOnAllNodes()
                    ? null
                    : "is in no registry, and a worker's copy does not count; build or load it on a manager";
        } else if (reported(lost, reference)
                .anyMatch(own -> Rank.of(own).namedAt().isAfter(Rank.of(version).namedAt())
                        && !own.getDigest().equals(version.getDigest()))) {
            return "is newer on worker " + name + " than the one that other nodes get; build or load it on a manager";
        }
        List<Copy> others = copies.stream()
                .filter(copy ->
                        !copy.node().equals(lost) && copy.image().getDigest().equals(version.getDigest()))
                .toList();
        if (others.stream().noneMatch(Copy::isUsable)) {
            return "is in no registry, and "
                    + others.stream()
                            .filter(copy -> !copy.exists())
                            .map(copy -> "node " + DisplayFormat.name(copy.node()) + " failed to copy it: "
                                    + ControlCharacters.escape(copy.image().getError()))
                            .findFirst()
                            .orElse("no other node has a copy yet");
        }
        boolean runsElsewhere = state.nodes().values().stream()
                .filter(node -> !node.equals(lost))
                .anyMatch(node -> others.stream().anyMatch(copy -> copy.isUsable() && runs(node, copy.image())));
        // A node that emulates the platform says nothing about the others.
        return runsElsewhere || !runs(lost, version)
                ? null
                : "is in no registry, and no other node has its platform; build it for their platforms too";
    }

    private boolean isOnAllNodes() {
        return state.nodes().values().stream()
                .filter(Nodes::isAvailable)
                .allMatch(node -> copies.stream()
                        .anyMatch(copy -> copy.exists() && copy.node().equals(node)));
    }

    static boolean runs(Node node, HeldImage image) {
        return PlatformMatcher.match(
                List.of(Platform.newBuilder()
                        .setArchitecture(image.getPlatform())
                        .build()),
                node.getDescription().getPlatform());
    }
}
