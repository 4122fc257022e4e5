package io.skep.control.status.explain;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.status.AppState;
import io.skep.apitypes.status.Explanation;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.cluster.GossipAnnouncements;
import io.skep.control.model.ProtoTimes;
import io.skep.control.network.proxy.ProbeLabel;
import io.skep.control.network.proxy.ProbeRing;
import io.skep.control.network.proxy.RouteProbes;
import io.skep.store.Consensus.Member;
import io.skep.store.Kind;
import io.skep.wire.BackendFailure;
import io.skep.wire.BackendFailure.Doubt;
import io.skep.wire.BackendFailure.Source;
import io.skep.wire.BrokenStep;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.CreateNetworkRequest;
import io.skep.wire.DeclaredPort;
import io.skep.wire.Mount;
import io.skep.wire.NetworkSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.ProbePlan;
import io.skep.wire.Reachability;
import io.skep.wire.ReportSessions;
import io.skep.wire.RouteProbe;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskStatus;
import io.skep.wire.UnannouncedTasks;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** From the reports of a task's node, the proxies and the leader's gossip, to the findings. */
class ProxyOutageTest {
    private static final Duration STARTED = Duration.ofSeconds(45);

    private final TestCluster cluster = new TestCluster(
            1, ControlFixtures.node("oak").build(), ControlFixtures.node("elm").build());

    ProxyOutageTest() {
        NetworkSpec.Builder ingress = NetworkSpec.newBuilder().setIngress(true);
        ingress.getAnnotationsBuilder().setName("ingress");
        assertThat(cluster.rejection(Command.newBuilder()
                        .setCreateNetwork(CreateNetworkRequest.newBuilder().setSpec(ingress))))
                .isNull();
        Cluster.Builder enabled = Objects.requireNonNull(cluster.state().cluster()).toBuilder();
        enabled.getProxyBuilder().setEnabled(true).setHttpPort(80).setHttpsPort(443);
        cluster.change(transaction -> transaction.put(Kind.CLUSTER, enabled.build()));
        Service.Builder service = ControlFixtures.service("web", 1);
        service.getSpecBuilder().getAnnotationsBuilder().putLabels("io.skep.proxy.host", "web.example.org");
        service.getSpecBuilder().getProxyBuilder().addHosts("web.example.org");
        service.getSpecBuilder()
                .getTaskBuilder()
                .setProxyPort(80)
                .getPlacementBuilder()
                .addConstraints("node.id==oak");
        cluster.create(service);
        cluster.runUntilIdle();
        runProxies();
    }

    private Task task() {
        return cluster.running("web-id").getFirst();
    }

    private static Reachability.Builder listening(String address, int port) {
        Reachability.Builder report = Reachability.newBuilder();
        report.addListeningBuilder().setAddress(address).setPort(port);
        return report;
    }

    private void report(Reachability.Builder report) {
        TaskStatus.Builder status =
                task().getStatus().toBuilder().clearAppliedAt().clearAppliedBy();
        status.getContainerBuilder().setReachability(report);
        Command.Builder command = Command.newBuilder();
        command.getReportTaskStatusBuilder()
                .addNodesBuilder()
                .setNodeId("oak")
                .addUpdatesBuilder()
                .setTaskId(task().getId())
                .setStatus(status);
        assertThat(cluster.rejection(command)).isNull();
    }

    private void proxySees(BackendFailure.Kind kind, boolean maybeStarting) {
        for (String name : List.of("oak", "elm")) {
            cluster.node(
                    name,
                    node -> node.getDescriptionBuilder()
                            .clearBackendFailures()
                            .addBackendFailuresBuilder()
                            .setSource(Source.ROUTE)
                            .setServiceId("web-id")
                            .setRoute("web.example.org")
                            .setViaNodeId(name)
                            .setKind(kind)
                            .setStatus(503)
                            .setMaybeStarting(maybeStarting));
        }
    }

    private List<Finding> findings() {
        List<Member> members = List.of(new Member("oak", "oak:2377", true, true, true));
        return new ClusterStatus(cluster.state(), cluster.state(), members, cluster.world.now())
                .findings().stream()
                        .filter(finding -> finding.subject().type().equals("service"))
                        .toList();
    }

    private String onlyCause() {
        assertThat(findings()).singleElement().extracting(Finding::severity).isEqualTo(Severity.CRITICAL);
        return String.join("\n", findings().getFirst().details());
    }

