package io.skep.control.deployment.update;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.model.JudgedTasks;
import io.skep.control.model.Lookups;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.Kind;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.GlobalJob;
import io.skep.wire.GlobalService;
import io.skep.wire.ListeningSocket;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.PortConfig;
import io.skep.wire.Reachability;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.ReportSessions;
import io.skep.wire.RestartPolicy;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import io.skep.wire.UpdateConfig;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Deploys programs that open sockets and exit at given ages, and times the verdict. */
final class StackHealthTest {
    private static final int TIMEOUT_SECONDS = 300;

    /** What the tasks of one image do. Times are seconds since their start. */
    private static final class Program {
        final List<ListeningSocket> sockets = new ArrayList<>();
        int exitsAt = Integer.MAX_VALUE;
        TaskState exit = TaskState.FAILED;
        boolean needsDatabase;
        int exitsLeft = Integer.MAX_VALUE;
        int unixSocketAt = Integer.MAX_VALUE;

        Program listens(int port, int from) {
            return listens("", port, from);
        }

        Program listens(String address, int port, int from) {
            sockets.add(ListeningSocket.newBuilder()
                    .setAddress(address)
                    .setPort(port)
                    .setStartupSeconds(from)
                    .build());
            return this;
        }

        Program exits(int at, TaskState state) {
            exitsAt = at;
            exit = state;
            return this;
        }
    }

    private final TestCluster cluster = new TestCluster(1, node());
    private final Map<String, Program> programs = new HashMap<>();
    private boolean nodeReports = true;
    private @Nullable Instant startedAt;
    private long seconds;

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aVersionThatMigratesNeverListensAndExitsFails(boolean withData) {
        program("app:1").listens(80, 0);
        program("app:2").exits(12, TaskState.FAILED);
        assertGood(5, 7, spec("web", "app:1", withData));

        assertFails(40, 60, "service shop_web failed: exit 1", spec("web", "app:2", withData));
        assertThat(update().getRestartError()).isEmpty();
    }

    @Test
    void aLongMigrationSucceedsOnceItListens() {
        program("app:1").listens(80, 0);
        program("app:2").listens(9100, 0).listens(80, 200);
        assertGood(5, 7, spec("web", "app:1"));

        assertGood(203, 206, spec("web", "app:2"));
    }

    @Test
    void aVersionThatExitsRightAfterItListensFails() {
        program("app:1").listens(80, 0);
        program("app:2").listens(80, 10).exits(12, TaskState.FAILED);
        assertGood(5, 7, spec("web", "app:1"));

        assertFails(40, 60, "exit 1", spec("web", "app:2"));
    }

    @Test
    void theStartPeriodExtendsTheTimeout() {
        program("app:1").listens(80, 0);
        program("app:2").listens(80, 330);
        program("app:3");
        assertGood(5, 7, spec("web", "app:1"));
        assertFails(
                300,
                303,
                "service shop_web does not listen on 80/tcp, as the previous version did; it listens on no port",
                spec("web", "app:2"));

        assertGood(333, 336, startPeriod(spec("web", "app:2"), 1800));
        assertFails(360, 363, "timed out after 360 s", startPeriod(spec("web", "app:3"), 60));
    }

    @Test
    void theStartPeriodsOfDependenciesAndBatchesAddUp() {
        program("app:1").listens(80, 0);
        ServiceSpec.Builder web = startPeriod(needsDb(spec("web", "app:1")), 20);
        web.getReplicatedBuilder().setReplicas(3);
        assertGood(5, 7, spec("db", "db:1"), web);

        web.getTaskBuilder().getContainerBuilder().setImage("app:2");
        assertFails(460, 463, "timed out after 460 s", startPeriod(spec("db", "db:2"), 100), web);
    }

