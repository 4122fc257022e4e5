package io.skep.manager.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.wire.NodeRole;
import io.skep.wire.VolumeFrame;
import io.skep.wire.VolumeWorkGrpc;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The service runs on the test's thread, so each effect is visible when the call that causes it returns. */
@Timeout(60)
class InProcessChannelTest {
    private final List<VolumeFrame> received = new ArrayList<>();
    private InProcessChannel channel;
    private BlockingClientCall<VolumeFrame, VolumeFrame> client;
    private ServerCallStreamObserver<VolumeFrame> server;
    private int readyEvents;
    private boolean cancelled;

    @BeforeEach
    void connect() {
        var accepted = new CompletableFuture<ServerCallStreamObserver<VolumeFrame>>();
        var service = new VolumeWorkGrpc.VolumeWorkImplBase() {
            @Override
            public StreamObserver<VolumeFrame> transfer(StreamObserver<VolumeFrame> response) {
                var call = (ServerCallStreamObserver<VolumeFrame>) response;
                call.disableAutoRequest();
                call.setOnReadyHandler(() -> readyEvents++);
                call.setOnCancelHandler(() -> cancelled = true);
                accepted.complete(call);
                return new StreamObserver<>() {
                    @Override
                    public void onNext(VolumeFrame frame) {
                        received.add(frame);
                    }

                    @Override
                    public void onError(Throwable failure) {}

                    @Override
                    public void onCompleted() {
                        response.onCompleted();
                    }
                };
            }
        };
        channel = new InProcessChannel(
                List.of(service.bindService()),
                new RpcCaller(new NodeIdentity("node", NodeRole.MANAGER, "cluster"), "127.0.0.1", null, false));
        client = VolumeWorkGrpc.newBlockingV2Stub(channel).transfer();
        server = accepted.resultNow();
    }

    @Test
    void theClientWaitsUntilTheServiceRequestsItsMessages() throws Exception {
        List<VolumeFrame> sent = new ArrayList<>();
        assertThatThrownBy(() -> {
                    while (sent.size() < 100) {
                        client.write(frame(sent.size()), 20, TimeUnit.MILLISECONDS);
                        sent.add(frame(sent.size()));
                    }
                })
                .isInstanceOf(TimeoutException.class);
        assertThat(received).isEmpty();

        server.request(100);

        assertThat(received).isEqualTo(sent);
        assertThat(client.write(frame(100))).isTrue();
    }

    @Test
    void theServiceIsReadyAgainOnceTheClientReadsAndItsMessagesPrecedeTheEnd() throws Exception {
        int sent = 0;
        for (; server.isReady() && sent < 100; sent++) {
            server.onNext(frame(sent));
        }
        assertThat(sent).isBetween(1, 99);
        int before = readyEvents;
        client.halfClose();

        for (int i = 0; i < sent; i++) {
            assertThat(client.read()).isEqualTo(frame(i));
        }

        assertThat(readyEvents).isGreaterThan(before);
        assertThat(client.read()).isNull();
    }

    @Test
    void anErrorReachesTheClient() {
        server.onError(Status.ABORTED.asRuntimeException());

        assertThatThrownBy(client::read).isInstanceOf(StatusException.class).hasMessage("ABORTED");
        assertThat(cancelled).isFalse();
    }

    @Test
    void aShutdownCancelsBothEnds() {
        channel.shutdownNow();

        assertThat(cancelled).isTrue();
        assertThatThrownBy(client::read).hasMessageStartingWith("CANCELLED");
    }

    private static VolumeFrame frame(int number) {
        return VolumeFrame.newBuilder().setVolume("frame " + number).build();
    }
}
