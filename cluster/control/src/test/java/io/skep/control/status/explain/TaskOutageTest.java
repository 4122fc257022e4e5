package io.skep.control.status.explain;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.status.Explanation;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.TaskStates;
import io.skep.control.status.notification.ObservedProblem;
import io.skep.store.Consensus.Member;
import io.skep.wire.BrokenStep;
import io.skep.wire.Command;
import io.skep.wire.ListeningSocket;
import io.skep.wire.Node;
import io.skep.wire.PortConfig;
import io.skep.wire.Reachability;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import org.junit.jupiter.api.Test;

/** From a node's report, through the leader's command, to the findings. */
class TaskOutageTest {
    private static final Duration LONG = Duration.ofMinutes(30);

    private final TestCluster cluster = new TestCluster(1, node("oak"), node("elm"));

    private static Node node(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder().setHostname(id);
        return node.build();
    }

    private void create(int replicas, int... publishedTargets) {
        Service.Builder service = ControlFixtures.service("web", replicas);
        if (replicas == 1) {
            service.getSpecBuilder().getTaskBuilder().getPlacementBuilder().addConstraints("node.hostname==oak");
        }
        for (int target : publishedTargets) {
            service.getSpecBuilder()
                    .getEndpointBuilder()
                    .addPortsBuilder()
                    .setTargetPort(target)
                    .setPublishMode(PortConfig.PublishMode.HOST);
        }
        cluster.create(service);
        cluster.runUntilIdle();
    }

    private Task task() {
        return cluster.running("web-id").stream()
                .min(Comparator.comparingLong(Task::getSlot))
                .orElseThrow();
    }

    private static ListeningSocket.Builder tcp(int port) {
        return ListeningSocket.newBuilder().setPort(port);
    }

    private void listen(ListeningSocket.Builder... sockets) {
        Reachability.Builder report = Reachability.newBuilder();
        List.of(sockets).forEach(report::addListening);
        report(task(), report);
    }

    private void report(Task task, Reachability.Builder report) {
        TaskStatus.Builder status = task.getStatus().toBuilder();
        status.getContainerBuilder().setReachability(report);
        send(task, status);
    }

    private void send(Task task, TaskStatus.Builder status) {
        Command.Builder command = Command.newBuilder();
        command.getReportTaskStatusBuilder()
                .addNodesBuilder()
                .setNodeId(task.getNodeId())
                .addUpdatesBuilder()
                .setTaskId(task.getId())
                .setStatus(status.clearAppliedAt().clearAppliedBy());
        assertThat(cluster.rejection(command)).isNull();
    }

    private void replaceTask() {
        send(task(), task().getStatus().toBuilder().setState(TaskState.COMPLETE));
        cluster.advance(Duration.ofSeconds(6));
    }

    private List<Finding> findings() {
        List<Member> members = List.of(new Member("oak", "oak:2377", true, true, true));
        return new ClusterStatus(cluster.state(), cluster.state(), members, cluster.world.now()).findings();
    }

    private Finding onlyFinding() {
        assertThat(findings()).hasSize(1);
        return findings().getFirst();
    }

