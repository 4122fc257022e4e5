package io.skep.manager.dispatcher;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ServerCalls;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.manager.LocalConsensus;
import io.skep.manager.RandomIds;
import io.skep.manager.VirtualTime;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.leader.CommittedResult;
import io.skep.manager.leader.LeaderRuntime;
import io.skep.manager.rpc.ConnectionLiveness;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.manager.rpc.RpcCaller;
import io.skep.manager.rpc.VersionWatch;
import io.skep.store.Store;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterSpec;
import io.skep.wire.Command;
import io.skep.wire.DispatcherGrpc;
import io.skep.wire.InitCluster;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.SessionMessage;
import io.skep.wire.SessionRequest;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import io.skep.wire.UpdateClusterRequest;
import io.skep.wire.UpdateTaskStatusRequest.TaskStatusUpdate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests session timeouts and status update backpressure under virtual time. */
class SessionTimingTest {
    private static final Duration PERIOD = Duration.ofSeconds(5);

    private final RandomIds ids = new RandomIds();
    private final VirtualTime time = new VirtualTime();
    private final Store store = new Store();
    private final LocalConsensus log = new LocalConsensus("self", "127.0.0.1:1", store);
    private final ManagerEnvironment ports = time.environment(log, store, ids, address -> new CompletableFuture<>());
    private final LeaderRuntime runtime = new LeaderRuntime(ports);
    private final CommandRouter router = new CommandRouter(ports, new VersionWatch(store), runtime);
    private final List<String> lost = new ArrayList<>();
    private final List<String> exited = new ArrayList<>();
    private final Dispatcher dispatcher = new Dispatcher(ports, List::of, (node, hasExited) -> {
        lost.add(node);
        if (hasExited) {
            exited.add(node);
        }
    });
    private final List<NodeSession> dropped = new ArrayList<>();
    private final StatusReports reports = new StatusReports(ports, router, (session, status) -> dropped.add(session));

    @BeforeEach
    void setUp() throws Exception {
        runtime.leadershipChanged(log.leadership());
        Cluster.Builder cluster = Cluster.newBuilder().setId("cluster");
        cluster.getRootCaBuilder()
                .setCaCert(RootCertificateAuthority.create(Instant.now()).certificatePem())
                .setCaKey(ByteString.EMPTY);
        CompletableFuture<CommittedResult> begun = router.execute(Command.newBuilder()
                .setRequestId(ids.nextId())
                .setInitCluster(InitCluster.newBuilder()
                        .setCluster(cluster)
                        .setNode(Node.newBuilder().setId("self")))
                .build());
        time.settle();
        assertThat(begun).isCompleted();
    }

