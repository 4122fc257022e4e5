package io.skep.control.model;

import static io.skep.control.data.replica.ReplicatedCluster.manager;
import static io.skep.control.data.replica.ReplicatedCluster.worker;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.wire.Command;
import io.skep.wire.HeldImage;
import io.skep.wire.HeldImages;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The manager a and the workers b and c report on the image of one service. */
final class ImageCopiesTest {
    private final TestCluster cluster = new TestCluster(
            1, manager("a").build(), worker("b").build(), worker("c").build());
    private final String serviceId =
            cluster.create(ControlFixtures.service("web", 0)).getId();
    private String reference = "app:1";

    @BeforeEach
    void reportNothing() {
        cluster.setImage(serviceId, reference);
        List.of("a", "b", "c").forEach(this::report);
    }

    @Test
    void aSecondNodeFollowsEachBuildUntilARegistryHasIt() {
        report("a", build(1));
        assertThat(loss("a")).endsWith("no other node has a copy yet");
        assertThat(copying()).containsExactly("b");
        report("b", build(1));
        assertThat(loss("a")).isNull();
        assertThat(copying()).isEmpty();

        report("a", build(2));
        assertThat(loss("a")).isNotNull();
        assertThat(copying()).containsExactly("b");
        report("a", build(2).setPullable(true));
        assertThat(loss("a")).isNull();
        assertThat(copying()).isEmpty();
    }

    @Test
    void anotherNodeStepsInForOneThatFailsOrIsLost() {
        report("a", build(1));
        report("b", build(1).setError("disk full"));
        assertThat(loss("a")).endsWith("node host-b failed to copy it: disk full");
        assertThat(copying()).containsExactly("b", "c");

        report("b", build(1));
        cluster.setNodeState("b", NodeStatus.State.DOWN);
        assertThat(copying()).containsExactly("c");
    }

    @Test
    void aWorkersBuildReplacesItsCopyOnAManagerButNotTheManagersOwnImage() {
        report("b", build(2));
        report("a", build(1).setFromWorker(true));
        assertThat(copying()).containsExactly("a");

        report("a", build(1));
        assertThat(copying()).doesNotContain("a");
        assertThat(loss("b")).contains("is newer on worker host-b");
    }

    @Test
    void onlyAManagerVouchesForOtherContentUnderAPinnedDigest() {
        reference = "app:1@" + build(1).getDigest();
        cluster.setImage(serviceId, reference);
        report("b", build(2));
        assertThat(copying()).isEmpty();
        assertThat(loss("b")).contains("a worker's copy does not count");

        report("a", build(3));
        assertThat(new ImageCopies(cluster.state(), reference).version()).isEqualTo(build(3).build());
    }

    @Test
    void aReportDoesNotConflictWithAnUpdateOfTheNode() {
        Command.Builder register = Command.newBuilder();
        register.getRegisterNodeBuilder()
                .setNodeId("b")
                .setDescription(cluster.node("b").getDescription());
        assertThat(cluster.rejection(register)).isNull();
        Command.Builder pause = Command.newBuilder();
        pause.getUpdateNodeBuilder()
                .setNodeId("b")
                .setNodeVersion(cluster.node("b").getMeta().getVersion())
                .setSpec(cluster.node("b").getSpec().toBuilder().setAvailability(NodeSpec.Availability.PAUSE));
        register.getRegisterNodeBuilder()
                .getDescriptionBuilder()
                .getHeldImagesBuilder()
                .addImages(build(1));
        assertThat(cluster.rejection(register)).isNull();

        assertThat(cluster.rejection(pause)).isNull();
        assertThat(cluster.rejection(pause)).contains("out of sequence");
    }

    private HeldImage.Builder build(int number) {
        return HeldImage.newBuilder()
                .setReference(reference)
                .setDigest("sha256:" + Integer.toString(number).repeat(64))
                .setNamedAt(ProtoTimes.timestamp(Instant.ofEpochSecond(number)));
    }

    private void report(String nodeId, HeldImage.Builder... images) {
        HeldImages.Builder held = HeldImages.newBuilder();
        List.of(images).forEach(held::addImages);
        cluster.node(nodeId, node -> node.getDescriptionBuilder().setHeldImages(held));
    }

    private List<String> copying() {
        return Stream.of("a", "b", "c")
                .filter(id -> ImageKeepers.isCopying(cluster.state(), id, reference))
                .toList();
    }

    private @Nullable String loss(String nodeId) {
        return ImageCopies.loss(cluster.state(), cluster.service(serviceId), nodeId);
    }
}
