package io.skep.control.data.ledger;

import static io.skep.control.data.ledger.StackCluster.PATH;
import static io.skep.control.data.ledger.StackCluster.answer;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.TestCluster;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.store.Kind;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.Command;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StartStackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeSurvey;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks where a task goes when it loses node b, on which it has used a host path. */
final class HostPathPlacementTest {
    private static final String DB = "shop_db";

    private final StackCluster stack = new StackCluster();
    private final TestCluster cluster = stack.cluster;

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void itWaitsForItsFiles(boolean readOnly) {
        ServiceSpec.Builder spec = spec(DB, 1, PATH);
        spec.getTaskBuilder().getContainerBuilder().getMountsBuilder(0).setReadonly(readOnly);
        runOnB(spec, false);
        report(true);
        survey("a", false);
        cluster.changeLeader();

        stack.setUp("b", false);
        assertThat(stack.reason(DB)).startsWith("host path /srv/shop had files on node b, which is down");

        stack.setUp("b", true);
        assertThat(stack.nodes(DB)).containsExactly("b");
    }

    @ParameterizedTest
    @ValueSource(strings = {"release", "label", "constraint", "copy"})
    void theOwnerEndsTheWait(String how) {
        runOnB(spec(DB, 1, PATH), true);
        stack.setUp("b", false);
        assertThat(stack.nodes(DB)).isEmpty();

        String id = stack.service(DB).getId();
        switch (how) {
            case "release" -> assertThat(stack.release(PATH)).isNull();
            case "label" ->
                cluster.update(
                        id, spec -> spec.getAnnotationsBuilder().putLabels(SkepLabel.BACKUP_DISPOSABLE.key(), "/data"));
            case "constraint" ->
                cluster.update(
                        id, spec -> spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.hostname==a"));
            default -> survey("a", true);
        }
        stack.settle();

        assertThat(stack.nodes(DB)).containsExactly("a");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void itFailsOverWithoutFilesOrOutsideAStack(boolean inStack) {
        ServiceSpec.Builder spec = spec(DB, 1, PATH);
        if (!inStack) {
            spec.getAnnotationsBuilder().clearLabels();
        }
        runOnB(spec, !inStack);

        stack.setUp("b", false);

        assertThat(stack.nodes(DB)).containsExactly("a");
    }

    @Test
    void itWaitsForANodeThatWentDownBeforeItsUpgrade() {
        cluster.node("b", node -> node.getDescriptionBuilder().setFeatureLevel(6));
        stack.deployOnB(spec(DB, 1, PATH));
        cluster.setAvailability("c", Availability.PAUSE);

        stack.setUp("b", false);

        assertThat(TaskWaits.waitsFor(task(), WaitingReason.HOST_PATH_DATA)).isTrue();
    }

    @Test
    void itDoesNotStayOnANodeThatHasLostItsCopy() {
        runOnB(spec(DB, 1, PATH), true);
        survey("a", true);
        cluster.setNodeState("b", NodeStatus.State.DOWN);
        cluster.advanceWithoutAgents(Duration.ofSeconds(20));
        assertThat(task().getNodeId()).isEqualTo("a");
        assertThat(ExpectedPaths.applyTo(cluster.state(), task())
                        .getWatchedPaths(0)
                        .getExpected()
                        .getHasFiles())
                .isTrue();
        cluster.report(task().getId(), TaskState.PREPARING);
        Task waiting = TaskWaits.with(task(), new TaskWait(WaitingReason.HOST_PATH_DATA, "waits"), Instant.EPOCH);
        cluster.change(transaction -> transaction.put(Kind.TASK, waiting));

        survey("a", false);
        stack.setUp("b", true);

        assertThat(stack.nodes(DB)).containsExactly("b");
    }

    @Test
    void aNodeWithFilesIsAskedOnceAndARepeatedAnswerWritesNothing() {
        runOnB(spec(DB, 1, PATH), true);
        assertThat(HostPathSurvey.questions(cluster.state(), false)).containsOnlyKeys("a");

        survey("a", true);

        assertThat(HostPathSurvey.questions(cluster.state(), true)).isEmpty();
        assertThat(HostPathSurvey.isNews(
                        cluster.state(),
                        answer(PATH, "a").setExists(true).setHasFiles(true).build()))
                .isFalse();
    }

    @Test
    void aHostOfTheSameNameTakesOverOnceItHasTheFiles() {
        runOnB(spec(DB, 1, PATH), true);
        stack.remove(DB);
        stack.setUp("b", false);
        cluster.node("a", node -> node.getDescriptionBuilder().setHostname("b"));
        stack.deploy(spec(DB, 1, PATH));
        survey("a", false);
        stack.settle();
        assertThat(stack.nodes(DB)).isEmpty();

        survey("a", true);
        stack.settle();

        assertThat(stack.nodes(DB)).containsExactly("a");
        assertThat(stack.findings()).isEmpty();
    }

    @Test
    void aRemovedStackStartsOverWhereItsDirectoryWasDeleted() {
        runOnB(spec(DB, 1, PATH), true);
        assertThat(DeletedHostPaths.questions(cluster.state(), spec(DB, 1, PATH).build()))
                .isEmpty();

        deployAgainWithoutPath("/", "ext4 1");

        assertThat(stack.nodes(DB)).containsExactly("b");
        assertThat(stack.warnings(DB))
                .containsExactly("host path /srv/shop was deleted or emptied on node b, so /data starts with a new,"
                        + " empty directory");
        report(true);
        assertThat(stack.warnings(DB)).isEmpty();
    }

    /** Another mount, another disk in the same place, and a node that is too old to tell. */
    @ParameterizedTest
    @CsvSource({"/srv, ext4 1", "/, ext4 2", "'', ''"})
    void aRemovedStackStillWaitsForItsDisk(String mountPoint, String fileSystem) {
        runOnB(spec(DB, 1, PATH), true);

        deployAgainWithoutPath(mountPoint, fileSystem);

        assertThat(stack.reason(DB)).startsWith("host path /srv/shop had files on node b");
    }

    private void deployAgainWithoutPath(String mountPoint, String fileSystem) {
        stack.remove(DB);
        ServiceSpec.Builder spec = spec(DB, 1, PATH);
        spec.getAnnotationsBuilder().putLabels(SkepLabel.BINDS_CREATE.key(), PATH);
        assertThat(DeletedHostPaths.questions(cluster.state(), spec.build())).containsOnlyKeys("b");
        stack.deploy(
                spec,
                VolumeSurvey.newBuilder()
                        .addPaths(answer(PATH, "a"))
                        .addPaths(answer(PATH, "b"))
                        .addRemembered(answer(PATH, "b"))
                        .addUnused(answer(PATH, "b")
                                .setHasFiles(false)
                                .setMountPoint(mountPoint)
                                .setFileSystem(fileSystem)));
    }

    @Test
    void itLeavesFilesThatARebootWouldDelete() {
        runOnB(spec(DB, 1, PATH), true);
        Task.Builder task = task().toBuilder();
        task.getStatusBuilder()
                .getContainerBuilder()
                .getStorageBuilder()
                .getPathsBuilder(0)
                .setTemporary(true);
        cluster.change(transaction -> transaction.put(Kind.TASK, task.build()));

        stack.setUp("b", false);

        assertThat(stack.nodes(DB)).containsExactly("a");
    }

    @Test
    void aStackOfTheDockerCliFailsOver() {
        runOnB(StackCluster.spec(DB, 1, PATH), true);

        stack.setUp("b", false);

        assertThat(stack.nodes(DB)).containsExactly("a");
        assertThat(ExpectedPaths.applyTo(
                                cluster.state(),
                                task().toBuilder().clearStatus().build())
                        .getWatchedPaths(0)
                        .getExpected()
                        .getHasFiles())
                .isFalse();
    }

    @Test
    void aBindVolumeDoesNotTieAStackOfTheDockerCliToItsNode() {
        runOnB(withBindVolume(), true);
        stack.remove(DB);
        stack.setUp("b", false);

        stack.deploy(withBindVolume());

        assertThat(stack.nodes(DB)).containsExactly("a");
    }

    @Test
    void itWaitsForABindVolumeOnceSkepHasDeployedItsStack() {
        runOnB(withBindVolume(), true);
        assertThat(cluster.rejection(Command.newBuilder()
                        .setChangeStackUpdate(ChangeStackUpdate.newBuilder()
                                .setStack("shop")
                                .setStart(StartStackUpdate.newBuilder()
                                        .setPlain(true)
                                        .addServices(stack.service(DB).getSpec())))))
                .isNull();
        stack.settle();

        stack.setUp("b", false);

        assertThat(stack.reason(DB)).startsWith("host path /srv/shop had files on node b");
    }

    private static ServiceSpec.Builder withBindVolume() {
        ServiceSpec.Builder spec = StackCluster.spec(DB, 1, "shop_files");
        spec.getTaskBuilder()
                .getContainerBuilder()
                .getMountsBuilder(0)
                .getVolumeOptionsBuilder()
                .getDriverConfigBuilder()
                .putOptions("o", "bind")
                .putOptions("device", PATH);
        return spec;
    }

    /** Returns a spec with the label that {@code skep stack deploy} adds. */
    private static ServiceSpec.Builder spec(String name, long replicas, String path) {
        ServiceSpec.Builder spec = StackCluster.spec(name, replicas, path);
        spec.getAnnotationsBuilder().putLabels(SkepLabel.BINDS.key(), MountLabels.LOCATE);
        return spec;
    }

    private void runOnB(ServiceSpec.Builder spec, boolean hasFiles) {
        stack.deployOnB(spec);
        cluster.setAvailability("c", Availability.PAUSE);
        report(hasFiles);
    }

    private Task task() {
        return cluster.tasks(TaskStates::isDesired).getFirst();
    }

    private void report(boolean hasFiles) {
        Task.Builder task = task().toBuilder();
        task.getStatusBuilder()
                .getContainerBuilder()
                .getStorageBuilder()
                .clearPaths()
                .addPathsBuilder()
                .setPath(PATH)
                .setMountPoint("/")
                .setFileSystem("ext4 1")
                .setHasFiles(hasFiles);
        cluster.change(transaction -> transaction.put(Kind.TASK, task.build()));
    }

    private void survey(String nodeId, boolean hasFiles) {
        assertThat(cluster.rejection(Command.newBuilder()
                        .setUpdateVolume(UpdateVolume.newBuilder().setCheck(UpdateVolume.Check.getDefaultInstance()))
                        .setVolumeSurvey(VolumeSurvey.newBuilder()
                                .addContents(
                                        answer(PATH, nodeId).setExists(true).setHasFiles(hasFiles)))))
                .isNull();
    }
}
