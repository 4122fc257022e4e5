package io.skep.control.data.rename;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.DataUsers;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.status.explain.DataFindings;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.StaleCopy;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeRename;
import io.skep.wire.VolumeRename.Phase;
import io.skep.wire.VolumeReport;
import io.skep.wire.VolumeReport.State;
import io.skep.wire.VolumeSettings;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The service db runs on node a, with the volume old. The leader changes before every report. */
final class VolumeRenamesTest {
    private static final String DB = "db-id";

    private final TestCluster cluster = new TestCluster(
            1, skep("a").build(), skep("b").setRole(NodeRole.MANAGER).build());

    private static Node.Builder skep(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder()
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node;
    }

    @BeforeEach
    void deployDatabase() {
        cluster.invariant = state -> state.volumes().values().stream()
                .filter(volume -> volume.getRename().getPhase() == Phase.RENAMING)
                .forEach(volume -> assertThat(DataUsers.activeTasks(state, volume.getName()))
                        .isEmpty());
        run(Command.newBuilder().setUpdateVolume(UpdateVolume.newBuilder().setPolicy(VolumeSettings.Policy.PINNED)));
        Service.Builder service = ControlFixtures.service("db", 1);
        service.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .addMounts(Mount.newBuilder()
                        .setType(Mount.Type.VOLUME)
                        .setSource("old")
                        .setTarget("/data"));
        service.getSpecBuilder().getTaskBuilder().getPlacementBuilder().addConstraints("node.id==a");
        cluster.create(service);
        settle();
        cluster.update(DB, spec -> spec.getTaskBuilder().clearPlacement());
        settle();
    }

    @Test
    void beforeTheDeployTheServiceWaitsAndThenFindsItsData() {
        run(rename("old", "new"));
        assertThat(operations()).as("while the task runs").isEmpty();
        settle();
        report(State.SUCCEEDED);

        cluster.assertRunning(DB, 0);
        assertThat(errors()).anyMatch(error -> error.contains("volume old was renamed to new"));

        mount("new");
        assertThat(cluster.running(DB).getFirst().getNodeId()).isEqualTo("a");
        assertThat(volume("old").getRenamedTo()).as("a rollback would mount it").isEqualTo("new");

        cluster.setImage(DB, "next");
        settle();
        assertThat(cluster.state().volumes().get("old")).isNull();
    }

    @Test
    void afterTheDeployTheTaskReturnsToTheDataAndItsOwnCopyIsKept() {
        cluster.update(DB, spec -> {
            spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.id==b");
            spec.getTaskBuilder().getContainerBuilder().getMountsBuilder(0).setSource("new");
        });
        settle();
        cluster.update(DB, spec -> spec.getTaskBuilder().clearPlacement());
        run(rename("old", "new"));
        settle();
        long generation = operations().getFirst().getVolumes(1).getGeneration();
        report(State.SUCCEEDED);

        assertThat(cluster.running(DB).getFirst().getNodeId()).isEqualTo("a");
        assertThat(volume("new").getGeneration()).isEqualTo(generation).isEqualTo(2);
        assertThat(volume("new").getStaleCopiesList())
                .singleElement()
                .returns("b", StaleCopy::getNodeId)
                .returns(false, StaleCopy::hasExpiresAt);
    }

    @Test
    void aFailureRestartsTheTaskOnTheOldName() {
        run(rename("old", "new"));
        settle();
        report(State.FAILED);

        cluster.assertRunning(DB, 1);
        assertThat(volume("old").getRename().getError()).isEqualTo("node host-a: disk error");
        assertThat(cluster.state().volumes().get("new")).isNull();
    }

    @Test
    void aNodeThatGoesDownAfterItsOrderCompletesTheRenameLater() {
        run(rename("old", "new"));
        settle();
        List<VolumeOperation> before = operations();
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        settle();
        run(rename("old", "new"));

        assertThat(operations()).hasSize(1).isEqualTo(before);
        assertThat(cluster.rejection(rename("old", "other"))).contains("the rename of volume old is in progress");

        cluster.setNodeState("a", NodeStatus.State.READY);
        report(State.SUCCEEDED);
        assertThat(volume("new").getNodeId()).isEqualTo("a");
    }

    @Test
    void aNodeThatGoesDownBeforeItsOrderFailsTheRename() {
        run(rename("old", "new"));
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        settle();

        assertThat(volume("old").getRename().getError()).isEqualTo("node host-a is down");
        assertThat(volume("old").hasHold()).isFalse();
    }

    @Test
    void aReleaseLetsTheOldNameStartEmpty() {
        run(rename("old", "new"));
        settle();
        report(State.SUCCEEDED);
        run(Command.newBuilder()
                .setUpdateVolume(
                        UpdateVolume.newBuilder().setName("old").setRelease(UpdateVolume.Release.newBuilder())));
        settle();

        cluster.assertRunning(DB, 1);
    }