    private List<String> why() {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now())
                .explain(cluster.service("web-id")).findings().stream()
                        .map(Explanation.Entry::text)
                        .toList();
    }

    @Test
    void aWrongPortNeedsNoRequestAndNamesTheRightOne() {
        report(listening("", 8080));
        String cause = "refuses the HTTPS proxy, because nothing listens on port 80/tcp; it listens on 8080/tcp";
        assertThat(findings()).isEmpty();
        assertThat(why()).contains("may still be starting: it " + cause);

        cluster.advance(STARTED);
        proxySees(BackendFailure.Kind.REFUSED, false);
        assertThat(onlyCause()).endsWith("but " + cause);
        assertThat(findings().getFirst().hints())
                .extracting(Hint::command)
                .contains("skep service update --label-add io.skep.proxy.port=8080 web");
        assertThat(why()).anyMatch(text -> text.startsWith("routed to port 80 for all clients, but requests fail"));
        assertThat(new ProxyStatus(cluster.state(), cluster.state(), cluster.world.now()).failingBackends())
                .hasSize(1);

        report(listening("127.0.0.1", 80));
        assertThat(onlyCause()).endsWith("port 80/tcp is open only on loopback; it listens on 127.0.0.1:80/tcp");
    }

    @Test
    void aTaskThatListensOnNothingYetMayStartSlowly() {
        report(Reachability.newBuilder());
        proxySees(BackendFailure.Kind.REFUSED, false);
        cluster.advance(Duration.ofMinutes(4));
        assertThat(findings()).isEmpty();
        cluster.advance(Duration.ofMinutes(2));
        assertThat(onlyCause()).endsWith("nothing listens on port 80/tcp; it listens on no port");
    }

    @Test
    void aFaultThatTheNodeSeesIsNamedOnce() {
        report(listening("", 80));
        cluster.advance(STARTED);
        assertThat(findings()).isEmpty();

        proxySees(BackendFailure.Kind.NO_RESPONSE, false);
        assertThat(onlyCause()).contains("does not respond to the HTTPS proxy on port 80/tcp");
        report(listening("", 80)
                .addBroken(
                        BrokenStep.newBuilder().setStep(BrokenStep.Step.PROCESS).setMessage("is paused")));
        assertThat(onlyCause()).contains("is paused").doesNotContain("proxy");
        report(Reachability.newBuilder());
        assertThat(onlyCause()).contains("has closed port 80/tcp").doesNotContain("proxy");
    }

    @Test
    void aTaskWithoutAReportIsJudgedByTheProxies() {
        proxySees(BackendFailure.Kind.REFUSED, true);
        cluster.advance(STARTED);
        assertThat(findings()).isEmpty();
        proxySees(BackendFailure.Kind.REFUSED, false);
        assertThat(onlyCause()).endsWith("refuses the HTTPS proxy's connections to port 80/tcp");
        proxySees(BackendFailure.Kind.ERROR_STATUS, false);
        assertThat(onlyCause()).endsWith("responds to the HTTPS proxy's requests on port 80/tcp with 503");
        proxySees(BackendFailure.Kind.TLS, false);
        assertThat(onlyCause()).contains("expects TLS on port 80/tcp");

        cluster.node("oak", node -> node.getDescriptionBuilder().clearBackendFailures());
        cluster.setNodeState("elm", NodeStatus.State.DOWN);
        assertThat(findings()).isEmpty();
    }

    @Test
    void anOpenSecondPortDoesNotMakeAWebAppAvailable() {
        cluster.update(
                "web-id",
                spec -> spec.getEndpointBuilder()
                        .addPortsBuilder()
                        .setTargetPort(22)
                        .setPublishedPort(2222));
        cluster.advance(STARTED);
        report(listening("", 22));
        cluster.advance(STARTED);
        assertThat(findings()).extracting(Finding::severity).containsExactly(Severity.WARNING);
        assertThat(ObservedApp.all(cluster.state(), cluster.world.now()).values())
                .extracting(app -> app.signal().seen())
                .containsExactly(AppState.FAILING);
    }

    @Test
    void aBackupsPauseIsNoOutage() {
        cluster.update(
                "web-id",
                spec -> spec.getTaskBuilder()
                        .getContainerBuilder()
                        .addMountsBuilder()
                        .setType(Mount.Type.VOLUME)
                        .setSource("data")
                        .setTarget("/data"));
        cluster.advance(STARTED);
        cluster.advance(STARTED);
        proxySees(BackendFailure.Kind.NO_RESPONSE, false);
        assertThat(findings()).hasSize(1);

        cluster.node("oak", node -> node.getDescriptionBuilder().clearBackendFailures());
        probeFails("elm", "oak", Doubt.NONE);
        Cluster.Builder withBackups = Objects.requireNonNull(cluster.state().cluster()).toBuilder();
        withBackups.getBackupsBuilder().getSettingsBuilder().setDowntimeLimitSeconds(60);
        cluster.change(transaction -> transaction.put(Kind.CLUSTER, withBackups.build()));
        VolumeRecord.Builder volume = VolumeRecord.newBuilder().setName("data").setNodeId("oak");
        volume.getJobBuilder().setId("job").setNodeId("oak").setSince(ProtoTimes.timestamp(cluster.world.now()));
        cluster.change(transaction -> transaction.put(Kind.VOLUME, volume.build()));
        assertThat(findings()).as("during the upload").hasSize(1);
        assertThat(ProxyFaults.isInterrupted(cluster.state(), cluster.service("web-id"), cluster.world.now()))
                .isFalse();
        report(listening("", 80).addBroken(BrokenStep.newBuilder().setStep(BrokenStep.Step.PROCESS)));
        assertThat(ProxyFaults.isInterrupted(cluster.state(), cluster.service("web-id"), cluster.world.now()))
                .isTrue();
        report(listening("", 80));
        volume.getJobBuilder().setPhase(VolumeJob.Phase.SUCCEEDED);
        cluster.change(transaction -> transaction.put(Kind.VOLUME, volume.build()));
        assertThat(findings()).isEmpty();
        cluster.node(
                "elm",
                node -> node.getDescriptionBuilder()
                        .getBackendFailuresBuilder(0)
                        .setKind(BackendFailure.Kind.ERROR_STATUS)
                        .setStatus(500));
        assertThat(findings()).as("a paused task sends no error").hasSize(1);
        probeFails("elm", "oak", Doubt.NONE);
        cluster.advance(Duration.ofSeconds(16));
        assertThat(findings()).hasSize(1);
    }

    private void runProxies() {
        Map.of("oak", "10.0.0.1", "elm", "10.0.0.2")
                .forEach((name, address) -> cluster.node(name, node -> {
                    node.getStatusBuilder().setAddr(address);
                    node.getDescriptionBuilder()
                            .setFeatureLevel(SupportedReleases.LEVEL)
                            .getEngineBuilder()
                            .putLabels(SkepLabel.VERSION.key(), "0.7.0");
                }));
    }

    private void probeFails(String reporter, String via, Doubt doubt) {
        cluster.node(
                reporter,
                node -> node.getDescriptionBuilder()
                        .clearBackendFailures()
                        .addBackendFailuresBuilder()
                        .setSource(Source.ROUTE)
                        .setServiceId("web-id")
                        .setRoute("web.example.org")
                        .setViaNodeId(via)
                        .setKind(BackendFailure.Kind.NO_RESPONSE)
                        .setDoubt(doubt));
    }

    private void label(String value) {
        cluster.update("web-id", spec -> spec.getAnnotationsBuilder().putLabels("io.skep.probe", value));
    }

    @Test
    void onlyACertainFailureThroughAllProxiesIsCritical() {
        cluster.advance(STARTED);
        probeFails("elm", "oak", Doubt.NONE);
        assertThat(findings()).extracting(Finding::severity).containsExactly(Severity.WARNING);
        probeFails("oak", "elm", Doubt.NEVER_PASSED);
        assertThat(onlyCause()).contains("does not respond");
        for (Doubt doubt : List.of(Doubt.NEVER_PASSED, Doubt.CLIENTS_SERVED, Doubt.INTERMITTENT)) {
            probeFails("elm", "oak", doubt);
            assertThat(findings()).extracting(Finding::severity).containsExactly(Severity.WARNING);
        }
        label("off");
        assertThat(findings()).isEmpty();
    }

    private void probeGets(String reporter, String via, int status, Doubt doubt) {
        probeFails(reporter, via, doubt);
        cluster.node(
                reporter,
                node -> node.getDescriptionBuilder()
                        .getBackendFailuresBuilder(0)
                        .setKind(BackendFailure.Kind.ERROR_STATUS)
                        .setStatus(status));
    }

    @Test
    void aStartPageThatHasAlwaysFailedWith500IsOnlyANotice() {
        cluster.advance(STARTED);
        probeGets("elm", "oak", 500, Doubt.NEVER_PASSED);
        probeGets("oak", "elm", 500, Doubt.NEVER_PASSED);
        assertThat(findings()).extracting(Finding::severity).containsExactly(Severity.NOTICE);
        assertThat(why()).anyMatch(text -> text.contains("its start page responds with 500"));
        assertThat(ObservedApp.all(cluster.state(), cluster.world.now()).values())
                .extracting(app -> app.signal().seen())
                .containsExactly(AppState.UNCHECKED);

        probeFails("oak", "elm", Doubt.NEVER_PASSED);
        assertThat(findings()).extracting(Finding::severity).containsExactly(Severity.WARNING);
        probeGets("oak", "elm", 502, Doubt.NEVER_PASSED);
        assertThat(findings()).extracting(Finding::severity).containsExactly(Severity.WARNING);
        probeGets("oak", "elm", 500, Doubt.CLIENTS_SERVED);
        assertThat(findings()).extracting(Finding::severity).containsExactly(Severity.WARNING);
        probeGets("oak", "elm", 500, Doubt.NONE);
        assertThat(onlyCause()).endsWith("with 500");
    }

    @Test
    void aRejectionIsCriticalOnceClientsGetItToo() {
        cluster.advance(STARTED);
        probeGets("elm", "oak", 403, Doubt.ONLY_PROBES);
        probeGets("oak", "elm", 403, Doubt.ONLY_PROBES);
        assertThat(findings()).extracting(Finding::severity).containsExactly(Severity.WARNING);
        assertThat(String.join("\n", findings().getFirst().details()))
                .contains("with 403 (it may reject only the probes)");
        probeGets("oak", "elm", 403, Doubt.NONE);
        assertThat(onlyCause()).endsWith("with 403");
    }

    private AppSignal signal() {
        return ObservedApp.all(cluster.state(), cluster.world.now())
                .values()
                .iterator()
                .next()
                .signal();
    }

    @Test
    void aRouteAnswersOnlyOnceItsTaskHasPassedAProbe() {
        cluster.advance(STARTED);
        assertThat(signal().seen()).isEqualTo(AppState.STARTING);
        cluster.advance(Duration.ofMinutes(5));
        cluster.node("elm", node -> node.getDescriptionBuilder().addProbedTasks("an earlier task"));
        assertThat(signal().seen()).isEqualTo(AppState.UNCHECKED);
        cluster.node("elm", node -> node.getDescriptionBuilder().addProbedTasks(task().getId()));
        assertThat(signal().seen()).isEqualTo(AppState.ANSWERING);

        probeFails("elm", "oak", Doubt.NONE);
        assertThat(signal().seen()).as("through one node").isEqualTo(AppState.ANSWERING);
        assertThat(signal().cause()).contains("only through some nodes");
        probeFails("oak", "elm", Doubt.NONE);
        long first = cluster.world.now().getEpochSecond() - 35;
        cluster.node(
                "oak",
                node -> node.getDescriptionBuilder()
                        .getBackendFailuresBuilder(0)
                        .setSinceEpochSecond(first));
        assertThat(signal().seen()).isEqualTo(AppState.FAILING);
        assertThat(signal().since()).isEqualTo(Instant.ofEpochSecond(first));
    }

    @Test
    void aNewReplicaIsNotTheOldestTask() {
        String first = task().getId();
        cluster.advance(STARTED);
        cluster.update("web-id", spec -> spec.getReplicatedBuilder().setReplicas(5));
        cluster.advance(STARTED);
        assertThat(cluster.running("web-id")).hasSize(5);
        assertThat(RouteProbes.oldestTask(cluster.state(), "web-id")).isEqualTo(first);
    }

    @Test
    void eachNodeProbesTheOtherWithTheLabelsPathsAndPorts() {
        cluster.update(
                "web-id",
                spec -> spec.getEndpointBuilder()
                        .addPortsBuilder()
                        .setPublishedPort(9090)
                        .setTargetPort(90));
        cluster.advance(STARTED);
        ProbeRing ring = ProbeRing.of(cluster.state());
        label("/health");
        assertThat(RouteProbes.of(cluster.state(), cluster.service("web-id")).values())
                .extracting(RouteProbe::getPath)
                .containsExactly("/health");
        assertThat(ring.ports(cluster.state(), cluster.service("web-id"))).isEmpty();
        for (String value : List.of("9090/up", "/health, 90/up")) {
            label(value);
            ProbeLabel.check(cluster.state(), cluster.service("web-id").getSpec());
            ProbePlan plan =
                    Objects.requireNonNull(ring.plans(ring.ports(cluster.state(), cluster.service("web-id")), Map.of())
                            .get("oak"));
            assertThat(plan.getPeer().getNodeId()).isEqualTo("elm");
            assertThat(plan.getPortsList())
                    .extracting(port -> port.getAddress() + ":" + port.getPort()
                            + port.getProbe().getPath())
                    .containsExactly("10.0.0.2:9090/up");
        }
        for (String value : List.of("9090", "rare, 9090")) {
            label(value);
            Service web = cluster.service("web-id");
            ProbeLabel.check(cluster.state(), web.getSpec());
            assertThat(Stream.concat(
                            RouteProbes.of(cluster.state(), web).values().stream(),
                            ring.ports(cluster.state(), web).stream().map(DeclaredPort::getProbe)))
                    .hasSizeGreaterThan(1)
                    .allMatch(probe -> probe.getRare() == value.contains("rare"));
        }
        for (String value :
                List.of("off,rare", "health", "/a b", "/a|b", "/a\r\nb", "/a,/b", "22", "70000", "90,", "off,90")) {
            label(value);
            assertThatThrownBy(() -> ProbeLabel.check(
                            cluster.state(), cluster.service("web-id").getSpec()))
                    .hasMessageContaining("for label io.skep.probe");
        }
    }

    @Test
    void whyFindsANameOrAUrl() {
        RouteExplainer routes = new RouteExplainer(cluster.state(), cluster.state(), cluster.world.now());
        for (String name : List.of("web.example.org", "https://WEB.example.org.:8443/a/b?c")) {
            assertThat(routes.explain(Objects.requireNonNull(routes.find(name))).name())
                    .isEqualTo("web");
        }
        assertThat(routes.find("other.example.org")).isNull();
    }

    /** Returns the number of writes. */
    private int sampleGossip(GossipAnnouncements gossip, int times, boolean unannounced) {
        int writes = 0;
        for (int i = 0; i < times; i++) {
            Map<String, UnannouncedTasks> changes = gossip.sample(cluster.state(), (_, _) -> unannounced);
            writes += changes.size();
            assertThat(cluster.rejection(Command.newBuilder()
                            .setReportSessions(ReportSessions.newBuilder().putAllUnannounced(changes))))
                    .isNull();
        }
        return writes;
    }

    @Test
    void aDockerTaskThatGossipLacksIsUnreachable() {
        cluster.node(
                "oak", node -> node.getDescriptionBuilder().clearFeatureLevel().clearEngine());
        GossipAnnouncements gossip = new GossipAnnouncements();
        assertThat(sampleGossip(gossip, 8, true) + sampleGossip(gossip, 1, false))
                .isZero();
        assertThat(sampleGossip(gossip, 20, true)).isOne();
        assertThat(onlyCause()).contains("is not announced on network ingress");

        GossipAnnouncements nextLeader = new GossipAnnouncements();
        assertThat(sampleGossip(nextLeader, 3, true)).isZero();
        assertThat(sampleGossip(nextLeader, 3, false)).isOne();
        assertThat(findings()).isEmpty();

        runProxies();
        assertThat(sampleGossip(nextLeader, 20, true)).isZero();
    }

    @Test
    void aStoppedServiceKeepsItsRouteWithoutAnOutage() {
        report(listening("", 8080));
        cluster.advance(STARTED);
        assertThat(findings()).isNotEmpty();

        Command.Builder stop = Command.newBuilder();
        stop.getChangeServiceStateBuilder().setServiceId("web-id").setAction(ChangeServiceState.Action.STOP);
        assertThat(cluster.rejection(stop)).isNull();
        cluster.advance(STARTED);
        ProxyStatus proxy = new ProxyStatus(cluster.state(), cluster.state(), cluster.world.now());
        assertThat(proxy.routes()).hasSize(1);
        assertThat(proxy.failingBackends()).isEmpty();
        assertThat(findings()).isEmpty();
    }
}