    @Test
    void ephemeralLoopbackAndOnDemandSocketsAreNotExpected() {
        Program first = program("app:1").listens(80, 0).listens(41234, 0).listens("127.0.0.1", 9000, 0);
        first.sockets.add(
                ListeningSocket.newBuilder().setPort(25565).setOnDemand(true).build());
        program("app:2").listens(80, 0);
        assertGood(5, 7, spec("web", "app:1"));

        assertGood(5, 7, spec("web", "app:2"));
    }

    @Test
    void aPortOnLoopbackIsNotOpen() {
        program("db:1").listens(5432, 0);
        program("db:2").listens("127.0.0.1", 5432, 0);
        assertGood(5, 7, spec("db", "db:1"));

        assertFails(300, 303, "it listens on 127.0.0.1:5432/tcp", setting(spec("db", "db:2")));
    }

    @Test
    void aPublishedPortMovesAtOnceButOnlyWithItsMapping() {
        program("app:1").listens(80, 0);
        program("app:2").listens(3000, 0);
        assertGood(5, 7, publish(spec("web", "app:1"), 80));

        assertFails(300, 303, "does not listen on 80/tcp", setting(publish(spec("web", "app:2"), 80)));
        assertGood(5, 7, publish(spec("web", "app:2"), 3000));
        assertGood(40, 43, spec("web", "worker:1"));
    }

    @Test
    void anUnpublishedPortMovesOnlyWithASetting() {
        program("app:1").listens(80, 0);
        program("app:2").listens(3000, 0);
        assertGood(5, 7, spec("web", "app:1"));

        assertFails(300, 303, "list its ports in the label io.skep.listen-ports", spec("web", "app:2"));
        assertGood(40, 43, setting(spec("web", "app:2")));
    }

    @Test
    void aSecondPortMayMoveOrCloseWithANewImage() {
        program("app:1").listens(80, 0).listens(6881, 0);
        program("app:2").listens(80, 0).listens(17001, 0);
        program("app:3").listens(80, 0);
        assertGood(5, 7, spec("web", "app:1"));

        assertGood(40, 43, spec("web", "app:2"));
        assertFails(300, 303, "does not listen on 17001/tcp", spec("web", "app:3"));
        assertGood(40, 43, publish(spec("web", "app:3"), 80));
        assertThat(update().getNotesList())
                .singleElement()
                .asString()
                .startsWith("WARNING: service shop_web no longer listens on 17001/tcp;");
        assertGood(5, 7, spec("web", "app:1"));
        assertThat(update().getNotesList()).isEmpty();

        Command.Builder hurried = start(spec("web", "app:3"));
        hurried.getChangeStackUpdateBuilder()
                .getStartBuilder()
                .setPlain(true)
                .getTimeoutBuilder()
                .setSeconds(20);
        run(hurried);
        pass(25);
        assertThat(update().getPhase()).isEqualTo(Phase.SUCCEEDED);
    }

    @Test
    void aTaskThatPassesItsHealthCheckMayCloseItsOnlyPortUnlessThatIsPublished() {
        program("app:1").listens(6060, 0);
        assertGood(0, 7, checked(spec("web", "app:1")), checked(publish(spec("api", "app:1"), 6060)));
        assertGood(40, 43, checked(spec("web", "app:2")));
        assertThat(update().getNotesList()).singleElement().asString().contains("no longer listens on 6060/tcp");
        assertFails(300, 303, "does not listen on 6060/tcp", checked(publish(spec("api", "app:2"), 6060)));
    }

    @Test
    void replicasThatEndShortBatchesAreGoodAndKeepRunning() {
        for (String image : List.of("worker:1", "worker:2")) {
            program(image).exits(2, TaskState.COMPLETE);
            ServiceSpec.Builder worker = label(spec("worker", image), SkepLabel.COMPOSE.key(), "true");
            worker.getReplicatedBuilder().setReplicas(2);
            assertGood(2, 15, worker);
            pass(30);
            assertThat(cluster.tasks(TaskStates::isDesired)).hasSize(2);
        }
    }

