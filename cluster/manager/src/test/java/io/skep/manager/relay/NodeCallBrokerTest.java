package io.skep.manager.relay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.skep.control.model.CommandException;
import io.skep.manager.FakeDockerWorker;
import io.skep.manager.FakeDockerWorker.Received;
import io.skep.manager.Manager;
import io.skep.manager.TestCluster;
import io.skep.wire.ListenCallsRequest;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeCallRelayGrpc;
import io.skep.wire.NodeCallsGrpc;
import io.skep.wire.NodeRequest;
import io.skep.wire.WaitingCall;
import java.lang.ref.ReferenceQueue;
import java.lang.ref.WeakReference;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests calling a node through a manager that does not hold its session. */
class NodeCallBrokerTest {
    private static final int PATIENCE_SECONDS = 20;
    private static final ByteString PIECE = ByteString.copyFrom(new byte[64 << 10]);

    private TestCluster cluster;
    private Manager asked;
    private FakeDockerWorker worker;
    private Received<WaitingCall> waiting;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        cluster = new TestCluster(directory, "127.0.0.1", Duration.ofSeconds(1));
        asked = cluster.bootstrap();
        Manager holding = cluster.join(asked);
        worker = new FakeDockerWorker(cluster.address(holding), cluster.root.trustRoot());
        worker.join(TestCluster.workerToken(holding));
        waiting = new Received<>();
        NodeCallsGrpc.newStub(worker.channel()).listen(ListenCallsRequest.getDefaultInstance(), waiting.observer());
        // A round trip on the same connection ensures that the listener is registered.
        assertThatThrownBy(() -> fetch("unknown").read())
                .isInstanceOfSatisfying(
                        StatusException.class,
                        e -> assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.NOT_FOUND));
    }

    @AfterEach
    void stop() {
        worker.close();
        cluster.close();
    }

    private BlockingClientCall<NodeAnswer, NodeRequest> fetch(String callId) throws Exception {
        BlockingClientCall<NodeAnswer, NodeRequest> call =
                NodeCallsGrpc.newBlockingV2Stub(worker.channel()).answer();
        call.write(NodeAnswer.newBuilder().setCallId(callId).build());
        return call;
    }

    private CompletableFuture<BlockingClientCall<NodeRequest, NodeAnswer>> call() {
        return CompletableFuture.supplyAsync(() -> {
            try {
                return asked.callNode(NodeRequest.newBuilder()
                        .setNodeId(worker.nodeId())
                        .setUri("/containers/x/json")
                        .build());
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        });
    }

    @Test
    void streamsBothWaysAndCompletesLast() throws Exception {
        var caller = call();
        BlockingClientCall<NodeAnswer, NodeRequest> node = fetch(waiting.next().getId());
        assertThat(node.read().getUri()).isEqualTo("/containers/x/json");
        var call = caller.get(PATIENCE_SECONDS, TimeUnit.SECONDS);

        call.write(NodeRequest.newBuilder()
                .setData(ByteString.copyFromUtf8("ping"))
                .build());
        assertThat(node.read().getData().toStringUtf8()).isEqualTo("ping");
        node.write(
                NodeAnswer.newBuilder().setData(ByteString.copyFromUtf8("pong")).build());
        node.halfClose();

        assertThat(call.read().getData().toStringUtf8()).isEqualTo("pong");
        assertThat(call.read()).isNull();
        assertThat(node.read()).isNull();
    }

    @Test
    void releasesACancelledCallThatIsNotReadToItsEnd() throws Exception {
        ReferenceQueue<Object> collected = new ReferenceQueue<>();
        WeakReference<Object> call = new WeakReference<>(cancelledCall(), collected);

        for (int attempt = 0; attempt < PATIENCE_SECONDS && !call.refersTo(null); attempt++) {
            System.gc();
            collected.remove(1000);
        }

        assertThat(call.get()).isNull();
    }

    private BlockingClientCall<NodeRequest, NodeAnswer> cancelledCall() throws Exception {
        var caller = call();
        fetch(waiting.next().getId());
        var call = caller.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
        call.cancel("response no longer needed", null);
        return call;
    }

    @Test
    void appliesBackpressureToNode() throws Exception {
        var caller = call();
        BlockingClientCall<NodeAnswer, NodeRequest> node = fetch(waiting.next().getId());
        var call = caller.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
        int pieces = 512;
        AtomicInteger written = new AtomicInteger();
        CompletableFuture<Void> stuck = new CompletableFuture<>();
        Thread writer = Thread.ofVirtual().start(() -> {
            try {
                while (written.get() < pieces) {
                    if (!node.write(NodeAnswer.newBuilder().setData(PIECE).build(), 1, TimeUnit.SECONDS)) {
                        return;
                    }
                    written.incrementAndGet();
                }
                node.halfClose();
            } catch (java.util.concurrent.TimeoutException e) {
                stuck.complete(null);
            } catch (Exception e) {
                stuck.completeExceptionally(e);
            }
        });

        stuck.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
        writer.join();
        int sent = written.get();
        assertThat(sent).isLessThan(pieces / 2);
        for (int i = 0; i < sent; i++) {
            assertThat(call.read().getData().size()).isEqualTo(PIECE.size());
        }
        node.write(NodeAnswer.newBuilder().setEnd(true).build());
        assertThat(call.read().getEnd()).isTrue();
        call.cancel("done", null);
        assertThatThrownBy(() -> {
                    while (node.read() != null) {
                        // Drain the buffered first message.
                    }
                })
                .hasMessageContaining("the caller disconnected");
    }

    @Test
    void failsCallWhenNodeDisconnects() throws Exception {
        var caller = call();
        BlockingClientCall<NodeAnswer, NodeRequest> node = fetch(waiting.next().getId());
        var call = caller.get(PATIENCE_SECONDS, TimeUnit.SECONDS);

        node.cancel("power is out", null);

        assertThatThrownBy(call::read).hasMessageContaining("the node lost its connection to the cluster");
    }

    @Test
    void failsCallWhenConnectedNodeIsMarkedDown() throws Exception {
        worker.session("").next();
        var caller = call();
        fetch(waiting.next().getId());
        var call = caller.get(PATIENCE_SECONDS, TimeUnit.SECONDS);

        // The node sends no heartbeats.
        assertThatThrownBy(call::read).hasMessageContaining("the node is down (heartbeat failure)");
    }

    @Test
    void onlyManagersCallAndOnlyTargetNodeAccepts() throws Exception {
        var relay = NodeCallRelayGrpc.newBlockingV2Stub(worker.channel()).call();
        assertThatThrownBy(() -> {
                    relay.write(
                            NodeRequest.newBuilder().setNodeId(worker.nodeId()).build());
                    relay.read();
                })
                .hasMessageContaining("unauthorized peer role");

        assertThatThrownBy(() -> asked.callNode(
                        NodeRequest.newBuilder().setNodeId("nobody").build()))
                .isInstanceOfSatisfying(
                        CommandException.class, e -> assertThat(e.code()).isEqualTo(CommandException.Code.NOT_FOUND));

        var caller = call();
        String id = waiting.next().getId();
        try (FakeDockerWorker other = new FakeDockerWorker(cluster.address(asked), cluster.root.trustRoot())) {
            other.join(TestCluster.workerToken(asked));
            var stolen = NodeCallsGrpc.newBlockingV2Stub(other.channel()).answer();
            stolen.write(NodeAnswer.newBuilder().setCallId(id).build());
            assertThatThrownBy(stolen::read).hasMessageContaining("no pending call " + id + " for this node");
        }
        assertThat(fetch(id).read().getNodeId()).isEqualTo(worker.nodeId());
        assertThat(caller.get(PATIENCE_SECONDS, TimeUnit.SECONDS)).isNotNull();
    }
}
