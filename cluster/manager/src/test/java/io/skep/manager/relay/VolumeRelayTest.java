package io.skep.manager.relay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.skep.manager.FakeDockerWorker;
import io.skep.manager.FakeDockerWorker.Received;
import io.skep.manager.Manager;
import io.skep.manager.TestCluster;
import io.skep.wire.MoveVolume;
import io.skep.wire.SessionMessage;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeFrame;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import io.skep.wire.VolumeWorkGrpc;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the relay of a real manager, with three workers of which two move the volume data. */
@Timeout(60)
class VolumeRelayTest {
    private static final int SOURCE = 0;
    private static final int TARGET = 1;
    private static final int OTHER = 2;

    private final List<FakeDockerWorker> workers = new ArrayList<>();
    private final List<BlockingClientCall<?, ?>> calls = new ArrayList<>();
    private final List<Received<SessionMessage>> sessions = new ArrayList<>();
    private TestCluster cluster;
    private Manager manager;
    private VolumeOperation send;
    private VolumeOperation receive;

    @BeforeEach
    void startMove(@TempDir Path directory) throws Exception {
        cluster = new TestCluster(directory, "127.0.0.1", Duration.ofSeconds(30));
        manager = cluster.bootstrap();
        for (int i = SOURCE; i <= OTHER; i++) {
            FakeDockerWorker worker = new FakeDockerWorker(cluster.address(manager), cluster.root.trustRoot());
            worker.describeAsCurrentSkep();
            worker.join(TestCluster.workerToken(manager));
            workers.add(worker);
            sessions.add(worker.session(""));
            assertThat(sessions.get(i).next().getVolumeOperationsList()).isEmpty();
        }
        manager.execute(TestCluster.command()
                .setUpdateVolume(UpdateVolume.newBuilder()
                        .setName("data")
                        .setAdopt(UpdateVolume.Adopt.newBuilder()
                                .setNodeId(workers.get(SOURCE).nodeId())))
                .build());
        execute(MoveVolume.newBuilder().setTargetId(workers.get(TARGET).nodeId()));
        send = sessions.get(SOURCE)
                .until(message -> message.getVolumeOperationsCount() == 1)
                .getVolumeOperations(0);
        receive = sessions.get(TARGET)
                .until(message -> message.getVolumeOperationsCount() == 1)
                .getVolumeOperations(0);
    }

    @AfterEach
    void stop() {
        // Closing its channel does not release the unread frames of a call that the manager has ended.
        calls.forEach(call -> call.cancel("test finished", null));
        workers.forEach(FakeDockerWorker::close);
        cluster.close();
    }

    @Test
    void connectsOnlyTheNodesOfTheMoveAndOnlyWhileItLasts() throws Exception {
        var source = connect(SOURCE, send);
        source.write(frame(ByteString.copyFromUtf8("secret")));
        assertEnds(connect(OTHER, receive), Status.Code.PERMISSION_DENIED);
        assertEnds(connect(OTHER, send), Status.Code.PERMISSION_DENIED);
        assertEnds(connect(TARGET, send), Status.Code.PERMISSION_DENIED);

        var target = connect(TARGET, receive);
        assertThat(target.read().getData().toStringUtf8()).isEqualTo("secret");
        target.write(frame(ByteString.copyFromUtf8("verified")));
        assertThat(source.read().getData().toStringUtf8()).isEqualTo("verified");

        execute(MoveVolume.newBuilder().setCancel(true));
        assertEnds(source, Status.Code.ABORTED);
        assertEnds(target, Status.Code.ABORTED);
        assertEnds(connect(TARGET, receive), Status.Code.PERMISSION_DENIED);
    }

    @Test
    void takesTheReportersIdentityFromItsCertificate() {
        VolumeReport report = VolumeReport.newBuilder()
                .setOperationId(receive.getId())
                .setVolume("data")
                .setNodeId(receive.getNodeId())
                .build();
        assertThat(VolumeWorkGrpc.newBlockingStub(workers.get(OTHER).channel())
                        .report(report)
                        .getCurrent())
                .isFalse();
        assertThat(VolumeWorkGrpc.newBlockingStub(workers.get(TARGET).channel())
                        .report(report)
                        .getCurrent())
                .isTrue();
    }

    @Test
    void appliesBackpressureAndPassesOnADisconnect() throws Exception {
        var source = connect(SOURCE, send);
        var target = connect(TARGET, receive);
        VolumeFrame block = frame(ByteString.copyFrom(new byte[128 << 10]));
        source.write(block);
        assertThat(target.read()).isEqualTo(block);
        assertThatThrownBy(() -> {
                    for (int i = 0; i < 256; i++) {
                        source.write(block, 1, TimeUnit.SECONDS);
                    }
                })
                .isInstanceOf(TimeoutException.class);
        assertThat(target.read()).isEqualTo(block);

        target.cancel("gone", null);
        assertEnds(source, Status.Code.UNAVAILABLE);
    }

    private void execute(MoveVolume.Builder change) {
        manager.execute(
                TestCluster.command().setMoveVolume(change.setName("data")).build());
    }

    private BlockingClientCall<VolumeFrame, VolumeFrame> connect(int worker, VolumeOperation operation)
            throws Exception {
        var call =
                VolumeWorkGrpc.newBlockingV2Stub(workers.get(worker).channel()).transfer();
        calls.add(call);
        call.write(VolumeFrame.newBuilder()
                .setOperationId(operation.getId())
                .setVolume("data")
                .build());
        return call;
    }

    private static VolumeFrame frame(ByteString data) {
        return VolumeFrame.newBuilder().setData(data).build();
    }

    private static void assertEnds(BlockingClientCall<VolumeFrame, VolumeFrame> call, Status.Code code) {
        assertThatThrownBy(call::read)
                .isInstanceOfSatisfying(
                        StatusException.class,
                        e -> assertThat(e.getStatus().getCode()).isEqualTo(code));
    }
}
