package io.skep.control.data.volume;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.TaskStates;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.NodeStatus;
import io.skep.wire.RegisterNode;
import io.skep.wire.Service;
import io.skep.wire.StaleCopy;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeMark;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSettings;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Checks which copy a task starts on when the nodes know more than the cluster state. The backup's owner is a. */
final class NewerCopiesTest {

    private static final String DB = "db-id";

    private final TestCluster cluster = new TestCluster(
            1,
            ControlFixtures.node("a").build(),
            ControlFixtures.node("b").build(),
            ControlFixtures.node("c").build());

    @BeforeEach
    void deploy() {
        cluster.setNodeState("b", NodeStatus.State.UNKNOWN);
        cluster.setNodeState("c", NodeStatus.State.UNKNOWN);
        run(Command.newBuilder().setUpdateVolume(UpdateVolume.newBuilder().setPolicy(VolumeSettings.Policy.PINNED)));
        Service.Builder db = ControlFixtures.service("db", 1);
        db.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .addMounts(Mount.newBuilder()
                        .setType(Mount.Type.VOLUME)
                        .setSource("data")
                        .setTarget("/data"));
        cluster.create(db);
        settle();
        assertThat(runningOn()).containsExactly("a");
    }

    private void restoreState() {
        cluster.change(transaction -> {
            transaction.put(Kind.VOLUME, RestoredVolumes.restore(volume(), Duration.ofHours(1)));
            for (String id : List.of("b", "c")) {
                transaction.put(
                        Kind.NODE,
                        cluster.node(id).toBuilder().setVolumesUnreported(true).build());
            }
        });
        cluster.changeLeader();
    }

    /** The task that was running at the time of the backup has terminated since. */
    private void restoreStateAndLoseTheTask() {
        restoreState();
        cluster.report(cluster.running(DB).getFirst().getId(), TaskState.FAILED);
        settle();
    }

    private void register(String nodeId, long generation) {
        register(nodeId, volume().getUid(), generation);
    }

    private void register(String nodeId, String uid, long generation) {
        run(Command.newBuilder()
                .setRegisterNode(RegisterNode.newBuilder()
                        .setNodeId(nodeId)
                        .setDescription(cluster.node(nodeId).getDescription())
                        .addVolumeMarks(VolumeMark.newBuilder()
                                .setName("data")
                                .setUid(uid)
                                .setGeneration(generation))));
    }

    private void adopt(String nodeId) {
        run(Command.newBuilder()
                .setUpdateVolume(UpdateVolume.newBuilder()
                        .setName("data")
                        .setAdopt(UpdateVolume.Adopt.newBuilder().setNodeId(nodeId))));
    }

    private void run(Command.Builder command) {
        assertThat(cluster.rejection(command)).isNull();
        settle();
    }

    private void settle() {
        cluster.advance(Duration.ofSeconds(20));
    }

    private VolumeRecord volume() {
        return Objects.requireNonNull(cluster.state().volumes().get("data"));
    }

    private List<String> runningOn() {
        return cluster.running(DB).stream().map(Task::getNodeId).toList();
    }

    private String reason() {
        assertThat(runningOn()).isEmpty();
        return cluster.tasksOf(DB).stream()
                .filter(TaskStates::isDesired)
                .map(task -> task.getStatus().getErr())
                .findFirst()
                .orElseThrow();
    }

    @Test
    void taskWaitsForAllNodesAndStartsOnTheNewestCopy() {
        restoreStateAndLoseTheTask();
        assertThat(reason()).startsWith("node host-b and 1 more may have a newer copy of volume data");

        register("b", 2);
        assertThat(reason()).startsWith("node host-c may have a newer copy");
        register("c", 3);
        assertThat(runningOn()).containsExactly("c");
        assertThat(volume().getGeneration()).isEqualTo(3);
        assertThat(volume().getStaleCopiesList())
                .noneMatch(StaleCopy::hasExpiresAt)
                .extracting(StaleCopy::getNodeId)
                .containsExactly("a", "b");
    }

    @Test
    void olderAndUnrelatedCopiesChangeNothing() {
        restoreState();
        List<Task> before = cluster.running(DB);

        register("b", 1);
        register("c", "another", 7);
        assertThat(cluster.running(DB)).isEqualTo(before);
    }

    @Test
    void lateNodeStopsTheTaskUntilAnAdministratorChooses() {
        restoreStateAndLoseTheTask();
        cluster.setNodeState("b", NodeStatus.State.DOWN);
        cluster.setNodeState("c", NodeStatus.State.DOWN);
        settle();
        assertThat(runningOn()).containsExactly("a");

        register("b", 2);
        assertThat(reason()).contains("node host-b has a copy of volume data that is newer", "host-a, host-b");

        adopt("a");
        register("b", 2);
        assertThat(runningOn()).containsExactly("a");
    }

    @Test
    void lostGenerationNeverDisplacesOneOfTheRestoredCluster() {
        restoreStateAndLoseTheTask();
        adopt("a");
        assertThat(runningOn()).containsExactly("a");

        register("b", 5);
        assertThat(reason()).contains("skep volume adopt data --node NODE");
        adopt("b");
        register("c", 4);
        assertThat(runningOn()).containsExactly("b");
        assertThat(VolumeCopies.hasStaleCopy(volume(), "c")).isTrue();
    }

    /** A failed move left one of the two copies behind. */
    @Test
    void twoCopiesOfTheNewestGenerationNeedAChoice() {
        restoreStateAndLoseTheTask();
        register("b", 2);
        register("c", 2);
        assertThat(reason()).contains("host-a, host-b, host-c");
    }

    /** As after {@code --force-new-cluster} on a manager that lagged. */
    @Test
    void newerCopyWinsWithoutARestore() {
        register("b", 2);
        assertThat(runningOn()).containsExactly("b");
    }
}
