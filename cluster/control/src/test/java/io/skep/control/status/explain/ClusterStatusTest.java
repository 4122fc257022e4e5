package io.skep.control.status.explain;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Category;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.json.JsonEnums;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Acknowledgement;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.ScheduleStatus;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ClusterStatusTest {
    private final TestCluster cluster = new TestCluster(1, node("oak"), node("elm"), node("ash"));
    private List<Member> members = List.of(member("oak", true, true));

    private static Node node(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder().setHostname(id);
        return node.build();
    }

    private static Member member(String id, boolean leader, boolean reachable) {
        return new Member(id, id + ":2377", true, leader, reachable);
    }

    private void create(long replicas, Consumer<ServiceSpec.Builder> edit) {
        Service.Builder service = ControlFixtures.service("web", replicas);
        edit.accept(service.getSpecBuilder());
        if (service.getSpec().getAnnotations().containsLabels("io.skep.schedule")) {
            service.setSchedule(ScheduleStatus.getDefaultInstance());
        }
        cluster.create(service);
        cluster.runUntilIdle();
    }

    private List<Finding> findings(Instant now) {
        return new ClusterStatus(cluster.state(), cluster.state(), members, now)
                .findings().stream().sorted(Finding.ORDER).toList();
    }

    private List<Finding> findings() {
        return findings(cluster.world.now());
    }

    private Finding onlyFinding() {
        assertThat(findings()).hasSize(1);
        return findings().getFirst();
    }

    private void end(TaskState state) {
        cluster.report(cluster.running("web-id").getFirst().getId(), state);
    }

    @Test
    void runningAndScaledDownServicesAreHealthy() {
        create(3, _ -> {});
        assertThat(findings()).isEmpty();

        cluster.scale("web-id", 0);
        cluster.runUntilIdle();
        assertThat(findings()).isEmpty();
    }

    @Test
    void unschedulableServiceHasTheSchedulersReasonAndFix() {
        create(2, spec -> spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.hostname==oka"));

        Finding finding = onlyFinding();
        assertThat(finding.severity()).isEqualTo(Severity.CRITICAL);
        assertThat(finding.message()).isEqualTo("0/2 tasks running");
        assertThat(finding.details())
                .containsExactly(
                        "web.1: pending: no suitable node",
                        "ash, elm, oak: constraint node.hostname==oka not satisfied");
        assertThat(finding.hints().getFirst().command()).contains("--constraint-add node.hostname==oak web");
    }

    @Test
    void explainsTheMissingTaskAndNotTheRunningOnes() {
        create(4, spec -> spec.getTaskBuilder().getPlacementBuilder().setMaxReplicas(1));

        assertThat(onlyFinding().severity()).isEqualTo(Severity.WARNING);
        assertThat(onlyFinding().message()).isEqualTo("3/4 tasks running");
        assertThat(onlyFinding().details().getFirst()).endsWith("pending: no suitable node");
    }

    @Test
    void taskThatExitsForGoodNeedsAttentionOnlyIfItFailed() {
        create(2, spec -> spec.getTaskBuilder().getRestartBuilder().setCondition(RestartCondition.NONE));

        end(TaskState.COMPLETE);
        cluster.advance(Duration.ofMinutes(1));
        assertThat(findings()).isEmpty();

        end(TaskState.FAILED);
        cluster.advance(Duration.ofMinutes(1));
        assertThat(onlyFinding().message()).isEqualTo("0/1 tasks running");
        assertThat(onlyFinding().hints()).extracting(Hint::command).contains("skep restart web");
    }

    @Test
    void crashLoopIsReportedWhileTheTaskRunsAndThenExpires() {
        create(1, _ -> {});
        for (int i = 0; i < 3; i++) {
            assertThat(findings()).isEmpty();
            end(TaskState.FAILED);
            cluster.advance(Duration.ofMinutes(1));
        }

        assertThat(onlyFinding().message()).isEqualTo("1/1 tasks running, but they keep failing");
        assertThat(onlyFinding().details().getFirst()).contains("failed 3 times");
        cluster.advance(Duration.ofMinutes(10));
        assertThat(findings()).isEmpty();
    }

    private Task desired() {
        return cluster.tasks(TaskStates::isDesired).getFirst();
    }

    private void restart() {
        cluster.advance(Duration.ofMinutes(5));
        cluster.update("web-id", spec -> spec.getTaskBuilder().setForceUpdate(1));
    }

    private String observation() {
        AppSignal signal = ObservedApp.all(cluster.state(), cluster.world.now())
                .values()
                .iterator()
                .next()
                .signal();
        return signal.seen() + (signal.code() == null ? "" : " " + JsonEnums.name(signal.code()));
    }

    @Test
    void restartIsANoticeAtEachStep() {
        create(1, _ -> {});
        restart();
        assertThat(observation()).isEqualTo("STARTING task_starting");
        do {
            assertThat(findings()).allMatch(finding -> finding.severity() == Severity.NOTICE && finding.isSilent());
        } while (cluster.agentsStep(_ -> true));
        assertThat(observation()).isEqualTo("UNCHECKED");
    }

    @Test
    void restartThatHangsIsAnOutage() {
        create(1, _ -> {});
        restart();
        cluster.advanceWithoutAgents(Duration.ofSeconds(61));
        assertThat(onlyFinding().severity()).isEqualTo(Severity.CRITICAL);
        assertThat(observation()).isEqualTo("FAILING service_down");
    }

    @Test
    void restartThatFailsIsAnOutageAtOnce() {
        create(1, _ -> {});
        restart();
        cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        cluster.report(desired().getId(), TaskState.FAILED);
        assertThat(findings().getFirst().severity()).isEqualTo(Severity.CRITICAL);
        assertThat(observation()).isEqualTo("FAILING task_failed");
    }

    @Test
    void rejectionsEndWithTheirCause() {
        cluster.rejectedImages.add("late:1");
        create(1, spec -> spec.getTaskBuilder().getContainerBuilder().setImage("late:1"));
        cluster.advance(Duration.ofMinutes(1));
        assertThat(onlyFinding().severity()).isEqualTo(Severity.CRITICAL);

        cluster.rejectedImages.clear();
        cluster.advance(Duration.ofMinutes(1));
        assertThat(cluster.tasks(TaskExplainer::failed)).hasSizeGreaterThanOrEqualTo(3);
        assertThat(findings()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void lostNodeIsTheCauseOfAnOutage(boolean global) {
        create(1, spec -> {
            spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.hostname==ash");
            if (global) {
                spec.getGlobalBuilder();
            }
        });
        cluster.advance(Duration.ofMinutes(1));
        cluster.setNodeState("ash", NodeStatus.State.DOWN);
        cluster.advanceWithoutAgents(Duration.ofSeconds(10));
        assertThat(observation()).isEqualTo("FAILING node_unavailable");
    }

    @Test
    void acknowledgementCoversNoWorseOrFurtherFinding() {
        Finding.Subject oak = FindingSubjects.of(cluster.node("oak"));
        Finding warning = new Finding(FindingCode.SWARM_CERTIFICATE_EXPIRY, Severity.WARNING, oak, "in 3 days");
        Acknowledgement acknowledgement = Acknowledgements.of(warning);
        assertThat(List.of(
                        new Finding(warning.code(), Severity.WARNING, oak, "in 2 days"),
                        new Finding(warning.code(), Severity.CRITICAL, oak, "expired"),
                        new Finding(warning.code(), Severity.WARNING, Finding.Subject.CLUSTER, "in 3 days"),
                        warning.withKey("other")))
                .map(finding -> Acknowledgements.covers(acknowledgement, finding))
                .containsExactly(true, false, false, false);
    }

    @Test
    void globalServiceMissesARestartingTaskButNotThatOfADownNode() {
        create(0, ServiceSpec.Builder::getGlobalBuilder);
        end(TaskState.FAILED);
        assertThat(onlyFinding().message()).isEqualTo("2/3 tasks running");

        cluster.advance(Duration.ofMinutes(1));
        cluster.setNodeState("ash", NodeStatus.State.DOWN);
        cluster.advance(Duration.ofSeconds(10));
        assertThat(onlyFinding().category()).isEqualTo(Category.NODE);
    }

    @Test
    void taskOfAReturningNodeDoesNotCountAsRunningAgain() {
        create(1, spec -> spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.hostname==ash"));
        cluster.setNodeState("ash", NodeStatus.State.DOWN);
        cluster.advanceWithoutAgents(Duration.ofSeconds(10));
        cluster.setNodeState("ash", NodeStatus.State.READY);

        assertThat(cluster.tasksOf("web-id")).anyMatch(task -> task.getStatus().getState() == TaskState.RUNNING);
        assertThat(onlyFinding().message()).isEqualTo("0/1 tasks running");
    }

    @Test
    void taskWithoutAContainerAfterAQuickRebootDoesNotCount() {
        create(1, _ -> {});
        Task task = cluster.running("web-id").getFirst();
        Node.Builder rebooted = node(task.getNodeId()).toBuilder();
        rebooted.getDescriptionBuilder().addUnconfirmedTasks(task.getId());
        Transaction change = new Transaction(cluster.state(), cluster.world.now());
        change.put(Kind.NODE, rebooted.build());
        ClusterState state = change.commit();

        assertThat(new ClusterStatus(state, state, members, cluster.world.now()).findings())
                .extracting(Finding::message)
                .containsExactly("0/1 tasks running");
    }

    @Test
    void jobNeedsAttentionOnlyOnceItFailed() {
        create(0, spec -> {
            spec.getReplicatedJobBuilder().setMaxConcurrent(2).setTotalCompletions(2);
            spec.getTaskBuilder().getRestartBuilder().setCondition(RestartCondition.NONE);
        });
        cluster.report(cluster.tasksOf("web-id").getFirst().getId(), TaskState.COMPLETE);
        assertThat(findings()).isEmpty();

        cluster.report(cluster.tasksOf("web-id").getLast().getId(), TaskState.FAILED);
        assertThat(onlyFinding().message()).startsWith("the job has a task that failed");
    }

    @Test
    void scheduledJobNeedsAttentionFromATimeoutUntilARunSucceeds() {
        create(0, spec -> {
            spec.getReplicatedJobBuilder().setMaxConcurrent(1).setTotalCompletions(1);
            spec.getAnnotationsBuilder()
                    .putLabels("io.skep.schedule", "*/10 * * * *")
                    .putLabels("io.skep.schedule.timeout", "1m");
        });
        assertThat(findings()).isEmpty();

        cluster.advanceWithoutAgents(Duration.ofMinutes(15));
        assertThat(onlyFinding().message()).contains("timed out");
        cluster.advanceWithoutAgents(Duration.ofSeconds(5 * 60 + 30));
        assertThat(onlyFinding().message()).contains("timed out");

        cluster.runUntilIdle();
        assertThat(findings()).isEmpty();
    }

    @Test
    void pausedUpdateOffersARollback() {
        create(2, _ -> {});
        cluster.failingImages.add("broken:1");
        cluster.setImage("web-id", "broken:1");
        cluster.advance(Duration.ofSeconds(10));

        assertThat(findings())
                .filteredOn(finding -> finding.category() == Category.UPDATE)
                .flatExtracting(Finding::hints)
                .extracting(Hint::command)
                .containsExactly("skep service rollback web", "skep service update web");
    }

    @Test
    void downWorkerNeedsAttentionUnlessItIsDrained() {
        cluster.setNodeState("ash", NodeStatus.State.DOWN);
        assertThat(onlyFinding().message()).startsWith("node is down");
        assertThat(onlyFinding().hints()).extracting(Hint::command).containsExactly("docker info", "skep node rm ash");

        cluster.setAvailability("ash", Availability.DRAIN);
        assertThat(findings()).isEmpty();
    }

    @Test
    void unreachableManagerIsAWarningAndALostQuorumIsCritical() {
        members = List.of(member("oak", true, true), member("elm", false, true), member("ash", false, false));
        assertThat(onlyFinding().subject().name()).isEqualTo("ash");
        assertThat(onlyFinding().details()).containsExactly("the cluster loses its quorum if one more manager fails");

        members = List.of(member("oak", false, true), member("elm", false, false), member("ash", false, false));
        assertThat(onlyFinding().severity()).isEqualTo(Severity.CRITICAL);
        assertThat(onlyFinding().details())
                .startsWith("1 of 3 managers reachable, 2 required", "elm is unreachable at elm:2377");
    }

    @Test
    void certificatesAreReportedNearTheirExpiry() {
        // Any certificate shows the thresholds; this one is valid for 20 years.
        ByteString pem = RootCertificateAuthority.create(ControlFixtures.START).certificatePem();
        cluster.node("elm", node -> node.getCertificateBuilder().setCertificate(pem));
        cluster.change(transaction -> {
            Cluster.Builder changed = Objects.requireNonNull(transaction.state().cluster()).toBuilder();
            changed.getRootCaBuilder().setCaCert(pem);
            transaction.put(Kind.CLUSTER, changed.build());
        });
        Instant expiry =
                Objects.requireNonNull(SwarmCertificate.ofRoot(cluster.state())).expiry();

        assertThat(findings(expiry.minus(Duration.ofDays(4 * 365)))).isEmpty();
        assertThat(findings(expiry.minus(Duration.ofDays(31))))
                .extracting(Finding::message)
                .containsExactly("the node certificate was not renewed, and expires in 31 days");
        assertThat(findings(expiry.plus(Duration.ofDays(3))))
                .allMatch(finding -> finding.severity() == Severity.CRITICAL)
                .extracting(Finding::message)
                .contains("the swarm's root CA certificate expired 3 days ago");
    }
}
