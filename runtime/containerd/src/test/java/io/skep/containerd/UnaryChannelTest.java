package io.skep.containerd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Empty;
import io.grpc.BindableService;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.skep.containerd.images.CreateImageRequest;
import io.skep.containerd.images.CreateImageResponse;
import io.skep.containerd.images.DeleteImageRequest;
import io.skep.containerd.images.GetImageRequest;
import io.skep.containerd.images.GetImageResponse;
import io.skep.containerd.images.Image;
import io.skep.containerd.images.ImagesGrpc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Calls against a scripted gRPC server that stands in for containerd. */
class UnaryChannelTest {
    private static final String ODD = "100% of \"a+b\" is there: \u00e4\u20ac\n";
    private static final Metadata.Key<String> LEASE =
            Metadata.Key.of("containerd-lease", Metadata.ASCII_STRING_MARSHALLER);

    @TempDir
    Path directory;

    private final EventLoopGroup loops = new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final CountDownLatch hanging = new CountDownLatch(1);
    private final CompletableFuture<Void> givenUp = new CompletableFuture<>();
    private volatile Metadata headers = new Metadata();
    private Server server;
    private int servers;
    private Path socket;
    private Containerd containerd;

    private final class Images extends ImagesGrpc.ImagesImplBase {
        /** Interprets the requested image name as the length of the name to return. */
        @Override
        public void get(GetImageRequest request, StreamObserver<GetImageResponse> answer) {
            answer.onNext(GetImageResponse.newBuilder()
                    .setImage(Image.newBuilder().setName("x".repeat(Integer.parseInt(request.getName()))))
                    .build());
            answer.onCompleted();
        }

        @Override
        public void create(CreateImageRequest request, StreamObserver<CreateImageResponse> answer) {
            answer.onNext(CreateImageResponse.newBuilder()
                    .setImage(request.getImage())
                    .build());
            answer.onCompleted();
        }

        /** Never responds. */
        @Override
        public void delete(DeleteImageRequest request, StreamObserver<Empty> answer) {
            Context.current().addListener(context -> givenUp.complete(null), Runnable::run);
            hanging.countDown();
        }
    }

    private final class Observer implements ServerInterceptor {
        @Override
        public <Q, A> ServerCall.Listener<Q> interceptCall(
                ServerCall<Q, A> call, Metadata received, ServerCallHandler<Q, A> next) {
            headers = received;
            return next.startCall(call, received);
        }
    }

    @BeforeEach
    void start() throws IOException {
        socket = directory.resolve("s");
        containerd = new Containerd(socket, "a namespace", loops);
        serve(new Images());
    }

    /** A server removes its socket when it stops, so each has its own, and a symlink points to the newest. */
    private void serve(BindableService service) throws IOException {
        Path own = directory.resolve("server-" + ++servers);
        Files.deleteIfExists(socket);
        Files.createSymbolicLink(socket, own);
        server = NettyServerBuilder.forAddress(new DomainSocketAddress(own.toString()))
                .channelType(EpollServerDomainSocketChannel.class)
                .bossEventLoopGroup(loops)
                .workerEventLoopGroup(loops)
                .addService(service)
                .intercept(new Observer())
                .build()
                .start();
    }

