package io.skep.control.data.bind;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.mount.VolumeKinds;
import io.skep.control.model.TaskStates;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.RestartPolicy;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateStatus.UpdateState;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks where tasks with located bind sources run. The nodes a and b respond to surveys; c does not. */
final class BindPlacementTest {
    private final TestCluster cluster = new TestCluster(1, node("a"), node("b"), node("c"));

    /** The paths that exist on the hosts, as {@code NODE:PATH}. */
    private final Set<String> disks = new HashSet<>();

    private static Node node(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder().setFeatureLevel(id.equals("c") ? 0 : SupportedReleases.LEVEL);
        if (!id.equals("c")) {
            node.getDescriptionBuilder().getEngineBuilder().putLabels(SkepLabel.VERSION.key(), "1");
        }
        return node.build();
    }

    private static ServiceSpec.Builder spec(String name, String... paths) {
        ServiceSpec.Builder spec = ControlFixtures.spec(name, 1);
        spec.getAnnotationsBuilder()
                .putLabels(SkepLabel.BINDS.key(), MountLabels.LOCATE)
                .putLabels(SkepLabel.BINDS_CREATE.key(), String.join(",", paths));
        for (String path : paths) {
            spec.getTaskBuilder()
                    .getContainerBuilder()
                    .addMountsBuilder()
                    .setType(Mount.Type.BIND)
                    .setSource(path)
                    .setTarget("/in" + path);
        }
        return spec;
    }