    @Test
    void dataThatIsSetAsideFreesItsNameAndIsDeletedAfterAWeek() {
        assertThat(cluster.rejection(setAside())).contains("volume old is in use by service db");
        removeAndSetAside();
        assertThat(volume("old").getRenamedTo()).isEmpty();
        assertThat(volume("old").getNodeId()).isEmpty();
        assertThat(volume("aside").getStack()).isEqualTo("shop");
        assertThat(DataFindings.of(cluster.state(), cluster.state()))
                .as("no hint advises deleting it")
                .isEmpty();

        cluster.advance(Duration.ofDays(7).minusMinutes(1));
        assertThat(operations()).isEmpty();
        cluster.changeLeader();
        cluster.advance(Duration.ofMinutes(1));
        assertThat(operations()).singleElement().returns(true, VolumeOperation::getDeleteCopy);

        report("aside", State.FAILED);
        assertThat(operations()).isEmpty();
        cluster.advance(Duration.ofHours(1));
        report("aside", State.SUCCEEDED);
        assertThat(cluster.state().volumes().get("aside")).isNull();
    }

    @Test
    void dataThatWasSetAsideStaysOnceItIsRenamed() {
        removeAndSetAside();
        run(rename("aside", "old"));
        settle();
        report("aside", State.SUCCEEDED);

        cluster.advance(Duration.ofDays(8));
        assertThat(operations()).isEmpty();
        assertThat(volume("old").getNodeId()).isEqualTo("a");
    }

    @Test
    void dataThatWasSetAsideStaysOnceATaskHasUsedIt() {
        Service.Builder service =
                Objects.requireNonNull(cluster.state().services().get(DB)).toBuilder();
        removeAndSetAside();
        service.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .getMountsBuilder(0)
                .setSource("aside");
        cluster.create(service.clearPreviousSpec().clearUpdateStatus());
        settle();
        cluster.assertRunning(DB, 1);
        removeService();

        cluster.advance(Duration.ofDays(8));
        assertThat(operations()).isEmpty();
    }

    private void removeAndSetAside() {
        removeService();
        run(setAside());
        settle();
        report(State.SUCCEEDED);
    }

    private void removeService() {
        Command.Builder command = Command.newBuilder();
        command.getRemoveServiceBuilder().setServiceId(DB);
        run(command);
        settle();
    }

    private static Command.Builder setAside() {
        Command.Builder command = rename("old", "aside");
        command.getUpdateVolumeBuilder().getRenameBuilder().getSetAsideBuilder().setStack("shop");
        return command;
    }

    @Test
    void rejections() {
        assertThat(cluster.rejection(rename("old", "old"))).endsWith("the two names are the same");
        cluster.node(
                "a", node -> node.getDescriptionBuilder().clearFeatureLevel().clearEngine());
        assertThat(cluster.rejection(rename("old", "new")))
                .endsWith(
                        "cannot rename volume old: node host-a runs Docker Engine; copy the data to the new volume yourself");
        assertThat(cluster.state().volumes().get("new")).isNull();
    }

    private static Command.Builder rename(String from, String to) {
        return Command.newBuilder()
                .setUpdateVolume(UpdateVolume.newBuilder()
                        .setName(from)
                        .setRename(VolumeRename.newBuilder()
                                .setFrom(from)
                                .setTo(to)
                                .setNodeId("a")));
    }

    private void mount(String name) {
        cluster.update(
                DB,
                spec -> spec.getTaskBuilder()
                        .getContainerBuilder()
                        .getMountsBuilder(0)
                        .setSource(name));
        settle();
    }

    private void report(State state) {
        report("old", state);
    }

    private void report(String volume, State state) {
        cluster.changeLeader();
        run(Command.newBuilder()
                .setReportVolume(VolumeReport.newBuilder()
                        .setOperationId(operations().getFirst().getId())
                        .setVolume(volume)
                        .setNodeId("a")
                        .setState(state)
                        .setError("disk error")));
        settle();
    }

    private List<VolumeOperation> operations() {
        return VolumeOperations.ofNode(cluster.state(), "a");
    }

    private List<String> errors() {
        return cluster.tasksOf(DB).stream()
                .map(task -> task.getStatus().getErr())
                .toList();
    }

    private VolumeRecord volume(String name) {
        return Objects.requireNonNull(cluster.state().volumes().get(name));
    }

    private void run(Command.Builder command) {
        assertThat(cluster.rejection(command)).isNull();
    }

    private void settle() {
        cluster.advance(Duration.ofSeconds(20));
    }
}