    @AfterEach
    void stop() throws InterruptedException {
        containerd.close();
        server.shutdownNow().awaitTermination();
        threads.close();
        loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).sync();
    }

    private int lengthOf(int bytes) {
        return containerd
                .images()
                .get(GetImageRequest.newBuilder()
                        .setName(Integer.toString(bytes))
                        .build())
                .getImage()
                .getName()
                .length();
    }

    private void send(int bytes) {
        Image image = Image.newBuilder().setName("y".repeat(bytes)).build();
        assertThat(containerd
                        .images()
                        .create(CreateImageRequest.newBuilder().setImage(image).build())
                        .getImage())
                .isEqualTo(image);
    }

    @Test
    void receivesResponsesOfAnySize() {
        for (int bytes : List.of(0, 1, 16_379, 16_384, 65_536, 10 << 20)) {
            assertThat(lengthOf(bytes)).isEqualTo(bytes);
        }
        assertThatThrownBy(() -> lengthOf(17 << 20))
                .isInstanceOf(StatusRuntimeException.class)
                .hasMessageContaining("bytes, limit 16777216");
        assertThat(lengthOf(1)).isEqualTo(1);
    }

    /** The large requests exceed the flow-control window, as does the sum of the small ones. */
    @Test
    void sendsRequestsOfAnySize() {
        for (int bytes : List.of(0, 16_370, 16_380, 40_000, 60_000, 60_000, 60_000, 3 << 20, 1)) {
            send(bytes);
        }
    }

    @Test
    void reportsStatusCodeAndDescription() throws Exception {
        server.shutdownNow().awaitTermination();
        serve(new ImagesGrpc.ImagesImplBase() {
            @Override
            public void get(GetImageRequest request, StreamObserver<GetImageResponse> answer) {
                answer.onError(Status.FAILED_PRECONDITION.withDescription(ODD).asRuntimeException());
            }
        });
        assertThatThrownBy(() -> lengthOf(1)).isInstanceOfSatisfying(StatusRuntimeException.class, failure -> {
            assertThat(failure.getStatus().getCode()).isEqualTo(Status.Code.FAILED_PRECONDITION);
            assertThat(failure.getStatus().getDescription()).isEqualTo(ODD);
        });
    }

    @Test
    void sendsCallMetadata() {
        String lease = "l".repeat(300);
        var _ = containerd
                .images()
                .withInterceptors(Containerd.withLease(lease))
                .get(GetImageRequest.newBuilder().setName("1").build());
        Metadata received = headers;
        assertThat(received.get(LEASE)).isEqualTo(lease);
        assertThat(received.get(Metadata.Key.of("containerd-namespace", Metadata.ASCII_STRING_MARSHALLER)))
                .isEqualTo("a namespace");
    }

    @Test
    void concurrentCallsGetTheirOwnResponses() throws Exception {
        List<Future<Integer>> answers = IntStream.range(0, 200)
                .mapToObj(bytes -> threads.submit(() -> lengthOf(bytes)))
                .toList();
        for (int bytes = 0; bytes < answers.size(); bytes++) {
            assertThat(answers.get(bytes).get()).isEqualTo(bytes);
        }
    }

    @Test
    void reconnectsAfterServerRestart() throws Exception {
        assertThat(lengthOf(1)).isEqualTo(1);
        server.shutdownNow().awaitTermination();
        assertThatThrownBy(() -> lengthOf(1))
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        failure -> assertThat(failure.getStatus().getCode()).isEqualTo(Status.Code.UNAVAILABLE));
        serve(new Images());
        assertThat(lengthOf(2)).isEqualTo(2);
        // A graceful shutdown, which the server announces first.
        Server old = server;
        serve(new Images());
        old.shutdown();
        assertThat(lengthOf(3)).isEqualTo(3);
        old.awaitTermination();
        assertThat(lengthOf(4)).isEqualTo(4);
    }

    private void hang(Duration patience) {
        var _ = containerd.images().withDeadlineAfter(patience).delete(DeleteImageRequest.getDefaultInstance());
    }

    @Test
    void propagatesAndEnforcesDeadline() {
        assertThatThrownBy(() -> hang(Duration.ofMillis(50)))
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        failure -> assertThat(failure.getStatus().getCode()).isEqualTo(Status.Code.DEADLINE_EXCEEDED));
        givenUp.join();
        Metadata received = headers;
        assertThat(received.keys()).contains("grpc-timeout");
        assertThat(lengthOf(1)).isEqualTo(1);
    }

    @Test
    void aFailureAtTheDeadlineIsATimeout() throws Exception {
        AtomicLong nanos = new AtomicLong();
        Deadline deadline = Deadline.after(10, TimeUnit.MINUTES, new Deadline.Ticker() {
            @Override
            public long nanoTime() {
                return nanos.get();
            }
        });
        nanos.set(1);
        server.shutdownNow().awaitTermination();
        serve(new ImagesGrpc.ImagesImplBase() {
            @Override
            public void delete(DeleteImageRequest request, StreamObserver<Empty> answer) {
                nanos.set(TimeUnit.MINUTES.toNanos(10));
                answer.onError(Status.UNKNOWN.withDescription("exit status 137").asRuntimeException());
            }
        });
        assertThatThrownBy(() ->
                        containerd.images().withDeadline(deadline).delete(DeleteImageRequest.getDefaultInstance()))
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        failure -> assertThat(failure.getStatus().getCode()).isEqualTo(Status.Code.DEADLINE_EXCEEDED));
        Metadata received = headers;
        assertThat(received.get(Metadata.Key.of("grpc-timeout", Metadata.ASCII_STRING_MARSHALLER)))
                .isEqualTo("600000m");
    }

    @Test
    void interruptAndCloseCancelCalls() throws Exception {
        CompletableFuture<Status.Code> ended = new CompletableFuture<>();
        Thread caller = Thread.ofVirtual().start(() -> {
            try {
                hang(Duration.ofMinutes(10));
            } catch (StatusRuntimeException e) {
                ended.complete(e.getStatus().getCode());
            }
        });
        hanging.await();
        caller.interrupt();
        assertThat(ended.join()).isEqualTo(Status.Code.CANCELLED);
        givenUp.join();

        Future<?> other = threads.submit(() -> hang(Duration.ofMinutes(10)));
        containerd.close();
        assertThatThrownBy(other::get).hasMessageContaining("UNAVAILABLE");
        assertThatThrownBy(() -> lengthOf(1)).hasMessageContaining("UNAVAILABLE");
    }
}
