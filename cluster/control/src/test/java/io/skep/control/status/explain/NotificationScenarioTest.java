package io.skep.control.status.explain;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.command.NotificationCommands;
import io.skep.control.model.DumpFailure;
import io.skep.control.model.Lookups;
import io.skep.control.status.notification.NotificationOutbox;
import io.skep.control.status.notification.ObservedProblem;
import io.skep.control.status.notification.ObservedProblem.Handling;
import io.skep.control.status.notification.ProblemTracker;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.Notification;
import io.skep.wire.NotificationChannel;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.UpdateNotifications;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The messages that an owner gets while things happen to a cluster. */
class NotificationScenarioTest {
    private static final List<Member> MEMBERS = List.of(new Member("oak", "oak:2377", true, true, true));

    private final TestCluster cluster = new TestCluster(1, node("oak"), node("elm"));
    private final List<Finding> others = new ArrayList<>();
    private final List<Notification> messages = new ArrayList<>();
    private NotificationChannel channel = NotificationChannel.newBuilder()
            .setSettings(ChannelSettings.newBuilder().setDelaySeconds(120))
            .build();
    private Instant now = ControlFixtures.START;

    private static Node node(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder().setHostname(id).setFeatureLevel(SupportedReleases.LEVEL);
        return node.build();
    }

