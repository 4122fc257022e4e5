package io.skep.control.data.verdict;

import static io.skep.control.data.replica.ReplicatedCluster.manager;
import static io.skep.control.data.replica.ReplicatedCluster.worker;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.balance.AppVerdict;
import io.skep.apitypes.balance.LossForecast;
import io.skep.apitypes.balance.LossForecast.AppOutcome;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.NodeCondition;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.data.replica.PeriodicCluster;
import io.skep.control.data.replica.ReplicatedCluster;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.model.Lookups;
import io.skep.control.status.explain.DataFindings;
import io.skep.control.status.explain.ReplicaFindings;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.BindSource;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.PeriodicSettings;
import io.skep.wire.ProxySpec;
import io.skep.wire.ReportSessions;
import io.skep.wire.RestartPolicy;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StandbyCheck;
import io.skep.wire.StandbyDuty;
import io.skep.wire.Task;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeBackup;
import io.skep.wire.VolumeHold;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** The stack shop starts on node a. Where a test loses that node, it compares the result with the preview. */
final class VerdictsTest {
    private ReplicatedCluster nodes = new ReplicatedCluster(manager("a"), manager("b"), manager("c"));

    @Test
    void anAppSurvivesOnlyOnceTheStandbyHasConfirmedItsCurrentVersion() {
        deployShop();
        assertThat(verdict()).startsWith("not confirmed").contains("host-b has not confirmed");

        confirm();
        assertThat(verdict()).isEqualTo("survives: without host-a, it returns on host-b");
        assertThat(verdicts().notices()).isEmpty();
        long version = state().version();
        nodes.cluster.changeLeader();
        nodes.idle();
        assertThat(state().version()).isEqualTo(version);

        nodes.update("db", spec -> spec.getTaskBuilder().getContainerBuilder().setImage("localhost/db:2"));
        assertThat(verdict()).startsWith("not confirmed");
        confirm();
        loseAsPredicted(AppOutcome.RETURNS);
        assertThat(verdict()).startsWith("one copy").contains("standby host-a is down");
    }

    @Test
    void aProblemOnTheStandbyIsAWarningUntilItEnds() {
        deployShop();
        confirm("b", "db", check -> check.setProblem("no such image"));
        assertThat(verdict()).isEqualTo("would wait: without host-a, db: host-b could not start it: no such image");
        assertThat(findings()).containsExactly(FindingCode.STANDBY_NOT_READY);

        confirm("b", "db", check -> check.setImageId("older"));
        assertThat(verdict()).startsWith("not confirmed").contains("another version of its image");
        assertThat(findings()).isEmpty();

        confirm("b", "db", check -> check.addEmptyPaths("/srv/music"));
        assertThat(verdict()).startsWith("would wait").contains("/srv/music is empty");
    }

    @Test
    void aStatelessTaskGoesToTheNodeThatHasConfirmedIt() {
        deployShop();
        confirm("b", "web", check -> check.setProblem("host port 80/tcp is in use there"));
        assertThat(verdict()).isEqualTo("survives: without host-a, it returns on host-b, host-c");
        assertThat(findings()).isEmpty();

        loseAsPredicted(AppOutcome.RETURNS);
        assertThat(nodes.nodesOf("web")).containsExactly("c");
    }

    @Test
    void aTaskThatMayNotRestartHoldsItsDependentsBack() {
        deployShop();
        nodes.update(
                "db",
                spec -> spec.getTaskBuilder().getRestartBuilder().setCondition(RestartPolicy.RestartCondition.NONE));
        dependOnDatabase();
        confirm();

        assertThat(verdict()).isEqualTo("would wait: without host-a, db: its restart condition is none");
        loseAsPredicted(AppOutcome.WAITS);
        assertThat(nodes.nodesOf("web")).isEmpty();
    }

