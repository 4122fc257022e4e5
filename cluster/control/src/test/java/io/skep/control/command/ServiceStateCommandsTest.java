package io.skep.control.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.control.NetworkModeCluster;
import io.skep.control.TestCluster;
import io.skep.control.model.TaskStates;
import io.skep.control.network.proxy.RouteTable;
import io.skep.control.status.explain.ClusterStatus;
import io.skep.wire.Annotations;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.ChangeServiceState.Action;
import io.skep.wire.Command;
import io.skep.wire.GlobalService;
import io.skep.wire.NetworkSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.ReplicatedService;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateProxy;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ServiceStateCommandsTest {
    private final NetworkModeCluster services = new NetworkModeCluster();
    private final TestCluster cluster = services.cluster;

    private static ServiceSpec.Builder spec(String name) {
        return NetworkModeCluster.spec(name);
    }

    private Command.Builder command(Action action, String name) {
        return Command.newBuilder()
                .setChangeServiceState(ChangeServiceState.newBuilder()
                        .setServiceId(services.service(name).getId())
                        .setAction(action));
    }

    private void change(Action action, String name) {
        services.run(command(action, name));
        cluster.advance(Duration.ofSeconds(30));
    }

    private List<Task> running() {
        return cluster.tasksOf(services.service("web").getId()).stream()
                .filter(task -> task.getStatus().getState() == TaskState.RUNNING)
                .toList();
    }

    private List<Finding> findings() {
        return new ClusterStatus(cluster.state(), cluster.state(), List.of(), cluster.world.now())
                .findings().stream()
                        .filter(finding -> finding.subject()
                                .id()
                                .equals(services.service("web").getId()))
                        .toList();
    }

    @ParameterizedTest
    @CsvSource({"replicated, ANY", "replicated, NONE", "global, ANY", "global, NONE"})
    void staysStoppedUntilItIsStarted(String mode, RestartCondition restart) {
        ServiceSpec.Builder web = spec("web");
        web.getTaskBuilder().getRestartBuilder().setCondition(restart);
        services.create(mode.equals("global") ? web.setGlobal(GlobalService.getDefaultInstance()) : web);
        cluster.advance(Duration.ofMinutes(2));
        int tasks = running().size();
        String node = running().getFirst().getNodeId();
        ServiceSpec before = services.service("web").getSpec();

        change(Action.STOP, "web");
        assertThat(services.service("web").getSpec()).as("no drift").isEqualTo(before);
        cluster.invariant = state -> assertThat(state.tasks().values()).noneMatch(TaskStates::isDesired);
        cluster.changeLeader();
        cluster.setNodeState(node, NodeStatus.State.DOWN);
        cluster.setNodeState(node, NodeStatus.State.READY);
        services.update("web", spec -> spec.getAnnotationsBuilder().putLabels("a", "b"));
        cluster.advance(Duration.ofMinutes(5));
        assertThat(running()).isEmpty();
        assertThat(findings()).isEmpty();
        assertThat(services.why("web")).contains("stopped");

        cluster.invariant = _ -> {};
        change(Action.START, "web");
        cluster.advance(Duration.ofMinutes(2));
        assertThat(running()).hasSize(tasks);
        assertThat(findings()).isEmpty();
    }

    @Test
    void stoppedScheduleStartsNoRunAndMakesUpForNone() {
        services.create(NetworkModeCluster.labelled(job(), "io.skep.schedule", "0 * * * *"));
        change(Action.STOP, "web");
        cluster.advance(Duration.ofMinutes(90));
        change(Action.START, "web");
        assertThat(services.service("web").getSchedule().getRunsList()).isEmpty();

        cluster.advance(Duration.ofHours(1));
        assertThat(services.service("web").getSchedule().getRunsList()).hasSize(1);
    }

    @Test
    void startRunsAJobAgainOnlyIfItWasInterrupted() {
        assertThat(cluster.attempt(NetworkModeCluster.creation(job()))).isTrue();
        for (Action action : List.of(Action.STOP, Action.START, Action.STOP, Action.START)) {
            change(action, "web");
            assertThat(findings()).isEmpty();
        }

        assertThat(cluster.tasks(_ -> true))
                .extracting(task -> task.getStatus().getState())
                .containsExactlyInAnyOrder(TaskState.SHUTDOWN, TaskState.COMPLETE);
    }

    @Test
    void downFreesThePortUntilTheServiceStarts() {
        createIngress();
        services.create(published("web"));
        change(Action.DOWN, "web");
        change(Action.STOP, "web");
        cluster.changeLeader();
        assertThat(cluster.tasks(_ -> true)).isEmpty();
        assertThat(findings()).isEmpty();

        services.create(published("other"));
        assertThat(services.running("other")).hasSize(1);
        services.update("web", spec -> spec.getAnnotationsBuilder().putLabels("a", "b"));
        for (Action action : List.of(Action.START, Action.RESTART, Action.CREATE)) {
            assertThat(cluster.attempt(command(action, "web"))).as("%s", action).isFalse();
        }

        change(Action.DOWN, "other");
        change(Action.CREATE, "web");
        assertThat(running()).isEmpty();
        assertThat(services.rejection(published("third"))).contains("already in use by service 'web'");
        change(Action.START, "web");
        assertThat(running().getFirst().getEndpoint().getPorts(0).getPublishedPort())
                .isEqualTo(8080);
    }

    @Test
    void downFreesTheProxyName() {
        createIngress();
        services.run(
                Command.newBuilder().setUpdateProxy(UpdateProxy.newBuilder().setEnabled(true)));
        services.create(routed("web"));
        assertThat(services.rejection(routed("other"))).contains("already in use by service web");

        change(Action.DOWN, "web");
        services.create(routed("other"));
        assertThat(RouteTable.of(cluster.state()).routesOf("shop.example.com"))
                .extracting(ProxyRoute::getServiceName)
                .containsExactly("other");
        assertThat(cluster.attempt(command(Action.START, "web"))).isFalse();
    }

    private static ServiceSpec.Builder routed(String name) {
        return NetworkModeCluster.labelled(
                NetworkModeCluster.labelled(spec(name), "io.skep.proxy.host", "shop.example.com"),
                "io.skep.proxy.port",
                "80");
    }

    private void createIngress() {
        services.run(NetworkModeCluster.creation(NetworkSpec.newBuilder()
                .setAnnotations(Annotations.newBuilder().setName("ingress"))
                .setIngress(true)));
    }

    private static ServiceSpec.Builder published(String name) {
        ServiceSpec.Builder spec = spec(name);
        spec.getEndpointBuilder().addPortsBuilder().setTargetPort(80).setPublishedPort(8080);
        return spec;
    }

    @Test
    void aJobRunsAgainAfterDown() {
        services.create(job());
        change(Action.DOWN, "web");
        assertThat(cluster.tasks(_ -> true)).isEmpty();

        change(Action.START, "web");
        assertThat(cluster.tasks(_ -> true))
                .extracting(task -> task.getStatus().getState())
                .containsExactly(TaskState.COMPLETE);
    }

    private static ServiceSpec.Builder job() {
        return spec("web").setReplicatedJob(ReplicatedJob.newBuilder().setTotalCompletions(1));
    }

    @Test
    void stopEndsTheFindingsOfAFailedUpdate() {
        services.create(spec("web"));
        cluster.failingImages.add("bad");
        services.update(
                "web", spec -> spec.getTaskBuilder().getContainerBuilder().setImage("bad"));
        cluster.advance(Duration.ofMinutes(1));
        assertThat(findings()).isNotEmpty();

        change(Action.STOP, "web");
        assertThat(findings()).isEmpty();
    }

    @Test
    void startKeepsTheSlotNumbers() {
        services.create(spec("web").setReplicated(ReplicatedService.newBuilder().setReplicas(2)));
        cluster.report(cluster.tasks(task -> task.getSlot() == 1).getFirst().getId(), TaskState.FAILED);
        cluster.scale(services.service("web").getId(), 1);
        change(Action.STOP, "web");
        change(Action.START, "web");

        assertThat(running()).extracting(Task::getSlot).containsExactly(2L);
    }

    @Test
    void restartDoesNotWaitForAStoppedDependency() {
        services.create(spec("db"), NetworkModeCluster.labelled(spec("web"), "io.skep.depends-on", "db"));
        change(Action.STOP, "db");
        String old = running().getFirst().getId();
        change(Action.RESTART, "web");

        assertThat(running()).extracting(Task::getId).hasSize(1).doesNotContain(old);
    }
}
