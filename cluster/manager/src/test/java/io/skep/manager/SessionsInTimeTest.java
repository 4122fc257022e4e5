package io.skep.manager;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.certs.RootCertificateAuthority;
import io.skep.store.Store;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterSpec;
import io.skep.wire.Command;
import io.skep.wire.InitCluster;
import io.skep.wire.Node;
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
class SessionsInTimeTest {
    private static final Duration PERIOD = Duration.ofSeconds(5);

    private final RandomIds ids = new RandomIds();
    private final VirtualTime time = new VirtualTime();
    private final Store store = new Store();
    private final LocalConsensus log = new LocalConsensus("self", "127.0.0.1:1", store);
    private final ManagerPorts ports = time.ports(log, store, ids, address -> new CompletableFuture<>());
    private final LeaderRuntime runtime = new LeaderRuntime(ports);
    private final CommandRouter router = new CommandRouter(ports, new VersionWatch(store), runtime);
    private final List<String> lost = new ArrayList<>();
    private final Dispatcher dispatcher = new Dispatcher(ports, List::of, lost::add);
    private final List<NodeSession> dropped = new ArrayList<>();
    private final StatusReports reports = new StatusReports(ports, router, (session, status) -> dropped.add(session));

    @BeforeEach
    void begin() throws Exception {
        runtime.leadershipChanged(log.leadership());
        Cluster.Builder cluster = Cluster.newBuilder().setId("cluster");
        cluster.getRootCaBuilder()
                .setCaCert(RootCertificateAuthority.create(Instant.now()).certificatePem())
                .setCaKey(ByteString.EMPTY);
        CompletableFuture<Executed> begun = router.execute(Command.newBuilder()
                .setRequestId(ids.nextId())
                .setInitCluster(InitCluster.newBuilder()
                        .setCluster(cluster)
                        .setNode(Node.newBuilder().setId("self")))
                .build());
        time.settle();
        assertThat(begun).isCompleted();
    }