    private static Service.Builder service(String name, String host) {
        Service.Builder service = ControlFixtures.service(name, 1);
        service.getSpecBuilder().getTaskBuilder().getPlacementBuilder().addConstraints("node.hostname==" + host);
        service.getSpecBuilder().getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, name);
        return service;
    }

    private void create(String name, String host) {
        create(service(name, host));
    }

    private void create(Service.Builder service) {
        cluster.create(service);
        cluster.advance(Duration.ofSeconds(1));
    }

    private void report(Severity severity, String key) {
        others.add(new Finding(FindingCode.BACKUP_FAILED, severity, Subject.CLUSTER, key).withKey(key));
    }

    /** Lets time pass, and returns the titles of the new messages. */
    private List<String> after(int seconds) {
        cluster.advance(Duration.ofMinutes(1));
        ClusterState state = cluster.state();
        List<Finding> findings = new ArrayList<>(new ClusterStatus(state, state, MEMBERS, now).findings());
        findings.addAll(others);
        List<ObservedProblem> problems = FindingCauses.problems(state, findings, now);
        messages.clear();
        for (int passed = 0; passed < seconds; passed += 5) {
            ProblemTracker.advance(channel, problems, now).ifPresent(progress -> {
                channel = channel.toBuilder()
                        .clearProblems()
                        .addAllProblems(progress.getProblemsList())
                        .build();
                messages.addAll(progress.getMessagesList());
            });
            now = now.plusSeconds(5);
        }
        return messages.stream().map(Notification::getTitle).toList();
    }

    @Test
    void deadNodeIsOneMessageAndHidesNoUnrelatedProblem() {
        for (int i = 0; i < 20; i++) {
            create("app" + i, "elm");
        }
        cluster.setNodeState("elm", NodeStatus.State.DOWN);
        assertThat(after(120)).isEmpty();
        assertThat(after(5)).containsExactly("node elm: node is down");
        assertThat(messages.getFirst().getSeverity()).isEqualTo(Notification.Severity.CRITICAL);
        assertThat(messages.getFirst().getBody()).contains("affects app0, ", "and 10 more", "skep node rm elm");
        create("typo", "oka");
        assertThat(after(3600)).containsExactly("service typo: 0/1 tasks running");
        cluster.setNodeState("elm", NodeStatus.State.READY);
        assertThat(after(3600)).containsExactly("Resolved: node elm: node is down");
    }

    @Test
    void evictedTaskThatFindsNoPlaceBelongsToItsNode() {
        Service.Builder service = ControlFixtures.service("web", 2);
        service.getSpecBuilder().getTaskBuilder().getPlacementBuilder().setMaxReplicas(1);
        cluster.create(service);
        cluster.advance(Duration.ofSeconds(1));
        cluster.setNodeState("elm", NodeStatus.State.DOWN);
        assertThat(after(3600)).containsExactly("node elm: node is down");
        assertThat(messages.getFirst().getBody()).contains("affects web");
    }

    @Test
    void drainIsSilentUnlessAManagerStaysAway() {
        for (String node : List.of("elm", "oak")) {
            create("on-" + node, node);
            cluster.setAvailability(node, NodeSpec.Availability.DRAIN);
            assertThat(after(3600)).isEmpty();
            cluster.setNodeState(node, NodeStatus.State.DOWN);
            assertThat(after(900)).isEmpty();
        }
        assertThat(after(5)).containsExactly("node oak: node is down");
    }

    @Test
    void upgradeIsSilentUnlessANodeStaysAway() {
        cluster.change(transaction -> {
            Cluster.Builder upgrading =
                    Objects.requireNonNull(transaction.state().cluster()).toBuilder();
            upgrading.getSpecBuilder().getAnnotationsBuilder().putLabels("io.skep.cluster.heartbeat", "5");
            transaction.put(Kind.CLUSTER, upgrading.build());
        });
        cluster.setNodeState("elm", NodeStatus.State.DOWN);
        assertThat(after(900)).isEmpty();
        assertThat(after(5)).hasSize(1);
    }

    @Test
    void stackInASafeUpdateIsSilentOnceTheUpdateAffectsIt() {
        create("shop", "nowhere");
        create("other", "nowhere");
        Function<StackUpdate.Phase, List<Handling>> during = phase -> handlingAfter(transaction -> transaction.put(
                Kind.STACK_UPDATE,
                StackUpdate.newBuilder()
                        .setId("update")
                        .setStack("shop")
                        .setPhase(phase)
                        .build()));
        assertThat(during.apply(StackUpdate.Phase.WAITING)).containsExactly(Handling.NORMAL, Handling.NORMAL);
        assertThat(during.apply(StackUpdate.Phase.PREPARING)).containsExactly(Handling.NORMAL, Handling.NORMAL);
        assertThat(during.apply(StackUpdate.Phase.STOPPING)).containsExactly(Handling.NORMAL, Handling.MUTED);
    }

    @Test
    void serviceIsSilentWhileItsVolumeMoves() {
        Service.Builder db = service("db", "nowhere");
        db.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource("data")
                .setTarget("/data");
        create(db);
        create("other", "nowhere");
        Function<VolumeMove.Phase, List<Handling>> during = phase -> handlingAfter(transaction -> transaction.put(
                Kind.VOLUME,
                VolumeRecord.newBuilder()
                        .setName("data")
                        .setNodeId("elm")
                        .setMove(VolumeMove.newBuilder().setPhase(phase))
                        .build()));
        assertThat(during.apply(VolumeMove.Phase.FINAL_COPY)).containsExactly(Handling.MUTED, Handling.NORMAL);
        assertThat(during.apply(VolumeMove.Phase.COMPLETED)).containsExactly(Handling.NORMAL, Handling.NORMAL);
    }

    /** Returns the handling of each problem after a change that no control loop has acted on. */
    private List<Handling> handlingAfter(Consumer<Transaction> change) {
        Transaction transaction = new Transaction(cluster.state(), now);
        change.accept(transaction);
        ClusterState state = transaction.commit();
        return FindingCauses.problems(state, new ClusterStatus(state, state, MEMBERS, now).findings(), now).stream()
                .map(ObservedProblem::handling)
                .toList();
    }

    @Test
    void failedDependencyIsOneMessage() {
        create("db", "nowhere");
        createDependent("api", "db");
        createDependent("web", "api");
        assertThat(after(3600)).containsExactly("service db: 0/1 tasks running");
        assertThat(messages.getFirst().getBody()).contains("affects api, web");
    }

    private void createDependent(String name, String dependency) {
        Service.Builder service = service(name, "elm").setOrdered(true);
        service.getSpecBuilder().getAnnotationsBuilder().putLabels(SkepLabel.DEPENDS_ON.key(), dependency);
        create(service);
    }

    @Test
    void noticeNamesAServiceWithoutAStackAndWarnsOnlyOfAFailure() {
        cluster.change(transaction -> {
            transaction.put(
                    Kind.NOTIFICATION_CHANNEL,
                    channel.toBuilder().setId("phone").build());
            NotificationOutbox.post(transaction, now, "service:web", "succeeded", List.of(), "");
            NotificationOutbox.post(transaction, now, "shop", "failed", List.of(), "retry");
        });
        assertThat(NotificationCommands.require(cluster.state(), "phone").getOutboxList())
                .extracting(notice -> notice.getSeverity() + " " + notice.getTitle())
                .containsExactly("INFO service web: succeeded", "WARNING stack shop: failed");
    }

    @Test
    void problemsResolutionsAndNoticesLinkToTheirApp() {
        Service.Builder web = service("web", "oak");
        web.getSpecBuilder().getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, "my shop/@all");
        create(web);
        report(Severity.WARNING, "without a dashboard");
        after(300);
        assertThat(messages).extracting(Notification::getUrl).containsExactly("");

        cluster.change(transaction -> {
            Cluster.Builder served = Lookups.requireCluster(transaction.state()).toBuilder();
            served.getProxyBuilder().setEnabled(true).setHttpsPort(8443).setDashboardHost("skep.home");
            transaction.put(Kind.CLUSTER, served.build());
            transaction.put(
                    Kind.NOTIFICATION_CHANNEL,
                    channel.toBuilder().setId("phone").build());
            NotificationOutbox.post(transaction, now, "service:solo", "failed", List.of(), "");
        });
        assertThat(NotificationCommands.require(cluster.state(), "phone")
                        .getOutbox(0)
                        .getUrl())
                .isEqualTo("https://skep.home:8443/#/app/solo");

        String page = "https://skep.home:8443/#/app/my%20shop%2F%40all";
        others.add(new Finding(FindingCode.BACKUP_FAILED, Severity.WARNING, FindingSubjects.of(web.build()), "failed"));
        after(300);
        assertThat(messages).extracting(Notification::getUrl).containsExactly(page);
        others.removeLast();
        after(300);
        assertThat(messages).extracting(Notification::getUrl).containsExactly(page);
    }

    @Test
    void conditionIsNotResolvedByTheDeathOfItsNode() {
        NodeConditionReport full = NodeConditionReport.newBuilder()
                .setType("disk_pressure")
                .setMessage("little space")
                .build();
        cluster.node("elm", elm -> elm.getDescriptionBuilder().addConditions(full));
        others.add(ClusterStatus.finding(FindingSubjects.of(cluster.node("elm")), full));
        assertThat(after(600)).containsExactly("node elm: little space");
        others.clear();
        cluster.setNodeState("elm", NodeStatus.State.DOWN);
        assertThat(after(600)).containsExactly("node elm: node is down");
    }

    @Test
    void shortProblemsAreSilentAndAFlappingOneStaysOpen() {
        List<String> titles = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            report(Severity.WARNING, "long");
            titles.addAll(after(180));
            others.clear();
            report(Severity.WARNING, "short");
            titles.addAll(after(100));
            others.clear();
        }
        assertThat(titles).containsExactly("long", "Resolved: long", "long");
        assertThat(after(86_400)).containsExactly("Resolved: long");
        assertThat(channel.getProblemsList()).isEmpty();
    }

    @Test
    void problemIsSentAgainOnlyWhenItBecomesCritical() {
        List<String> titles = new ArrayList<>();
        for (Severity severity : List.of(Severity.WARNING, Severity.CRITICAL, Severity.WARNING, Severity.CRITICAL)) {
            others.clear();
            others.add(new Finding(FindingCode.SWARM_CA_EXPIRY, severity, Subject.CLUSTER, severity.name()));
            titles.addAll(after(600));
        }
        assertThat(titles).containsExactly("WARNING", "CRITICAL");
    }

    @Test
    void noticeIsSentOnceAndASilentFindingNever() {
        report(Severity.NOTICE, "new version");
        others.add(new Finding(FindingCode.GIT_DEPLOYMENT_FAILED, Severity.WARNING, Subject.stack("shop"), "failed")
                .silent());
        assertThat(after(86_400)).containsExactly("new version");
        others.clear();
        assertThat(after(600)).isEmpty();
        report(Severity.NOTICE, "new version");
        assertThat(after(600)).isEmpty();
    }

    @Test
    void problemsThatStartTogetherShareAMessageOfLimitedSize() {
        report(Severity.WARNING, "first");
        assertThat(after(20)).isEmpty();
        for (int i = 0; i < 1000; i++) {
            report(Severity.WARNING, "problem " + i);
        }
        assertThat(after(200)).containsExactly("first (and 499 more)");
        assertThat(messages.getFirst().getSerializedSize()).isLessThan(4096);
    }

    @Test
    void clockThatWasAheadPostponesNothing() {
        report(Severity.WARNING, DumpFailure.exited("db", 1, "password=secret"));
        assertThat(after(10)).isEmpty();
        now = now.minus(Duration.ofDays(365));
        assertThat(after(125)).containsExactly("the dump command in container db exited with 1");
    }

    @Test
    void outboxKeepsTheNewestMessagesAcrossNewSettingsAndLeaders() {
        Function<String, Command.Builder> put = topic -> Command.newBuilder()
                .setUpdateNotifications(UpdateNotifications.newBuilder()
                        .setChannel("phone")
                        .setPut(ChannelSettings.newBuilder().setUrl("https://ntfy.test/" + topic)));
        assertThat(cluster.rejection(put.apply("wrong"))).isNull();
        IntStream.range(0, 60)
                .forEach(i -> cluster.change(transaction -> NotificationOutbox.post(
                        transaction, now, "shop", "event " + i, List.of("cause"), "retry\nskep status")));
        cluster.changeLeader();
        assertThat(cluster.rejection(put.apply("right"))).isNull();
        List<Notification> outbox =
                NotificationCommands.require(cluster.state(), "phone").getOutboxList();
        assertThat(outbox).hasSize(50).extracting(Notification::getId).doesNotHaveDuplicates();
        assertThat(outbox.getFirst().getBody()).isEqualTo("stack shop: event 10\n  cause\nFix: retry\n  skep status");
    }

    @Test
    void stoppedServiceSendsNoMessage() {
        create("web", "elm");
        Command.Builder stop = Command.newBuilder();
        stop.getChangeServiceStateBuilder().setServiceId("web-id").setAction(ChangeServiceState.Action.STOP);
        assertThat(cluster.rejection(stop)).isNull();

        assertThat(after(600)).isEmpty();
        assertThat(cluster.running("web-id")).isEmpty();
    }
}
