package io.skep.manager;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.control.model.CommandException;
import io.skep.manager.ManagerSettings.Start;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.leader.CommittedResult;
import io.skep.manager.rpc.PeerProbe;
import io.skep.store.Store;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.ConfigSpec;
import io.skep.wire.CreateConfigRequest;
import io.skep.wire.InitCluster;
import io.skep.wire.Node;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeStatus;
import io.skep.wire.RegisterNode;
import io.skep.wire.RequestCertificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests a whole manager on the test thread under virtual time. */
class ControlPlaneTest {
    private static final String SELF = "self";

    private final RandomIds ids = new RandomIds();
    private final VirtualTime time = new VirtualTime();
    private final Store store = new Store();
    private final LocalConsensus log = new LocalConsensus(SELF, "127.0.0.1:1", store);
    private PeerProbe.Result answer = PeerProbe.Result.ACCEPTED;
    private final ControlPlane plane = new ControlPlane(
            time.environment(log, store, ids, address -> CompletableFuture.completedFuture(answer)),
            "cluster",
            "127.0.0.1:1");

    @BeforeEach
    void setUp() throws Exception {
        Cluster.Builder cluster = Cluster.newBuilder().setId("cluster");
        cluster.getRootCaBuilder()
                .setCaCert(RootCertificateAuthority.create(Instant.now()).certificatePem());
        plane.start(new Start.Bootstrap(InitCluster.newBuilder()
                .setCluster(cluster)
                .setNode(Node.newBuilder().setId(SELF))
                .build()));
        time.settle();
        assertThat(plane.ready()).isCompleted();
    }

    @Test
    void runsCommandWithoutDelay() {
        CompletableFuture<CommittedResult> answer = plane.execute(config("a"));
        time.settle();
        assertThat(answer).isCompleted();
        assertThat(plane.localState().configs().byName("a"))
                .isEqualTo(answer.resultNow().result().getConfig());
    }

    @Test
    void commandWaitsForLeaderAndRunsOnce() {
        log.depose(false);
        Command command = config("a");
        CompletableFuture<CommittedResult> answer = plane.execute(command);
        CompletableFuture<CommittedResult> again = plane.execute(command);
        time.advance(CommandRouter.LEADER_TIMEOUT.minusMillis(1));
        assertThat(answer).isNotDone();
        log.becomeLeader();
        time.settle();
        assertThat(answer).isCompleted();
        assertThat(again.resultNow().result().getConfig().getId())
                .isEqualTo(answer.resultNow().result().getConfig().getId());
    }

    @Test
    void commandTimesOutWithoutLeader() {
        log.depose(false);
        CompletableFuture<CommittedResult> answer = plane.execute(config("a"));
        time.advance(Duration.ofSeconds(1));
        CompletableFuture<?> later = plane.read();
        time.advance(CommandRouter.LEADER_TIMEOUT.minusSeconds(1));
        assertThat(answer.state()).isEqualTo(Future.State.FAILED);
        assertThat(answer.exceptionNow())
                .isInstanceOfSatisfying(
                        CommandException.class, e -> assertThat(e.code()).isEqualTo(CommandException.Code.UNAVAILABLE));
        assertThat(later).isNotDone();
        time.advance(Duration.ofSeconds(1));
        assertThat(later).isCompletedExceptionally();
    }

    @Test
    void commandTimesOutWhenNeverCommitted() {
        log.hold();
        CompletableFuture<CommittedResult> answer = plane.execute(config("a"));
        time.advance(CommandRouter.LEADER_TIMEOUT);
        assertThat(answer).isCompletedExceptionally();
    }

    @Test
    void detectsUnreachableNodeAfterClockIsSetBack() {
        join("worker", "another");
        assertThat(state("worker")).isEqualTo(NodeStatus.State.READY);
        time.skew = Duration.ofHours(-1);
        time.advance(Duration.ofSeconds(30));
        assertThat(state("worker")).isEqualTo(NodeStatus.State.DOWN);
    }

    @Test
    void marksUnreachableManagerDown() {
        join("another", "another");
        join("worker", "another");
        log.addPeer("another", false);
        // The process hangs, but its kernel still responds.
        time.advance(Duration.ofSeconds(2));
        answer = PeerProbe.Result.NONE;
        time.advance(Duration.ofSeconds(3));
        answer = PeerProbe.Result.ACCEPTED;
        time.advance(Duration.ofMillis(500));
        answer = PeerProbe.Result.NONE;
        time.advance(Duration.ofSeconds(3));
        assertThat(state("another")).isEqualTo(NodeStatus.State.READY);
        time.advance(Duration.ofMillis(500));
        assertThat(state("another")).isEqualTo(NodeStatus.State.DOWN);
        assertThat(state("worker")).isEqualTo(NodeStatus.State.READY);
    }

    @Test
    void givesRestartingManagerOneMoreSecond() {
        join("another", "another");
        answer = PeerProbe.Result.REFUSED;
        log.addPeer("another", false);
        time.advance(Duration.ofSeconds(4));
        assertThat(state("another")).isEqualTo(NodeStatus.State.READY);
        time.advance(Duration.ofMillis(500));
        assertThat(state("another")).isEqualTo(NodeStatus.State.DOWN);
    }

    @Test
    void schedulesFewTimersWhenIdle() {
        for (int i = 0; i < 1000; i++) {
            execute(config("config" + i));
        }
        time.advance(Duration.ofMinutes(1));
        assertThat(time.tasks()).isLessThan(10);
    }

    @Test
    void callAfterCloseFailsImmediately() {
        log.depose(false);
        CompletableFuture<CommittedResult> waiting = plane.execute(config("a"));
        plane.close();
        assertThat(waiting).isCompletedExceptionally();
        assertThat(plane.execute(config("b"))).isCompletedExceptionally();
    }

    /** Joins a node and opens its session on a manager. */
    private void join(String nodeId, String managerId) {
        execute(command()
                .setRequestCertificate(RequestCertificate.newBuilder()
                        .setCsr(ByteString.copyFromUtf8("request"))
                        .setToken(Objects.requireNonNull(plane.localState().cluster())
                                .getRootCa()
                                .getJoinTokens()
                                .getWorker())
                        .setNewNodeId(nodeId))
                .build());
        execute(command()
                .setRegisterNode(RegisterNode.newBuilder()
                        .setNodeId(nodeId)
                        .setManagerId(managerId)
                        .setDescription(NodeDescription.newBuilder().setHostname(nodeId)))
                .build());
    }

    private NodeStatus.State state(String nodeId) {
        return Objects.requireNonNull(plane.localState().nodes().get(nodeId))
                .getStatus()
                .getState();
    }

    private void execute(Command command) {
        CompletableFuture<CommittedResult> answer = plane.execute(command);
        time.settle();
        assertThat(answer).isCompleted();
    }

    private Command config(String name) {
        ConfigSpec.Builder spec = ConfigSpec.newBuilder().setData(ByteString.copyFromUtf8("data"));
        spec.getAnnotationsBuilder().setName(name);
        return command()
                .setCreateConfig(CreateConfigRequest.newBuilder().setSpec(spec))
                .build();
    }

    private Command.Builder command() {
        return Command.newBuilder().setRequestId(ids.nextId());
    }
}