    @Test
    void theLabelReplacesWhatWasObserved() {
        String key = SkepLabel.LISTEN_PORTS.key();
        program("app:1").listens(80, 20).listens(9100, 0);
        assertGood(23, 26, label(spec("web", "app:1"), key, " 80, 9100"));
        assertGood(5, 7, label(spec("web", "worker:1"), key, "None"));

        for (String invalid : List.of("", "0", "65536", "80/udp", "80,", "none,80", "1,".repeat(16) + "1")) {
            assertThat(cluster.rejection(start(label(spec("web", "app:1"), key, invalid))))
                    .contains("for label io.skep.listen-ports: expected none, or up to 16 TCP ports");
        }
    }

    @Test
    void aNodeThatReportsNothingIsJudgedByTime() {
        program("app:1").listens(80, 0);
        assertGood(5, 7, spec("web", "app:1"));

        nodeReports = false;
        assertGood(10, 12, spec("web", "app:2"));
        nodeReports = true;
        assertGood(5, 7, spec("web", "app:1"));

        nodeReports = false;
        cluster.node(
                "a", node -> node.getDescriptionBuilder().clearFeatureLevel().clearEngine());
        assertGood(5, 7, spec("web", "app:2"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void exitsDoNotCountUntilTheDatabaseListens(boolean withData) {
        program("db:1").listens("127.0.0.1", 5432, 2).listens(5432, 25);
        program("db:2").listens(5432, 100);
        program("app:1").listens(80, 2).needsDatabase = true;
        program("app:2").listens(80, 2).needsDatabase = true;
        program("app:3").exits(1, TaskState.FAILED);
        assertGood(30, 40, spec("db", "db:1", withData), needsDb(spec("web", "app:1")));

        ServiceSpec.Builder web = needsDb(spec("web", "app:2"));
        web.getUpdateBuilder().setFailureAction(UpdateConfig.FailureAction.ROLLBACK);
        assertGood(105, 115, spec("db", "db:2", withData), web);

        assertFails(25, 50, "service shop_web failed", spec("db", "db:1", withData), needsDb(spec("web", "app:3")));
        assertThat(update().getRestartError()).isEmpty();
    }

    @Test
    void aServiceThatIsNeverRestartedWaitsUntilTheDatabaseListens() {
        program("db:1").listens(5432, 25);
        program("app:1").listens(80, 2).needsDatabase = true;
        assertGood(5, 7, spec("db", "db:1", true));
        pass(30);

        ServiceSpec.Builder web = needsDb(spec("web", "app:1"));
        web.getTaskBuilder().getRestartBuilder().setCondition(RestartPolicy.RestartCondition.NONE);
        assertGood(30, 35, web);
    }

    @Test
    void aDependentThatWaitsExcusesNoExitOfItsDependency() {
        program("db:1").listens(5432, 0);
        program("db:2").exits(1, TaskState.FAILED);
        program("app:1").listens(80, 0);
        assertGood(5, 7, spec("db", "db:1", true), needsDb(spec("web", "app:1")));

        assertFails(10, 20, "service shop_db failed", spec("db", "db:2", true), needsDb(spec("web", "app:2")));
    }

    @Test
    void aRollingFailureWaitsForAnotherServiceThatIsStarting() {
        program("db:1").listens(5432, 0);
        program("db:2").listens(5432, 25);
        program("app:2").exits(1, TaskState.FAILED);
        assertGood(5, 7, spec("db", "db:1"), spec("web", "app:1"));

        assertFails(37, 46, "shop_web failed: exit 1", spec("db", "db:2"), spec("web", "app:2"));
        assertThat(update().getError()).doesNotContain("paused");
    }

    @ParameterizedTest
    @ValueSource(strings = {"FAILED", "COMPLETE"})
    void aVersionMayExitOnce(TaskState exit) {
        program("app:1").listens(80, 0);
        program("app:2").listens(80, 0).exits(2, exit).exitsLeft = 1;
        assertGood(5, 7, label(spec("web", "app:1"), SkepLabel.COMPOSE.key(), "true"));
        assertGood(12, 16, label(spec("web", "app:2"), SkepLabel.COMPOSE.key(), "true"));
    }

    @Test
    void aFailingTaskHoldsBackTheOtherReplicas() {
        ServiceSpec.Builder web = spec("web", "app:1");
        web.getReplicatedBuilder().setReplicas(3);
        assertGood(5, 7, web);
        List<String> before =
                cluster.tasks(TaskStates::isServing).stream().map(Task::getId).toList();

        cluster.failingImages.add("app:2");
        web.getTaskBuilder().getContainerBuilder().setImage("app:2");
        assertFails(10, 16, "shop_web failed", web);
        assertThat(cluster.tasks(TaskStates::isServing))
                .filteredOn(task -> before.contains(task.getId()))
                .hasSize(2);

        web.getUpdateBuilder().setParallelism(1).setOrder(UpdateConfig.UpdateOrder.START_FIRST);
        web.getTaskBuilder().getRestartBuilder().setCondition(RestartPolicy.RestartCondition.NONE);
        assertFails(0, 3, "shop_web failed", web);
    }

    @Test
    void theFailureActionOfTheFileDecides() {
        program("app:2").exits(1, TaskState.FAILED).exitsLeft = 1;
        assertGood(5, 7, spec("web", "app:1"));
        ServiceSpec.Builder web = spec("web", "app:2");
        web.getUpdateBuilder().setFailureAction(UpdateConfig.FailureAction.ROLLBACK);
        assertFails(1, 3, "its update was rolled back", web);
    }

    @Test
    void aDatabaseWithoutAPortOrHealthCheckGetsAMinute() {
        program("db:1").unixSocketAt = 25;
        program("app:1").listens(80, 2).needsDatabase = true;
        program("app:2").listens(80, 2).needsDatabase = true;
        program("app:3").exits(1, TaskState.FAILED);
        assertGood(25, 40, spec("db", "db:1", true), spec("web", "app:1"));
        assertGood(25, 40, spec("web", "app:2"));
        assertFails(60, 70, "shop_web failed", spec("web", "app:3"));
        assertThat(update().getRestartError()).isEmpty();
    }

    @Test
    void aSafeUpdateThatRollsByItsLabelIsRolledBackWithoutItsData() {
        program("app:2").exits(1, TaskState.FAILED);
        assertGood(5, 7, spec("web", "app:1", true));
        ServiceSpec.Builder rolling = label(spec("web", "app:2", true), SkepLabel.SAFE_UPDATE.key(), "rolling");
        assertFails(10, 20, "exit 1", rolling);
        assertThat(servedImages()).containsExactly("app:1");
        assertThat(RestoreScope.describe(cluster.state(), update())).contains("restored: the services, but no data");

        // The label may be on a service that does not change.
        assertGood(5, 7, label(spec("side", "side:1"), SkepLabel.SAFE_UPDATE.key(), "rolling"));
        assertFails(10, 20, "exit 1", spec("web", "app:2", true));

        // It says nothing about plain deployments.
        deployPlain(rolling);
        assertThat(update().getPhase()).isEqualTo(Phase.FAILED);
        assertThat(update().getKeptReason()).contains("may have changed data");
    }

    @ParameterizedTest
    @CsvSource({
        "caddy:2, /data, 443, '', ROLLED_BACK",
        "caddy:2, /data, 443, UPLOADS=http://neighbour/files, FAILED",
        "ghcr.io/immich-app/postgres:14, /data, 7000, '', FAILED",
        "own:1, /var/lib/mysql, 7000, '', FAILED",
        "own:1, /data, 5432, '', FAILED"
    })
    void theDataOfAnotherStackCountsOnlyIfItIsUsedOrADatabase(
            String image, String target, int port, String variable, Phase outcome) {
        program(image).listens(port, 0);
        ServiceSpec.Builder other = spec("other", image, true).setAnnotations(ControlFixtures.name("neighbour"));
        other.getTaskBuilder().getContainerBuilder().getMountsBuilder(0).setTarget(target);
        ServiceSpec.Builder site = spec("web", "app:1");
        if (!variable.isEmpty()) {
            site.getTaskBuilder().getContainerBuilder().addEnv(variable);
        }
        createOnNetworkOf(other, site);
        assertGood(5, 7, site);

        program("app:2").exits(1, TaskState.FAILED);
        site.getTaskBuilder().getContainerBuilder().setImage("app:2");
        deployPlain(site);

        assertThat(update().getPhase()).isEqualTo(outcome);
        assertThat(servedImages().contains("app:1")).isEqualTo(outcome == Phase.ROLLED_BACK);
    }

    /** Creates a service outside the stack, on a new network that it shares with one of the stack. */
    private void createOnNetworkOf(ServiceSpec.Builder other, ServiceSpec.Builder own) {
        Command.Builder create = Command.newBuilder();
        create.getCreateNetworkBuilder().getSpecBuilder().setAnnotations(ControlFixtures.name("shared"));
        run(create);
        String network = Objects.requireNonNull(cluster.state().networks().byName("shared"))
                .getId();
        List.of(other, own)
                .forEach(spec -> spec.getTaskBuilder().addNetworksBuilder().setTarget(network));
        create.getCreateServiceBuilder().setSpec(other);
        run(create);
    }

    private List<String> servedImages() {
        return cluster.tasks(TaskStates::isServing).stream()
                .map(task -> task.getSpec().getContainer().getImage())
                .toList();
    }

    private void deployPlain(ServiceSpec.Builder spec) {
        Command.Builder plain = start(spec);
        plain.getChangeStackUpdateBuilder().getStartBuilder().setPlain(true);
        run(plain);
        for (int second = 0; second < 1000 && !update().hasFinishedAt(); second++) {
            pass(1);
        }
    }

    @Test
    void aSafeUpdateStaysIfItUsesTheDatabaseOfAnotherStack() {
        ServiceSpec.Builder db = spec("db", "db:1", true).setAnnotations(ControlFixtures.name("postgres"));
        db.getTaskBuilder().getContainerBuilder().getMountsBuilder(0).setSource("rows");
        ServiceSpec.Builder web = spec("web", "app:1", true);
        createOnNetworkOf(db, web);
        assertGood(5, 7, web);

        program("app:2").exits(1, TaskState.FAILED);
        web.getTaskBuilder().getContainerBuilder().setImage("app:2");
        assertFails(10, 20, "exit 1", web);

        web.getTaskBuilder().getContainerBuilder().addEnv("DATABASE=sql://shop@postgres:5432/shop");
        deploy(web);
        assertThat(update().getPhase()).isEqualTo(Phase.FAILED);
        assertThat(update().getKeptReason()).contains("data in another stack");
        assertThat(KeptCopies.exists(update())).isTrue();
    }

    @Test
    void onlyTheTasksOfADeploymentHaveNoLimitForTheirFirstStart() {
        program("app:1").exits(20, TaskState.FAILED).exitsLeft = 1;
        assertGood(5, 7, label(spec("web", "app:1"), SkepLabel.COMPOSE.key(), "true"));
        pass(30);
        JudgedTasks judged = new JudgedTasks(cluster.state());
        assertThat(cluster.tasks(TaskStates::isTerminal))
                .map(task -> judged.applyTo(task).getJudged())
                .containsExactly(true);
        assertThat(cluster.tasks(TaskStates::isServing))
                .map(task -> judged.applyTo(task).getJudged())
                .containsExactly(false);
    }

    @Test
    void servicesWithoutTasksAreGoodAtOnce() {
        ServiceSpec.Builder idle = spec("idle", "app:1");
        idle.getReplicatedBuilder().setReplicas(0);
        ServiceSpec.Builder scheduled = label(spec("cron", "app:1"), SkepLabel.SCHEDULE.key(), "0 3 * * *")
                .setReplicatedJob(ReplicatedJob.newBuilder().setTotalCompletions(1));

        assertGood(
                0,
                2,
                idle,
                scheduled,
                nowhere(spec("agent", "app:1")).setGlobal(GlobalService.getDefaultInstance()),
                nowhere(spec("setup", "app:1")).setGlobalJob(GlobalJob.getDefaultInstance()));
    }

    @Test
    void aTaskThatCannotStartFailsAfterHalfAMinute() {
        assertFails(30, 33, "did not start: no suitable node", nowhere(spec("web", "app:1")));
        assertFails(30, 33, "did not start: waiting for service shop_db", needsDb(spec("web", "app:1")));
    }

    @Test
    void aServiceThatExitsWithZeroNeedsARestartPolicy() {
        program("setup:1").exits(1, TaskState.COMPLETE);
        assertFails(1, 3, "because it has no restart policy", spec("setup", "setup:1"));

        ServiceSpec.Builder once = spec("setup", "setup:1");
        once.getTaskBuilder().getRestartBuilder().setCondition(RestartPolicy.RestartCondition.NONE);
        assertGood(1, 3, once);
    }

    @Test
    void aSetupServiceCompletesAtEachVersionButAServerDoesNot() {
        program("setup:1").exits(1, TaskState.COMPLETE);
        program("setup:2").exits(1, TaskState.COMPLETE);
        program("app:1").listens(80, 0);
        program("app:2").exits(12, TaskState.COMPLETE);
        String compose = SkepLabel.COMPOSE.key();
        assertGood(1, 3, label(spec("setup", "setup:1"), compose, "true"));
        assertGood(1, 7, label(spec("setup", "setup:2"), compose, "true"));

        assertGood(5, 7, label(spec("web", "app:1"), compose, "true"));
        assertFails(12, 14, "exited with 0 instead of listening", label(spec("web", "app:2"), compose, "true"));
    }

    @Test
    void aProxiedPortIsExpectedFromTheFirstVersionOn() {
        Command.Builder ingress = Command.newBuilder();
        ingress.getCreateNetworkBuilder()
                .getSpecBuilder()
                .setIngress(true)
                .setAnnotations(ControlFixtures.name("ingress"));
        run(ingress);
        Cluster.Builder proxied = Lookups.requireCluster(cluster.state()).toBuilder();
        proxied.getProxyBuilder().setEnabled(true).setHttpPort(80).setHttpsPort(443);
        cluster.change(transaction -> transaction.put(Kind.CLUSTER, proxied.build()));
        program("app:1").listens(3000, 20);
        ServiceSpec.Builder web = label(spec("web", "app:1"), SkepLabel.PROXY_HOST.key(), "shop.example.org");

        assertFails(
                300,
                303,
                "does not listen on 80/tcp, where the HTTPS proxy connects; it listens on 3000/tcp",
                label(web, SkepLabel.PROXY_PORT.key(), "80"));
        assertGood(23, 26, label(web, SkepLabel.PROXY_PORT.key(), "3000"));
    }

    @Test
    void aPlainDeploymentThatStaysFailedSetsNoStandard() {
        program("app:1").listens(80, 0);
        assertGood(5, 7, spec("web", "app:1"));

        for (String image : List.of("app:2", "app:3")) {
            Command.Builder plain = start(spec("web", image));
            plain.getChangeStackUpdateBuilder().getStartBuilder().setPlain(true).setKeepFailed(true);
            run(plain);
            pass(15);
            Instant now = cluster.world.now();
            assertThat(StackProgress.of(
                            cluster.state(), "shop", StackUpdates.services(cluster.state(), "shop"), now, now))
                    .map(StackProgress.Entry::status)
                    .containsExactly("1/1 running, waiting for it to listen on 80/tcp");
            pass(TIMEOUT_SECONDS);
            assertThat(update().getPhase()).isEqualTo(Phase.FAILED);
        }
    }

    @Test
    void failuresAreCountedWithoutATaskHistory() {
        Cluster.Builder forgetful = Lookups.requireCluster(cluster.state()).toBuilder();
        forgetful.getSpecBuilder().getOrchestrationBuilder().setTaskHistoryRetentionLimit(1);
        cluster.change(transaction -> transaction.put(Kind.CLUSTER, forgetful.build()));
        program("app:1").exits(1, TaskState.FAILED);

        assertFails(10, 20, "failed: exit 1", spec("web", "app:1"));
    }

    private void assertGood(int earliest, int latest, ServiceSpec.Builder... specs) {
        deploy(specs);
        assertThat(update().getPhase()).as(update().getError()).isEqualTo(Phase.SUCCEEDED);
        assertThat(seconds).isBetween((long) earliest, (long) latest);
    }

    private void assertFails(int earliest, int latest, String error, ServiceSpec.Builder... specs) {
        deploy(specs);
        assertThat(update().getPhase()).isEqualTo(Phase.ROLLED_BACK);
        assertThat(update().getError()).contains(error);
        assertThat(seconds).isBetween((long) earliest, (long) latest);
    }

    /** Runs a deployment to its end, and measures the time from the start of the new version to the verdict. */
    private void deploy(ServiceSpec.Builder... specs) {
        seconds = 0;
        cluster.invariant = _ -> {
            if (update().getPhase() == Phase.STARTING) {
                startedAt = ProtoTimes.instant(update().getSince());
            } else if (startedAt != null) {
                seconds = Duration.between(startedAt, cluster.world.now()).toSeconds();
                startedAt = null;
            }
        };
        run(start(specs));
        for (int second = 0; second < 1000 && !update().hasFinishedAt(); second++) {
            pass(1);
        }
    }

    private void pass(int duration) {
        for (int second = 0; second < duration; second++) {
            run(Command.newBuilder()
                    .setReportSessions(
                            ReportSessions.newBuilder().setManagerId("a").addNodeIds("a")));
            VolumeOperations.ofNode(cluster.state(), "a").forEach(this::perform);
            cluster.advance(Duration.ofSeconds(1));
            cluster.tasks(TaskStates::isServing).forEach(this::observe);
        }
    }

    private void perform(VolumeOperation operation) {
        boolean live = operation.hasCheckpoint() && !operation.getCheckpoint().getLast();
        run(Command.newBuilder()
                .setReportVolume(VolumeReport.newBuilder()
                        .setNodeId("a")
                        .setStack(operation.getStack())
                        .setOperationId(operation.getId())
                        .setState(live ? VolumeReport.State.READY : VolumeReport.State.SUCCEEDED)));
    }

    private void observe(Task task) {
        Program program = program(task.getSpec().getContainer().getImage());
        TaskStatus.Builder status = task.getStatus().toBuilder();
        if ((age(task) >= program.exitsAt && program.exitsLeft-- > 0)
                || (program.needsDatabase && !databaseListens())) {
            status.setState(program.exit).setErr(program.exit == TaskState.FAILED ? "exit 1" : "");
        } else if (nodeReports) {
            status.getContainerBuilder()
                    .setReachability(Reachability.newBuilder().addAllListening(sockets(task)));
        }
        Command.Builder command = Command.newBuilder();
        command.getReportTaskStatusBuilder()
                .addNodesBuilder()
                .setNodeId("a")
                .addUpdatesBuilder()
                .setTaskId(task.getId())
                .setStatus(status);
        run(command);
    }

    private boolean databaseListens() {
        return cluster.tasks(TaskStates::isServing).stream()
                        .anyMatch(task -> age(task)
                                >= program(task.getSpec().getContainer().getImage()).unixSocketAt)
                || cluster.tasks(TaskStates::isServing).stream()
                        .flatMap(task -> sockets(task).stream())
                        .anyMatch(socket ->
                                socket.getPort() == 5432 && socket.getAddress().isEmpty());
    }

    private List<ListeningSocket> sockets(Task task) {
        return program(task.getSpec().getContainer().getImage()).sockets.stream()
                .filter(socket -> socket.getStartupSeconds() <= age(task))
                .toList();
    }

    private long age(Task task) {
        Instant start = TaskStates.statusTime(task);
        return Duration.between(start, cluster.world.now()).toSeconds();
    }

    private Program program(String image) {
        return programs.computeIfAbsent(image, _ -> new Program());
    }

    private void run(Command.Builder command) {
        assertThat(cluster.rejection(command)).isNull();
    }

    private StackUpdate update() {
        return StackUpdates.history(cluster.state(), "shop").getLast();
    }

    private static Command.Builder start(ServiceSpec.Builder... specs) {
        Command.Builder command = Command.newBuilder();
        var start = command.getChangeStackUpdateBuilder().setStack("shop").getStartBuilder();
        start.getTimeoutBuilder().setSeconds(TIMEOUT_SECONDS);
        List.of(specs).forEach(start::addServices);
        return command;
    }

    private static ServiceSpec.Builder spec(String name, String image) {
        return spec(name, image, false);
    }

    private static ServiceSpec.Builder spec(String name, String image, boolean withData) {
        ServiceSpec.Builder spec = ControlFixtures.spec("shop_" + name, 1);
        spec.getTaskBuilder().getContainerBuilder().setImage(image);
        if (withData) {
            spec.getTaskBuilder()
                    .getContainerBuilder()
                    .addMountsBuilder()
                    .setType(Mount.Type.VOLUME)
                    .setSource("shop_data")
                    .setTarget("/data");
            label(spec, SkepLabel.VOLUMES.key(), "keep");
        }
        return label(spec, StackLabels.NAMESPACE, "shop");
    }

    private static ServiceSpec.Builder label(ServiceSpec.Builder spec, String key, String value) {
        spec.getAnnotationsBuilder().putLabels(key, value);
        return spec;
    }

    private static ServiceSpec.Builder checked(ServiceSpec.Builder spec) {
        spec.getTaskBuilder()
                .getContainerBuilder()
                .getHealthcheckBuilder()
                .addTest("CMD")
                .addTest("true");
        return spec;
    }

    private static ServiceSpec.Builder needsDb(ServiceSpec.Builder spec) {
        return label(spec, SkepLabel.DEPENDS_ON.key(), "shop_db");
    }

    private static ServiceSpec.Builder setting(ServiceSpec.Builder spec) {
        spec.getTaskBuilder().getContainerBuilder().addEnv("PORT=3000");
        return spec;
    }

    private static ServiceSpec.Builder nowhere(ServiceSpec.Builder spec) {
        spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.hostname==none");
        return spec;
    }

    private static ServiceSpec.Builder publish(ServiceSpec.Builder spec, int target) {
        spec.getEndpointBuilder().addPortsBuilder().setTargetPort(target).setPublishMode(PortConfig.PublishMode.HOST);
        return spec;
    }

    private static ServiceSpec.Builder startPeriod(ServiceSpec.Builder spec, int seconds) {
        spec.getTaskBuilder()
                .getContainerBuilder()
                .getHealthcheckBuilder()
                .getStartPeriodBuilder()
                .setSeconds(seconds);
        return spec;
    }

    private static Node node() {
        Node.Builder node = ControlFixtures.node("a").setRole(NodeRole.MANAGER);
        node.getDescriptionBuilder()
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node.build();
    }
}