    @Test
    void aDependencyThatAnOperationHasStoppedIsOnlyInDoubt() {
        deployShop();
        dependOnDatabase();
        nodes.cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                nodes.volume("data").toBuilder()
                        .setHold(VolumeHold.newBuilder().setReason("it is being restored"))
                        .build()));
        confirm();

        assertThat(verdict())
                .isEqualTo("not confirmed: without host-a, web: it depends on service db, which is not ready now");
    }

    @Test
    void aDependencyInAnotherStackCounts() {
        nodes.deploy("db", "pinned", "data");
        nodes.update("db", spec -> spec.getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, "base"));
        nodes.deploy("web", "replicated", "uploads");
        dependOnDatabase();
        nodes.settle();
        confirm();

        assertThat(verdict()).isEqualTo("would wait: without host-a, db: volume data is only on this node");
        assertThat(verdicts().list().getLast().hints().getFirst().command()).isEqualTo("skep app protect base");
        loseAsPredicted(AppOutcome.WAITS);
    }

    @Test
    void aHostPathOrAnImageVolumeBesideAReplicatedVolumeHasOneCopy() {
        deployShop();
        nodes.update("db", spec -> bind(spec, "/srv/config"));
        confirm();
        assertThat(verdict()).isEqualTo("one copy: /srv/config is on only one node");
        assertThat(nextStep()).isEqualTo("skep app protect shop");

        nodes.update("db", spec -> spec.getAnnotationsBuilder().putLabels(SkepLabel.BACKUP_DISPOSABLE.key(), "/bound"));
        confirm();
        assertThat(verdict()).startsWith("survives");

        Task.Builder task = nodes.cluster.running(nodes.service("db").getId()).getFirst().toBuilder();
        task.getStatusBuilder()
                .getContainerBuilder()
                .addAnonymousVolumesBuilder()
                .setTarget("/cache")
                .setName("0123");
        nodes.cluster.change(transaction -> transaction.put(Kind.TASK, task.build()));
        assertThat(verdict()).startsWith("one copy: anonymous volume at /cache");
    }

    @Test
    void aBindSourceThatAppearsLaterGivesTheVolumeAStandby() {
        nodes.deploy("db", "pinned", "data");
        nodes.update("db", spec -> {
            spec.getAnnotationsBuilder().putLabels(SkepLabel.BINDS.key(), "locate");
            bind(spec, "/srv/music").setReadonly(true);
        });
        for (String id : List.of("b", "c")) {
            nodes.cluster.node(
                    id,
                    node -> node.addBindSourcesBuilder()
                            .setPath("/srv/music")
                            .setPresence(BindSource.Presence.MISSING));
        }
        nodes.run(Command.newBuilder()
                .setUpdateVolume(UpdateVolume.newBuilder().setName("data").setReplicate(true)));
        nodes.settle();
        assertThat(verdict()).contains("bind source /srv/music does not exist there");

        confirm("c", "db", check -> check.addFoundPaths("/srv/music"));
        nodes.settle();

        assertThat(verdict()).isEqualTo("survives: without host-a, it returns on host-c");
        loseAsPredicted(AppOutcome.RETURNS);
    }

    @Test
    void theNextStepIsOneThatTheClusterCanTake() {
        nodes = new ReplicatedCluster(manager("a"));
        nodes.deploy("web", "");
        assertThat(verdict()).startsWith("no local data");
        nodes.deploy("db", "pinned", "data");
        assertThat(nextStep()).isEqualTo("skep backup configure --help");

        nodes.cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                nodes.volume("data").toBuilder()
                        .setLastBackup(VolumeBackup.newBuilder().setSnapshot("1"))
                        .build()));
        assertThat(verdict()).startsWith("backup only");
        assertThat(verdicts().notices()).isEmpty();

        Node.Builder board = worker("b");
        board.getDescriptionBuilder().getReplicationBuilder().setDrbdProblem("the kernel lacks DRBD");
        nodes.cluster.change(transaction -> transaction.put(Kind.NODE, board.build()));
        assertThat(nextStep()).isEqualTo("skep app protect shop");
        nodes.update("db", spec -> spec.getAnnotationsBuilder().clearLabels());
        assertThat(nextStep()).isEqualTo("skep volume replicate data --method periodic");
        assertThat(findings()).as("nothing to notify").isEmpty();
    }

    @Test
    void theQuorumCounts() {
        deployShop();
        confirm();
        nodes.cluster.setNodeState("c", NodeStatus.State.DOWN);

        assertThat(verdict()).startsWith("would wait").contains("quorum");
    }

    @Test
    void anHttpsNameNeedsAnotherProxy() {
        deployShop();
        Cluster.Builder cluster = Lookups.requireCluster(state()).toBuilder();
        cluster.getProxyBuilder().setEnabled(true);
        nodes.cluster.change(transaction -> transaction.put(Kind.CLUSTER, cluster.build()));
        nodes.update("web", spec -> spec.setProxy(ProxySpec.getDefaultInstance()));
        confirm();
        assertThat(verdict()).startsWith("survives").endsWith("its clients may need another node's address");

        nodes.cluster.change(transaction -> transaction.put(
                Kind.CLUSTER, cluster.setFloatingAddress("192.0.2.10").build()));
        assertThat(verdict()).isEqualTo("survives: without host-a, it returns on host-b");

        for (String id : List.of("a", "b")) {
            nodes.cluster.node(
                    id,
                    node -> node.getDescriptionBuilder().addConditionsBuilder().setType(NodeCondition.Type.PROXY.id()));
        }
        assertThat(verdict()).isEqualTo("would wait: without host-c, web: no other manager has a working HTTPS proxy");
    }

    @Test
    void aPeriodicCopyNeedsACommandAndLeavesFilesBehind() {
        PeriodicCluster copies = copyPeriodically(PeriodicCluster.manual());
        assertThat(verdict())
                .startsWith("survives after a command, loses ")
                .endsWith("after \"skep app failover shop\"");
        assertThat(preview().apps().getFirst().losesWritesSince()).isEqualTo(PeriodicCopies.asOf(nodes.volume("data")));
        assertThat(findings()).isEmpty();

        loseAsPredicted(AppOutcome.RETURNS_AFTER_COMMAND);
        assertThat(findings()).containsExactly(FindingCode.FAILOVER_AWAITS_COMMAND);
        assertThat(verdict()).doesNotStartWith("survives");

        copies.run(
                "data",
                change -> change.getFailOverBuilder()
                        .setAsOf(PeriodicCopies.copy(nodes.volume("data")).getAsOf()));
        settleWithoutA();
        assertThat(nodes.nodesOf("web")).containsExactly("b");
        nodes.cluster.setNodeState("a", NodeStatus.State.READY);
        copies.settle();
        assertThat(findings()).containsExactly(FindingCode.APP_AWAY_FROM_HOME, FindingCode.FAILOVER_FILES_KEPT);
        assertThat(DataFindings.of(state(), state())).isEmpty();
    }

    @Test
    void aReplicatedVolumeThatWaitsForTheSameCommandIsNoFault() {
        PeriodicCluster copies = new PeriodicCluster(nodes);
        nodes.deploy("db", "pinned", "data", "uploads");
        copies.enable(PeriodicCluster.manual(), "uploads");
        assertThat(copies.update("data", update -> update.setReplicate(true))).isNull();
        copies.settle();
        confirm();

        assertThat(verdict()).startsWith("survives after a command");
        assertThat(ReplicaFindings.of(state(), state())).isEmpty();
        loseAsPredicted(AppOutcome.RETURNS_AFTER_COMMAND);
    }

    @Test
    void anAcceptedLossNeedsNoCommand() {
        copyPeriodically(PeriodicCluster.unattended());

        assertThat(verdict()).startsWith("survives, loses ");
        loseAsPredicted(AppOutcome.RETURNS);
    }

    @Test
    void aCopyThatIsNotRefreshedLapses() {
        PeriodicCluster copies = copyPeriodically(PeriodicCluster.unattended());
        Instant later = nodes.cluster.world.now().plus(Duration.ofHours(1));
        assertThat(ProtectionFindings.of(state(), state(), later))
                .extracting(Finding::code)
                .containsExactly(FindingCode.PERIODIC_COPY_OVERDUE);
        assertThat(Verdicts.of(state(), later).getFirst().describe()).matches("survives after a command, loses 6. min");

        copies.run("data", change -> change.setCopyNow(true));
        nodes.idle();
        copies.fail(PeriodicOrder.Role.SEND, "it is empty", "data");
        assertThat(findings()).containsExactly(FindingCode.PERIODIC_COPY_REFUSED);
    }

    @Test
    void aStandbyGetsTheRegistryCredentialsAndNoOtherSecret() {
        deployShop();
        nodes.update("db", spec -> {
            ContainerSpec.Builder container = spec.getTaskBuilder()
                    .getContainerBuilder()
                    .addEnv("PASSWORD=hidden")
                    .addArgs("hidden");
            container.getPullOptionsBuilder().setRegistryAuth("credentials");
            container
                    .addMountsBuilder()
                    .setType(Mount.Type.VOLUME)
                    .setSource("share")
                    .setTarget("/share")
                    .getVolumeOptionsBuilder()
                    .getDriverConfigBuilder()
                    .putOptions("device", "//nas/share")
                    .putOptions("o", "password=hidden");
        });

        assertThat(StandbyTaskSpecs.of(state(), "b").toString())
                .contains("credentials")
                .doesNotContain("hidden");
        assertThat(StandbyTaskSpecs.of(state(), "c")).isEmpty();

        nodes.run(Command.newBuilder()
                .setUpdateVolume(UpdateVolume.newBuilder().setName("data").setReplicate(false)));
        nodes.settle();
        assertThat(state().nodes().values()).allMatch(node -> node.getStandbyDutiesCount() == 0);
    }

    @Test
    void newDutiesDoNotConflictWithAnUpdateOfTheNode() {
        deployShop();
        Node read = nodes.cluster.node("b");
        nodes.cluster.setImage(nodes.service("db").getId(), "db:2");
        nodes.idle();
        assertThat(nodes.cluster.node("b").getStandbyDutiesList()).isNotEqualTo(read.getStandbyDutiesList());

        Command.Builder pause = Command.newBuilder();
        pause.getUpdateNodeBuilder()
                .setNodeId("b")
                .setNodeVersion(read.getMeta().getVersion())
                .setSpec(read.getSpec().toBuilder().setAvailability(NodeSpec.Availability.PAUSE));

        assertThat(nodes.cluster.rejection(pause)).isNull();
        assertThat(nodes.cluster.rejection(pause)).contains("out of sequence");
    }

    @Test
    void aCallerWithAScopeLearnsNothingOfOtherAppsAndNodes() {
        deployShop();
        nodes.cluster.create(ControlFixtures.service("bank", 1));
        Transaction view = new Transaction(state(), nodes.cluster.world.now());
        view.remove(Kind.SERVICE, nodes.service("bank").getId());
        view.remove(Kind.NODE, "b");

        Verdicts seen = new Verdicts(state(), view.state(), nodes.cluster.world.now());

        assertThat(seen.list() + " " + seen.notices()).contains("shop").doesNotContain("bank", "host-b");
    }

    @Test
    void callersShareAVerdictUntilTheStateChanges() {
        deployShop();
        VerdictCache cache = new VerdictCache();
        Instant now = nodes.cluster.world.now();
        Transaction restricted = new Transaction(ClusterState.empty(), now);
        state().services().values().forEach(service -> restricted.put(Kind.SERVICE, service));

        AppVerdict first = cache.of(state(), state(), now).list().getFirst();
        assertThat(cache.of(state(), restricted.state(), now).list().getFirst().reason())
                .isEmpty();
        assertThat(cache.of(state(), ClusterState.empty(), now).list()).isEmpty();
        assertThat(cache.of(state(), state(), now.plusSeconds(4)).list().getFirst())
                .isSameAs(first);

        confirm();
        assertThat(cache.of(state(), state(), now).list().getFirst().describe()).isEqualTo("survives");
    }

    @Test
    void aSharedVerdictAgesWithItsPeriodicCopy() {
        var _ = copyPeriodically(PeriodicSettings.newBuilder());
        VerdictCache cache = new VerdictCache();
        Instant now = nodes.cluster.world.now();
        long loss = cache.of(state(), state(), now).list().getFirst().lossSeconds();

        assertThat(cache.of(state(), state(), now.plusSeconds(1))
                        .list()
                        .getFirst()
                        .lossSeconds())
                .isEqualTo(loss + 1);
    }

    private void deployShop() {
        nodes.deploy("db", "replicated", "data");
        nodes.deploy("web", "");
        nodes.settle();
    }

    private PeriodicCluster copyPeriodically(PeriodicSettings.Builder settings) {
        PeriodicCluster copies = new PeriodicCluster(nodes);
        nodes.deploy("db", "pinned", "data");
        nodes.deploy("web", "");
        dependOnDatabase();
        copies.enable(settings, "data");
        copies.settle();
        confirm();
        return copies;
    }

    private void dependOnDatabase() {
        Service.Builder web = nodes.service("web").toBuilder().setOrdered(true);
        web.getSpecBuilder().getAnnotationsBuilder().putLabels(SkepLabel.DEPENDS_ON.key(), "db");
        nodes.cluster.change(transaction -> transaction.put(Kind.SERVICE, web.build()));
    }

    private static Mount.Builder bind(ServiceSpec.Builder spec, String source) {
        return spec.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.BIND)
                .setSource(source)
                .setTarget("/bound");
    }

    private void confirm() {
        confirm("", "db", _ -> {});
    }

    /** All nodes report success, except for one check. The first reports change the duties. */
    private void confirm(String nodeId, String service, Consumer<StandbyCheck.Builder> exception) {
        for (int round = 0; round < 2; round++) {
            for (Node each : state().nodes().values()) {
                nodes.cluster.node(each.getId(), node -> {
                    node.getDescriptionBuilder().clearStandbyChecks();
                    for (StandbyDuty duty : node.getStandbyDutiesList()) {
                        StandbyCheck.Builder check = node.getDescriptionBuilder()
                                .addStandbyChecksBuilder()
                                .setDuty(duty)
                                .setImageId("current");
                        if (node.getId().equals(nodeId)
                                && duty.getServiceId()
                                        .equals(nodes.service(service).getId())) {
                            exception.accept(check);
                        }
                    }
                });
            }
            nodes.idle();
        }
    }

    private void loseAsPredicted(AppOutcome outcome) {
        LossForecast.Node preview = preview();
        assertThat(preview.apps()).isNotEmpty().allMatch(app -> app.outcome() == outcome);
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        settleWithoutA();
        for (LossForecast.Service service : preview.services()) {
            List<String> running = nodes.nodesOf(service.service());
            assertThat(running.isEmpty()).as("%s", service).isEqualTo(service.outcome() == LossForecast.Outcome.WAITS);
            running.forEach(node -> assertThat(service.reason()).startsWith("on host-" + node));
        }
    }

    /** A dependency counts as running only on a node whose session the leader knows. */
    private void settleWithoutA() {
        new PeriodicCluster(nodes).settle();
        nodes.run(Command.newBuilder()
                .setReportSessions(ReportSessions.newBuilder()
                        .setManagerId("b")
                        .addNodeIds("b")
                        .addNodeIds("c")));
        nodes.idle();
    }

    private ClusterState state() {
        return nodes.cluster.state();
    }

    private LossForecast.Node preview() {
        return LossPreview.of(state(), nodes.cluster.node("a"), nodes.cluster.world.now());
    }

    private Verdicts verdicts() {
        return new Verdicts(state(), state(), nodes.cluster.world.now());
    }

    private String verdict() {
        AppVerdict shop = verdicts().list().getLast();
        return shop.describe() + ": " + shop.reason();
    }

    private String nextStep() {
        return verdicts().notices().getFirst().hints().getFirst().command();
    }

    private List<FindingCode> findings() {
        return ProtectionFindings.of(state(), state(), nodes.cluster.world.now()).stream()
                .map(Finding::code)
                .toList();
    }
}