    private Explanation why() {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now())
                .explain(requireNonNull(cluster.state().services().get("web-id")));
    }

    @Test
    void aClosedPortIsAnOutageUntilItIsOpenAgain() {
        create(1, 80);
        listen(tcp(80), tcp(9090));
        assertThat(findings()).isEmpty();

        listen(tcp(9090));

        String text = "runs on oak, but has closed port 80/tcp; it listens on 9090/tcp";
        assertThat(onlyFinding().severity()).isEqualTo(Severity.CRITICAL);
        assertThat(onlyFinding().message()).isEqualTo("1/1 tasks running, but none is reachable");
        assertThat(onlyFinding().details()).containsExactly("web.1: " + text);
        assertThat(why().summary()).isEqualTo("1/1 tasks running, but none is reachable");
        assertThat(why().findings()).extracting(Explanation.Entry::text).containsExactly(text);
        assertThat(FindingCauses.problems(cluster.state(), findings(), cluster.world.now()))
                .singleElement()
                .extracting(ObservedProblem::toString)
                .asString()
                .contains("service web", text, "NORMAL");

        listen(tcp(80), tcp(9090));
        assertThat(findings()).isEmpty();
    }

    @Test
    void reportsNeitherChangeTheTasksAgeNorAreWrittenTwice() {
        create(1, 80);
        Task started = task();
        cluster.advance(LONG);
        listen(tcp(80));
        listen();
        Task closed = task();
        listen();

        assertThat(task()).isEqualTo(closed);
        assertThat(TaskStates.statusTime(closed)).isEqualTo(TaskStates.statusTime(started));
    }

    @Test
    void portsThatWereNeverUsedAndUdpAreNoOutage() {
        create(1, 81);
        listen();
        cluster.advance(LONG);
        assertThat(findings()).isEmpty();

        listen(tcp(80), tcp(53).setUdp(true));
        listen(tcp(80));

        assertThat(findings()).isEmpty();
        assertThat(why().findings())
                .extracting(Explanation.Entry::text)
                .containsExactly("listens on 80/tcp, but no published port leads there");
    }

    @Test
    void aNewTaskMustOpenThePortsOfEarlierOnesWithinAMinute() {
        create(1, 80);
        listen(tcp(80));
        for (int i = 0; i < 8; i++) {
            replaceTask();
            listen();
            cluster.advance(Duration.ofSeconds(30));
            assertThat(findings()).isEmpty();

            cluster.advance(Duration.ofSeconds(15));
            assertThat(onlyFinding().details().getFirst())
                    .endsWith("has not opened port 80/tcp, on which an earlier task listened; it listens on no port");
        }
    }

    @Test
    void aTaskMayStartAsSlowlyAsThePreviousOne() {
        create(1, 80);
        listen(tcp(80).setStartupSeconds(120));
        replaceTask();
        listen();

        cluster.advance(Duration.ofSeconds(170));
        assertThat(findings()).isEmpty();
        cluster.advance(Duration.ofSeconds(30));
        assertThat(findings()).hasSize(1);
    }

    @Test
    void aPublishedPortOnLoopbackIsAnOutageAfterTheStart() {
        create(1, 80);
        listen(tcp(80).setAddress("127.0.0.1"), tcp(9000).setAddress("127.0.0.1"));
        assertThat(findings()).isEmpty();

        cluster.advance(Duration.ofSeconds(45));

        assertThat(onlyFinding().details())
                .containsExactly("web.1: runs on oak, but has its published port 80/tcp open only on loopback;"
                        + " it listens on 127.0.0.1:80/tcp, 127.0.0.1:9000/tcp");
        assertThat(onlyFinding().hints().getFirst().text()).endsWith("listen on 0.0.0.0:80");
    }

    @Test
    void anUnpublishedPortThatClosesIsOnlyARemark() {
        create(1);
        listen(tcp(5432), tcp(8000), tcp(40000));
        listen(tcp(5432));
        assertThat(findings()).isEmpty();

        listen();
        assertThat(findings()).isEmpty();
        assertThat(why().findings())
                .extracting(Explanation.Entry::text)
                .containsExactly("has closed its unpublished port 5432/tcp, and listens on no port");

        replaceTask();
        listen();
        cluster.advance(LONG);
        assertThat(findings()).isEmpty();
    }

    @Test
    void oneClosedPortOfSeveralIsAWarning() {
        create(1, 80, 443);
        listen(tcp(80), tcp(443));
        listen(tcp(80));

        assertThat(onlyFinding().severity()).isEqualTo(Severity.WARNING);
        assertThat(onlyFinding().message()).isEqualTo("1/1 tasks running, but 1 is not fully reachable");
    }

    @Test
    void oneBrokenReplicaIsAWarningAndAllAreCritical() {
        create(2);
        Reachability.Builder paused = Reachability.newBuilder()
                .setSocketsUnknown(true)
                .addBroken(BrokenStep.newBuilder()
                        .setStep(BrokenStep.Step.PROCESS)
                        .setMessage("is paused")
                        .setFix("unpause it\ndocker unpause c1"));

        report(task(), paused);
        assertThat(onlyFinding().severity()).isEqualTo(Severity.WARNING);
        assertThat(onlyFinding().details().getFirst()).startsWith("web.1: ").endsWith("but is paused");
        assertThat(onlyFinding().hints())
                .extracting(Hint::command)
                .containsExactly("docker unpause c1", "skep restart web");

        cluster.running("web-id").forEach(task -> report(task, paused));
        assertThat(onlyFinding().severity()).isEqualTo(Severity.CRITICAL);

        cluster.scale("web-id", 0);
        assertThat(findings()).isEmpty();
    }

    private Severity stall(Integer... deadPorts) {
        report(
                task(),
                Reachability.newBuilder()
                        .addListening(tcp(80))
                        .addListening(tcp(9090))
                        .addBroken(BrokenStep.newBuilder()
                                .setStep(BrokenStep.Step.QUEUE)
                                .setMessage("does not accept")
                                .addAllDeadPorts(List.of(deadPorts))));
        return onlyFinding().severity();
    }

    @Test
    void aStalledQueueIsCriticalOnlyIfEveryPublishedPortIsDead() {
        create(1, 80);
        assertThat(stall()).isEqualTo(Severity.WARNING);
        assertThat(stall(9090)).isEqualTo(Severity.WARNING);
        assertThat(stall(80)).isEqualTo(Severity.CRITICAL);
    }

    @Test
    void withoutPublishedPortsAllQueuesCount() {
        create(1);
        assertThat(stall(80)).isEqualTo(Severity.WARNING);
        assertThat(stall(80, 9090)).isEqualTo(Severity.CRITICAL);
    }
}
