package io.skep.control.data.volume;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.AnonymousVolumeNames;
import io.skep.common.volume.MountLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.pin.VolumeWarnings;
import io.skep.store.Kind;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks the label {@link SkepLabel#VOLUMES} under the volume policy docker. */
final class KeptVolumesTest {
    private static final String APP = "app-id";

    private final TestCluster cluster = new TestCluster(1, node("a"), node("b"), node("c"));

    KeptVolumesTest() {}

    private static Node node(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder()
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node.build();
    }

    private void deploy(String name, long replicas, String source) {
        Service.Builder service = ControlFixtures.service(name, replicas);
        service.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource(source)
                .setTarget("/data");
        cluster.create(service);
        settle();
    }

    private void keep(String id, String common) {
        cluster.update(
                id,
                spec -> spec.getAnnotationsBuilder()
                        .putLabels(SkepLabel.VOLUMES.key(), MountLabels.KEEP)
                        .putLabels(SkepLabel.VOLUMES_COMMON.key(), common));
        settle();
    }

    private void settle() {
        cluster.advance(Duration.ofSeconds(30));
    }

    /** Returns "SOURCE on NODE" for each running task, as its node gets it. */
    private List<String> volumes() {
        return cluster.running(APP).stream()
                .map(AnonymousVolumes::named)
                .map(task -> task.getSpec().getContainer().getMounts(0).getSource() + " on " + task.getNodeId())
                .sorted()
                .toList();
    }

    private List<String> taskIds(String serviceId) {
        return cluster.running(serviceId).stream().map(Task::getId).sorted().toList();
    }

    @Test
    void eachSlotKeepsItsAnonymousVolumeAlsoAfterARollbackRemovesTheLabel() {
        deploy("app", 2, "");
        assertThat(volumes()).allMatch(volume -> volume.startsWith(" on "));
        List<String> tasks = taskIds(APP);

        keep(APP, "");
        assertThat(taskIds(APP)).isEqualTo(tasks);
        List<String> kept = volumes();
        assertThat(kept)
                .map(volume -> volume.split(" ", 2)[0])
                .containsExactly("app.1.anonymous-data", "app.2.anonymous-data");

        cluster.update(APP, spec -> {
            spec.getAnnotationsBuilder().clearLabels();
            spec.getTaskBuilder().setForceUpdate(1);
        });
        settle();
        assertThat(taskIds(APP)).doesNotContainAnyElementsOf(tasks);
        assertThat(volumes()).isEqualTo(kept);
    }

    @Test
    void onlyTheLatestTaskOfASlotHasItsData() {
        deploy("app", 1, "");
        String first = cluster.running(APP).getFirst().getNodeId();
        cluster.setNodeState(first, NodeStatus.State.DOWN);
        settle();
        cluster.setNodeState(first, NodeStatus.State.READY);
        settle();
        String second = cluster.running(APP).getFirst().getNodeId();

        keep(APP, "");
        assertThat(volumes()).containsExactly("app.1.anonymous-data on " + second);
        assertThat(cluster.state().volumes().values()).singleElement().matches(volume -> !volume.getAmbiguous());
    }

    @Test
    void aNodeThatCannotPassItsVolumeOnIsReported() {
        deploy("app", 1, "");
        cluster.node(
                cluster.running(APP).getFirst().getNodeId(),
                node -> node.getDescriptionBuilder().clearEngine());

        keep(APP, "");
        assertThat(VolumeWarnings.of(cluster.state(), cluster.service(APP)))
                .singleElement()
                .asString()
                .contains("the next task starts with an empty volume");
        cluster.setImage(APP, "nginx:2");
        settle();
        assertThat(volumes()).singleElement().asString().startsWith("app.1.anonymous-data on ");
    }

    @Test
    void aNamedVolumeIsPinnedWhereItIs() {
        deploy("app", 1, "data");
        List<String> before = volumes();

        keep(APP, "");
        assertThat(VolumeRecords.pinnedTo(
                        cluster.state(), cluster.running(APP).getFirst().getNodeId()))
                .containsExactly("data");
        assertThat(volumes()).isEqualTo(before);
    }

    @Test
    void aServiceThatIsDownIsNotReportedAsSplit() {
        deploy("app", 0, "data");
        Service down =
                cluster.service(APP).toBuilder().setStopped(true).setDown(true).build();
        cluster.change(transaction -> transaction.put(Kind.SERVICE, down));

        keep(APP, "");
        assertThat(cluster.state().volumes().values()).isEmpty();
        assertThat(VolumeWarnings.of(cluster.state(), cluster.service(APP))).isEmpty();
    }

    @Test
    void aVolumeThatIsAlreadySplitRestartsNothing() {
        deploy("app", 1, "data");
        deploy("worker", 1, "data");
        List<String> tasks = taskIds("worker-id");

        keep(APP, "data");
        keep("worker-id", "data");
        assertThat(taskIds("worker-id")).isEqualTo(tasks);
        assertThat(cluster.state().volumes().values()).isEmpty();
        assertThat(VolumeWarnings.of(cluster.state(), cluster.service(APP)))
                .singleElement()
                .asString()
                .contains("skep volume adopt data");
    }

    @ParameterizedTest
    @CsvSource({"/a/b, /a-b", "/ü, /ä", "/a b, /a/b"})
    void differentTargetsGetDifferentValidNames(String one, String other) {
        assertThat(AnonymousVolumeNames.of("app", 1, one))
                .isNotEqualTo(AnonymousVolumeNames.of("app", 1, other))
                .isEqualTo(AnonymousVolumeNames.of("app", 1, one + "/"))
                .matches("[a-zA-Z0-9][a-zA-Z0-9_.-]+");
    }
}