    @Test
    void aSessionLivesAsLongAsHeartbeatsCome() {
        NodeSession session = dispatcher.open("node", "", null);
        for (int i = 0; i < 20; i++) {
            time.pass(dispatcher.heartbeat(session));
        }
        assertThat(dispatcher.liveNodes()).containsExactly("node");
        // The last heartbeat asked for the next one after a period that is drawn by lot, by half a second at most.
        time.pass(PERIOD.multipliedBy(2).minusSeconds(2));
        assertThat(lost).isEmpty();
        time.pass(Duration.ofSeconds(4));
        assertThat(lost).containsExactly("node");
        assertThatThrownBy(() -> dispatcher.require("node", session.id()))
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        e -> assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.NOT_FOUND));
    }

    /** A connection that is alive until the test interrupts it. */
    private final class TestLink implements Link {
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
        public long silentNanos() {
            return heardNanos < 0 ? 0 : time.ticker().nanoTime() - heardNanos;
        }

        @Override
        public boolean isOpen() {
            return open;
        }
    }

    private TestLink openLinked(String node) {
        TestLink link = new TestLink();
        dispatcher.heartbeat(dispatcher.open(node, "", link));
        return link;
    }

    @Test
    void aNodeIsLostSoonAfterItFellSilentAndNotBefore() {
        TestLink silent = openLinked("silent");
        TestLink closed = openLinked("closed");
        TestLink interrupted = openLinked("interrupted");
        openLinked("well");
        time.pass(Duration.ofSeconds(7));
        silent.fallSilent();
        closed.close();
        interrupted.fallSilent();
        time.pass(Dispatcher.SILENCE_MAX.minusMillis(100));
        assertThat(lost).isEmpty();
        interrupted.speak();
        time.pass(Duration.ofMillis(300));
        assertThat(lost).containsExactlyInAnyOrder("silent", "closed");
        time.pass(Duration.ofSeconds(5));
        assertThat(dispatcher.liveNodes()).containsExactlyInAnyOrder("interrupted", "well");
    }

    @Test
    void aNodeThatComesBackOnAnotherConnectionIsNotLost() {
        TestLink first = openLinked("node");
        first.close();
        time.pass(Duration.ofSeconds(4));
        openLinked("node");
        time.pass(Duration.ofSeconds(10));
        assertThat(lost).isEmpty();
    }

    @Test
    void aNodeWithALinkSendsFewerHeartbeatsAndIsLostWithoutThem() {
        NodeSession session = dispatcher.open("hangs", "", new TestLink());
        Duration period = dispatcher.heartbeat(session);
        assertThat(period)
                .isBetween(
                        PERIOD.multipliedBy(3).minusSeconds(1),
                        PERIOD.multipliedBy(3).plusSeconds(1));
        time.pass(period.plusSeconds(5));
        assertThat(lost).isEmpty();
        time.pass(Duration.ofSeconds(6));
        assertThat(lost).containsExactly("hangs");
    }

    @Test
    void aLongerPeriodCountsAtOnceAndAShorterOneLater() {
        var _ = store.watch(dispatcher::committed);
        dispatcher.heartbeat(dispatcher.open("node", "", new TestLink()));
        time.pass(PERIOD);
        setHeartbeat(PERIOD.multipliedBy(12));
        setHeartbeat(PERIOD);
        time.pass(Duration.ofMinutes(4));
        assertThat(lost).isEmpty();
        time.pass(Duration.ofMinutes(2));
        assertThat(lost).containsExactly("node");
    }

    private void setHeartbeat(Duration period) {
        Cluster cluster = Objects.requireNonNull(store.state().cluster());
        ClusterSpec.Builder spec = cluster.getSpec().toBuilder();
        spec.getDispatcherBuilder().getHeartbeatPeriodBuilder().setSeconds(period.toSeconds());
        CompletableFuture<Executed> done = router.execute(Command.newBuilder()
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
    void manyNodesSendTheirHeartbeatsMoreRarely() {
        for (int i = 0; i < 999; i++) {
            dispatcher.open("node" + i, "", new TestLink());
        }
        Duration period = dispatcher.heartbeat(dispatcher.open("last", "", new TestLink()));
        assertThat(period).isBetween(Duration.ofSeconds(49), Duration.ofSeconds(51));
        time.pass(period.plusSeconds(5));
        assertThat(lost).doesNotContain("last");
        time.pass(Duration.ofSeconds(6));
        assertThat(lost).contains("last");
    }

    @Test
    void aLoneManagerThatHearsNobodyBlamesNobodyAtFirst() {
        List<TestLink> links = List.of(openLinked("a"), openLinked("b"), openLinked("c"));
        links.forEach(TestLink::fallSilent);
        time.pass(Duration.ofSeconds(12));
        assertThat(lost).isEmpty();
        links.getFirst().speak();
        time.pass(Duration.ofMillis(300));
        assertThat(lost).containsExactlyInAnyOrder("b", "c");
    }

    @Test
    void oneTimerServesAllSessions() {
        List<NodeSession> sessions = new ArrayList<>();
        int before = time.tasks();
        for (int i = 0; i < 1000; i++) {
            sessions.add(dispatcher.open("node" + i, "", null));
            time.pass(Duration.ofMillis(1));
        }
        for (int i = 0; i < 3; i++) {
            sessions.forEach(dispatcher::heartbeat);
            assertThat(time.tasks()).isLessThanOrEqualTo(before + 1);
            time.pass(PERIOD);
        }
        time.pass(PERIOD.multipliedBy(3));
        assertThat(lost).hasSize(1000);
        assertThat(dispatcher.liveNodes()).isEmpty();
        assertThat(time.tasks()).isLessThanOrEqualTo(before);
    }

    @Test
    void aNodeThatReportsTooMuchIsAnsweredWhenThereIsRoom() {
        log.depose(false);
        NodeSession session = dispatcher.open("node", "", null);
        assertThat(reports.add(session, statuses("a", 10_000))).isCompleted();
        CompletableFuture<Void> later = reports.add(session, statuses("b", 10));
        time.pass(Duration.ofSeconds(1));
        assertThat(later).isNotDone();
        log.lead();
        runtime.leadershipChanged(log.leadership());
        router.leadershipChanged(log.leadership());
        time.pass(Duration.ofSeconds(2));
        assertThat(later).isCompleted();
        assertThat(dropped).isEmpty();
    }

    @Test
    void aNodeThatWaitsTooLongIsRefusedAndOneWhoseReportIsLostStartsOver() {
        log.depose(false);
        NodeSession session = dispatcher.open("node", "", null);
        assertThat(reports.add(session, statuses("a", 10_000))).isCompleted();
        CompletableFuture<Void> later = reports.add(session, statuses("b", 10));
        time.pass(Duration.ofSeconds(5));
        assertThat(later).isCompletedExceptionally();
        assertThat(Status.fromThrowable(later.exceptionNow()).getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
        assertThat(dropped).isEmpty();
        time.pass(CommandRouter.PATIENCE);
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