    @Test
    void heartbeatsKeepSessionAlive() {
        NodeSession session = dispatcher.open("node", "", null);
        for (int i = 0; i < 20; i++) {
            time.advance(dispatcher.heartbeat(session));
        }
        assertThat(dispatcher.liveNodes()).containsExactly("node");
        // The period in the last heartbeat response has up to half a second of jitter.
        time.advance(PERIOD.multipliedBy(2).minusSeconds(2));
        assertThat(lost).isEmpty();
        time.advance(Duration.ofSeconds(4));
        assertThat(lost).containsExactly("node");
        assertThatThrownBy(() -> dispatcher.require("node", session.id()))
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        e -> assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.NOT_FOUND));
    }

    @Test
    void aRegistrationThatItsNodeHasGivenUpDoesNotReplaceItsSession() {
        DispatcherService service = new DispatcherService(
                ports, dispatcher, new DuplicateNodeDetector(ports, dispatcher, router), reports, router);
        FakeLiveness link = new FakeLiveness();
        RpcCaller caller =
                new RpcCaller(new NodeIdentity("self", NodeRole.MANAGER, "cluster"), "127.0.0.1", link, false);
        log.hold();
        Context.current().withValue(RpcCaller.KEY, caller).run(() -> {
            ServerCall.Listener<SessionRequest> call = ServerCalls.asyncServerStreamingCall(service::session)
                    .startCall(new SessionCall(link), new Metadata());
            call.onMessage(SessionRequest.getDefaultInstance());
            call.onHalfClose();
        });
        time.settle();
        link.close();
        NodeSession current = dispatcher.open("self", "", new FakeLiveness());

        log.release();
        time.advance(PERIOD);

        assertThat(store.state().nodes().values())
                .extracting(node -> node.getStatus().getAddr())
                .containsExactly("127.0.0.1");
        assertThat(lost).isEmpty();
        assertThat(dispatcher.session("self")).isSameAs(current);
    }

    /** A call that ends with its connection. */
    private static final class SessionCall extends ServerCall<SessionRequest, SessionMessage> {
        private final ConnectionLiveness link;

        SessionCall(ConnectionLiveness link) {
            this.link = link;
        }

        @Override
        public boolean isCancelled() {
            return !link.isOpen();
        }

        @Override
        public MethodDescriptor<SessionRequest, SessionMessage> getMethodDescriptor() {
            return DispatcherGrpc.getSessionMethod();
        }

        @Override
        public void request(int count) {}

        @Override
        public void sendHeaders(Metadata headers) {}

        @Override
        public void sendMessage(SessionMessage message) {}

        @Override
        public void close(Status status, Metadata trailers) {}
    }

    /** A connection that is alive until the test interrupts it. */
    private final class FakeLiveness implements ConnectionLiveness {
        private boolean open = true;
        private long heardNanos = -1;

        void fallSilent() {
            heardNanos = time.ticker().nanoTime();
        }

        void close() {
            open = false;
            fallSilent();
        }

        void speak() {
            heardNanos = -1;
        }

        @Override
        public long idleNanos() {
            return heardNanos < 0 ? 0 : time.ticker().nanoTime() - heardNanos;
        }

        @Override
        public boolean isOpen() {
            return open;
        }
    }

    private FakeLiveness openLinked(String node) {
        FakeLiveness link = new FakeLiveness();
        dispatcher.heartbeat(dispatcher.open(node, "", link));
        return link;
    }

    @Test
    void losesNodeAtUnreachableTimeout() {
        FakeLiveness silent = openLinked("silent");
        FakeLiveness closed = openLinked("closed");
        FakeLiveness interrupted = openLinked("interrupted");
        openLinked("well");
        time.advance(Duration.ofSeconds(7));
        silent.fallSilent();
        closed.close();
        interrupted.fallSilent();
        time.advance(Dispatcher.UNREACHABLE_TIMEOUT.minusMillis(100));
        assertThat(lost).isEmpty();
        interrupted.speak();
        time.advance(Duration.ofMillis(300));
        assertThat(lost).containsExactlyInAnyOrder("silent", "closed");
        assertThat(exited).containsExactly("closed");
        time.advance(Duration.ofSeconds(5));
        assertThat(dispatcher.liveNodes()).containsExactlyInAnyOrder("interrupted", "well");
    }

    @Test
    void keepsNodeThatReconnects() {
        FakeLiveness first = openLinked("node");
        first.close();
        time.advance(Duration.ofSeconds(4));
        openLinked("node");
        time.advance(Duration.ofSeconds(10));
        assertThat(lost).isEmpty();
    }

    @Test
    void waitsForTheBackoffOfANodeWhoseRegistrationTimedOut() {
        for (String node : List.of("returns", "gone")) {
            FakeLiveness link = new FakeLiveness();
            dispatcher.open(node, "", link);
            link.close();
        }
        time.advance(Duration.ofSeconds(12));
        assertThat(lost).isEmpty();
        openLinked("returns");
        time.advance(Duration.ofSeconds(1));
        assertThat(lost).containsExactly("gone");
    }

    @Test
    void monitoredNodeSendsFewerHeartbeatsButStillNeedsThem() {
        NodeSession session = dispatcher.open("hangs", "", new FakeLiveness());
        Duration period = dispatcher.heartbeat(session);
        assertThat(period)
                .isBetween(
                        PERIOD.multipliedBy(3).minusSeconds(1),
                        PERIOD.multipliedBy(3).plusSeconds(1));
        time.advance(period.plusSeconds(5));
        assertThat(lost).isEmpty();
        time.advance(Duration.ofSeconds(6));
        assertThat(lost).containsExactly("hangs");
    }

    @Test
    void appliesLongerPeriodImmediatelyAndShorterOneLater() {
        var _ = store.watch(dispatcher::committed);
        dispatcher.heartbeat(dispatcher.open("node", "", new FakeLiveness()));
        time.advance(PERIOD);
        setHeartbeat(PERIOD.multipliedBy(12));
        setHeartbeat(PERIOD);
        time.advance(Duration.ofMinutes(4));
        assertThat(lost).isEmpty();
        time.advance(Duration.ofMinutes(2));
        assertThat(lost).containsExactly("node");
    }

    private void setHeartbeat(Duration period) {
        Cluster cluster = Objects.requireNonNull(store.state().cluster());
        ClusterSpec.Builder spec = cluster.getSpec().toBuilder();
        spec.getDispatcherBuilder().getHeartbeatPeriodBuilder().setSeconds(period.toSeconds());
        CompletableFuture<CommittedResult> done = router.execute(Command.newBuilder()
                .setRequestId(ids.nextId())
                .setUpdateCluster(UpdateClusterRequest.newBuilder()
                        .setClusterId(cluster.getId())
                        .setClusterVersion(cluster.getMeta().getVersion())
                        .setSpec(spec))
                .build());
        time.settle();
        assertThat(done).isCompleted();
    }

    @Test
    void lengthensHeartbeatPeriodInLargeClusters() {
        for (int i = 0; i < 999; i++) {
            dispatcher.open("node" + i, "", new FakeLiveness());
        }
        Duration period = dispatcher.heartbeat(dispatcher.open("last", "", new FakeLiveness()));
        assertThat(period).isBetween(Duration.ofSeconds(49), Duration.ofSeconds(51));
        time.advance(period.plusSeconds(5));
        assertThat(lost).doesNotContain("last");
        time.advance(Duration.ofSeconds(6));
        assertThat(lost).contains("last");
    }

    @Test
    void isolatedSingleManagerWaitsForHeartbeatTimeout() {
        List<FakeLiveness> links = List.of(openLinked("a"), openLinked("b"), openLinked("c"));
        links.forEach(FakeLiveness::fallSilent);
        time.advance(Duration.ofSeconds(12));
        assertThat(lost).isEmpty();
        links.getFirst().speak();
        time.advance(Duration.ofMillis(300));
        assertThat(lost).containsExactlyInAnyOrder("b", "c");
    }

    @Test
    void oneTimerServesAllSessions() {
        List<NodeSession> sessions = new ArrayList<>();
        int before = time.tasks();
        for (int i = 0; i < 1000; i++) {
            sessions.add(dispatcher.open("node" + i, "", null));
            time.advance(Duration.ofMillis(1));
        }
        for (int i = 0; i < 3; i++) {
            sessions.forEach(dispatcher::heartbeat);
            assertThat(time.tasks()).isLessThanOrEqualTo(before + 1);
            time.advance(PERIOD);
        }
        time.advance(PERIOD.multipliedBy(3));
        assertThat(lost).hasSize(1000);
        assertThat(dispatcher.liveNodes()).isEmpty();
        assertThat(time.tasks()).isLessThanOrEqualTo(before);
    }

    @Test
    void delaysStatusResponseWhileQueueIsFull() {
        log.depose(false);
        NodeSession session = dispatcher.open("node", "", null);
        assertThat(reports.add(session, statuses("a", 10_000))).isCompleted();
        CompletableFuture<Void> later = reports.add(session, statuses("b", 10));
        time.advance(Duration.ofSeconds(1));
        assertThat(later).isNotDone();
        log.becomeLeader();
        runtime.leadershipChanged(log.leadership());
        router.leadershipChanged(log.leadership());
        time.advance(Duration.ofSeconds(2));
        assertThat(later).isCompleted();
        assertThat(dropped).isEmpty();
    }

    @Test
    void timesOutBlockedUpdateAndClosesSessionOnLostUpdate() {
        log.depose(false);
        NodeSession session = dispatcher.open("node", "", null);
        assertThat(reports.add(session, statuses("a", 10_000))).isCompleted();
        CompletableFuture<Void> later = reports.add(session, statuses("b", 10));
        time.advance(Duration.ofSeconds(5));
        assertThat(later).isCompletedExceptionally();
        assertThat(Status.fromThrowable(later.exceptionNow()).getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
        assertThat(dropped).isEmpty();
        time.advance(CommandRouter.LEADER_TIMEOUT);
        assertThat(dropped).contains(session);
    }

    private static List<TaskStatusUpdate> statuses(String prefix, int count) {
        List<TaskStatusUpdate> made = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            made.add(TaskStatusUpdate.newBuilder()
                    .setTaskId(prefix + i)
                    .setStatus(TaskStatus.newBuilder().setState(TaskState.RUNNING))
                    .build());
        }
        return made;
    }
}