    /** Creates a service, lets it settle, and returns its ID. */
    private String create(ServiceSpec.Builder spec) {
        Command.Builder command = Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec));
        for (String path : BindSources.relevantTo(spec.build())) {
            Stream.of("a", "b")
                    .forEach(node -> command.getVolumeSurveyBuilder()
                            .addPathsBuilder()
                            .setNodeId(node)
                            .setPath(path)
                            .setExists(disks.contains(node + ":" + path))
                            .setShared(node.equals("a") && path.startsWith("/nas/")));
        }
        assertThat(cluster.rejection(command)).isNull();
        pass(10);
        return cluster.state().services().values().stream()
                .filter(service -> service.getSpec().getAnnotations().equals(spec.getAnnotations()))
                .findAny()
                .orElseThrow()
                .getId();
    }

    /** Runs the agents for some seconds. Like Docker, they reject a task whose bind source is missing. */
    private void pass(int seconds) {
        for (int i = 0; i < seconds * 5; i++) {
            cluster.tasks(task -> task.getStatus().getState() == TaskState.PREPARING)
                    .forEach(this::prepare);
            cluster.agentsStep(_ -> true);
            cluster.advanceWithoutAgents(Duration.ofMillis(200));
        }
    }

    private void prepare(Task task) {
        for (Mount mount : BindSources.withCreation(cluster.state(), task)
                .getSpec()
                .getContainer()
                .getMountsList()) {
            String path = task.getNodeId() + ":" + mount.getSource();
            if (mount.getBindOptions().getCreatemountpoint()) {
                disks.add(path);
            } else if (mount.getType() == Mount.Type.BIND && !disks.contains(path)) {
                Command.Builder report = Command.newBuilder();
                report.getReportTaskStatusBuilder()
                        .addNodesBuilder()
                        .setNodeId(task.getNodeId())
                        .addUpdatesBuilder()
                        .setTaskId(task.getId())
                        .getStatusBuilder()
                        .setState(TaskState.REJECTED)
                        .setErr("invalid mount config for type \"bind\": bind source path does not exist: "
                                + mount.getSource());
                assertThat(cluster.rejection(report)).isNull();
                return;
            }
        }
    }

    private List<String> nodesOf(String serviceId) {
        return cluster.running(serviceId).stream()
                .filter(TaskStates::isDesired)
                .map(Task::getNodeId)
                .toList();
    }

    private String reason(String serviceId) {
        return cluster.tasksOf(serviceId).stream()
                .filter(TaskStates::isDesired)
                .map(task -> task.getStatus().getErr())
                .findAny()
                .orElseThrow();
    }

    @ParameterizedTest
    @CsvSource({"a", "b", "c"})
    void aTaskFindsItsSourceWithoutFailing(String holder) {
        disks.add(holder + ":/srv/data");
        ServiceSpec.Builder spec = spec("app", "/srv/data");
        spec.getTaskBuilder().getRestartBuilder().setCondition(RestartPolicy.RestartCondition.NONE);
        String id = create(spec);

        assertThat(nodesOf(id)).containsExactly(holder);
        assertThat(cluster.tasksOf(id)).hasSize(1);
        assertThat(disks).hasSize(1);
    }

    @Test
    void aSourceIsCreatedOnceAndItsTasksStayThere() {
        ServiceSpec.Builder spec = spec("app", "/srv/data");
        spec.getReplicatedBuilder().setReplicas(3);
        String id = create(spec);
        String creator = nodesOf(id).getFirst();
        assertThat(disks).containsExactly(creator + ":/srv/data");
        assertThat(nodesOf(id)).containsExactly(creator, creator, creator);

        disks.addAll(List.of("a:/srv/data", "b:/srv/data"));
        assertThat(nodesOf(create(spec("other", "/srv/data")))).containsExactly(creator);
        cluster.changeLeader();
        cluster.setNodeState(creator, NodeStatus.State.DOWN);
        pass(10);
        assertThat(reason(id)).contains("was created on node host-" + creator);
    }

    @Test
    void aMissingSourceIsCreatedBesideAnExistingOne() {
        disks.add("b:/srv/media");

        assertThat(nodesOf(create(spec("app", "/srv/config", "/srv/media")))).containsExactly("b");
        assertThat(disks).containsExactlyInAnyOrder("b:/srv/config", "b:/srv/media");
    }

    @Test
    void nothingIsCreatedWhileTheHolderIsDownAndACopyIsFoundLater() {
        disks.add("a:/srv/data");
        String id = create(spec("app", "/srv/data"));
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        pass(20);
        assertThat(reason(id)).contains("is not created, because node host-a has it");

        disks.add("b:/srv/data");
        pass(60);
        assertThat(nodesOf(id)).containsExactly("b");
        assertThat(disks).hasSize(2);
    }

    @Test
    void aSourceThatVanishedIsNotReplacedByAnEmptyOne() {
        disks.add("a:/mnt/usb/data");
        String id = create(spec("app", "/mnt/usb/data"));
        disks.clear();
        cluster.setImage(id, "nginx:2");
        pass(20);

        assertThat(reason(id)).contains("node host-a had it before");
        assertThat(disks).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"/var/run/docker.sock, a system path", "/etc//timezone/, a system path", "/nas/films, on a shared file"
    })
    void someSourcesAreNeverCreated(String path, String reason) {
        assertThat(reason(create(spec("app", path)))).contains("is not created, because it is " + reason);
        assertThat(disks).isEmpty();
    }

    @Test
    void anUpdateSurvivesANodeThatLacksTheSource() {
        disks.addAll(List.of("a:/srv/old", "a:/srv/new"));
        String id = create(spec("app", "/srv/old"));
        // Without a survey, and with the only holder as the scheduler's last choice.
        ServiceSpec.Builder busy = ControlFixtures.spec("busy", 2);
        busy.getTaskBuilder().getPlacementBuilder().addConstraints("node.id==a");
        create(busy);
        cluster.update(
                id, spec -> spec.clear().mergeFrom(spec("app", "/srv/new").build()));
        pass(30);

        assertThat(nodesOf(id)).containsExactly("a");
        assertThat(cluster.service(id).getUpdateStatus().getState()).isEqualTo(UpdateState.COMPLETED);
    }

    @Test
    void aNewVolumeIsNotPinnedToANodeThatWasOnlyTried() {
        ServiceSpec.Builder spec = spec("app", "/srv/data");
        spec.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource("state")
                .setTarget("/state")
                .getVolumeOptionsBuilder()
                .putLabels(SkepLabel.VOLUME.key(), VolumeKinds.PINNED);

        assertThat(nodesOf(create(spec))).singleElement().isIn("a", "b");
    }

    @Test
    void eachTaskOfAGlobalServiceGetsItsOwnSource() {
        ServiceSpec.Builder spec = spec("agent", "/srv/agent");
        spec.getGlobalBuilder();
        String id = create(spec);

        assertThat(nodesOf(id)).containsExactlyInAnyOrder("a", "b");
        assertThat(cluster.tasksOf(id))
                .filteredOn(task -> task.getNodeId().equals("c"))
                .singleElement()
                .matches(task -> task.getStatus().getErr().contains("only Skep nodes create one"));
    }

    private String createWithoutTasks(String... constraints) {
        ServiceSpec.Builder spec = spec("app", "/srv/data");
        spec.getReplicatedBuilder().setReplicas(0);
        spec.getTaskBuilder().getPlacementBuilder().addAllConstraints(List.of(constraints));
        return create(spec);
    }

    private Task prepareOneOff(String serviceId) {
        Command.Builder command = Command.newBuilder();
        command.getChangeOneOffTaskBuilder().setServiceId(serviceId).getCreateBuilder();
        assertThat(cluster.rejection(command)).isNull();
        pass(5);
        return cluster.tasks(Task::hasOneOff).getFirst();
    }

    @ParameterizedTest
    @CsvSource({"a", "b"})
    void aOneOffTaskFindsTheSourceBeforeItsServiceHasRun(String holder) {
        disks.add(holder + ":/srv/data");

        assertThat(prepareOneOff(createWithoutTasks()).getNodeId()).isEqualTo(holder);
    }

    @Test
    void aServiceFollowsTheSourceThatItsOneOffTaskCreated() {
        String id = createWithoutTasks("node.id!=c");
        Task setup = prepareOneOff(id);
        assertThat(setup.getStatus().getState()).isEqualTo(TaskState.READY);

        cluster.scale(id, 1);
        pass(10);
        assertThat(nodesOf(id)).containsExactly(setup.getNodeId());
        assertThat(disks).containsExactly(setup.getNodeId() + ":/srv/data");
    }

    @Test
    void aOneOffTaskCreatesNoSourceThatANodeOfItsServiceMayHave() {
        assertThat(prepareOneOff(createWithoutTasks()).getStatus().getErr()).contains("does not exist: /srv/data");
        assertThat(disks).isEmpty();
    }

    @Test
    void aOneOffTaskFailsIfItsSourceHasVanished() {
        disks.add("a:/srv/data");
        String id = createWithoutTasks();
        disks.clear();

        assertThat(prepareOneOff(id).getStatus().getState()).isEqualTo(TaskState.REJECTED);
    }

    @ParameterizedTest
    @CsvSource({"C:\\data", "C:/data/"})
    void aWindowsPathIsLocatedAndNeverCreated(String path) {
        cluster.node(
                "c", node -> node.getDescriptionBuilder().getPlatformBuilder().setOs("windows"));
        String id = create(spec("app", path));
        assertThat(reason(id)).startsWith("bind source C:\\data does not exist");
        assertThat(disks).isEmpty();

        disks.add("c:" + path);
        pass(40);
        assertThat(nodesOf(id)).containsExactly("c");
    }
}
