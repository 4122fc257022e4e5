package io.skep.builder.buildkit.session;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.local.LocalAddress;
import io.netty.channel.local.LocalServerChannel;
import io.skep.buildkit.auth.AuthGrpc;
import io.skep.buildkit.auth.CredentialsRequest;
import io.skep.buildkit.auth.CredentialsResponse;
import io.skep.buildkit.filesync.FileSyncGrpc;
import io.skep.buildkit.filesync.Packet;
import io.skep.buildkit.secrets.GetSecretRequest;
import io.skep.buildkit.secrets.GetSecretResponse;
import io.skep.buildkit.secrets.SecretsGrpc;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URLDecoder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The client's side of a BuildKit session, for directories of this node. It speaks the protocol, so that builds on
 * other nodes use it like any client's session.
 *
 * @param logins by registry host, with {@code docker.io} for Docker Hub
 */
public record DirectorySession(
        Map<String, Path> directories, Map<String, ByteString> secrets, Map<String, CredentialsResponse> logins) {
    /** Serves the session until the result is closed. */
    public ClientSession open(EventLoopGroup loops) throws IOException {
        return new ClientSession(
                NettyServerBuilder.forAddress(new LocalAddress("skep-session-" + UUID.randomUUID()))
                        .channelType(LocalServerChannel.class)
                        .bossEventLoopGroup(loops)
                        .workerEventLoopGroup(loops)
                        .directExecutor()
                        // gRPC sets this option on every connection, and Netty warns that local channels lack it.
                        .withChildOption(ChannelOption.SO_KEEPALIVE, null)
                        .addService(ServerServiceDefinition.builder(FileSyncGrpc.SERVICE_NAME)
                                .addMethod(FileSyncGrpc.getDiffCopyMethod(), this::transfer)
                                .build())
                        .addService(new SecretService())
                        .addService(new LoginService())
                        .build()
                        .start(),
                loops);
    }

    /** Ignores {@code followpaths}, which only saves time: the receiver accepts more files than it needs. */
    private ServerCall.Listener<Packet> transfer(ServerCall<Packet, Packet> call, Metadata headers) {
        String name = String.valueOf(headers.get(ClientSession.metadataKey("dir-name")));
        Path directory = directories.get(name);
        Transfer transfer = new Transfer(call);
        if (directory == null) {
            call.close(Status.NOT_FOUND.withDescription("build context " + name + " was not provided"), new Metadata());
        } else {
            List<String> excluded = excludePatterns(headers);
            Thread.ofVirtual().name("build-files").start(() -> transfer.send(directory, excluded));
        }
        return transfer;
    }

    private static List<String> excludePatterns(Metadata headers) {
        boolean encoded = headers.containsKey(ClientSession.metadataKey("exclude-patterns-encoded"));
        Iterable<String> values = headers.getAll(ClientSession.metadataKey("exclude-patterns"));
        List<String> patterns = new ArrayList<>();
        if (values != null) {
            values.forEach(value -> patterns.add(encoded ? URLDecoder.decode(value, UTF_8) : value));
        }
        return patterns;
    }

    /** A blocking view of one call, with flow control in both directions. */
    private static final class Transfer extends ServerCall.Listener<Packet> implements FileSender.Receiver {
        private final ServerCall<Packet, Packet> call;
        private @Nullable Packet received;
        private boolean ended;

        Transfer(ServerCall<Packet, Packet> call) {
            this.call = call;
        }

        void send(Path directory, List<String> excluded) {
            Status status = Status.CANCELLED;
            try {
                call.sendHeaders(new Metadata());
                new FileSender(this, excluded).send(directory);
                status = Status.OK;
            } catch (IOException | UncheckedIOException | StatusException | IllegalArgumentException e) {
                status = Status.UNKNOWN.withDescription("failed to read the build context: " + e.getMessage());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } finally {
                call.close(status, new Metadata());
            }
        }

        @Override
        public synchronized @Nullable Packet read() throws InterruptedException {
            received = null;
            call.request(1);
            while (received == null && !ended) {
                wait();
            }
            return received;
        }

        @Override
        public void write(Packet packet) throws StatusException, InterruptedException {
            synchronized (this) {
                while (!ended && !call.isReady()) {
                    wait();
                }
                if (ended) {
                    throw Status.CANCELLED.asException();
                }
            }
            call.sendMessage(packet);
        }

        @Override
        public synchronized void onMessage(Packet packet) {
            received = packet;
            notifyAll();
        }

        @Override
        public synchronized void onReady() {
            notifyAll();
        }

        @Override
        public synchronized void onCancel() {
            ended = true;
            notifyAll();
        }
    }

    private final class SecretService extends SecretsGrpc.SecretsImplBase {
        @Override
        public void getSecret(GetSecretRequest request, StreamObserver<GetSecretResponse> response) {
            ByteString secret = secrets.get(request.getId());
            if (secret == null) {
                response.onError(Status.NOT_FOUND.asException());
            } else {
                response.onNext(GetSecretResponse.newBuilder().setData(secret).build());
                response.onCompleted();
            }
        }
    }

    private final class LoginService extends AuthGrpc.AuthImplBase {
        @Override
        public void credentials(CredentialsRequest request, StreamObserver<CredentialsResponse> response) {
            String host = request.getHost().equals("https://index.docker.io/v1/") ? "docker.io" : request.getHost();
            response.onNext(logins.getOrDefault(host, CredentialsResponse.getDefaultInstance()));
            response.onCompleted();
        }
    }
}
