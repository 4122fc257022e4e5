package io.skep.builder.buildkit.session;

import com.google.protobuf.ByteString;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.skep.buildkit.ssh.AgentPiece;
import java.io.Closeable;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** A Unix socket that forwards connections to the client's SSH agent. The keys never leave the client. */
public final class SshAgentSocket implements Closeable {
    private static final int PIECE_BYTES = 32 << 10;

    private final ClientSession session;
    private final String id;
    private final Path path;
    private final ServerSocketChannel server;
    private final Set<SocketChannel> open = ConcurrentHashMap.newKeySet();

    /** @param id the client's ID for the agent */
    public SshAgentSocket(ClientSession session, String id, Path path) throws IOException {
        this.session = session;
        this.id = id;
        this.path = path;
        server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        server.bind(UnixDomainSocketAddress.of(path));
        Thread.ofVirtual().name("build-agent").start(this::accept);
    }

    private void accept() {
        try {
            while (true) {
                SocketChannel program = server.accept();
                open.add(program);
                Thread.ofVirtual().name("build-agent-connection").start(() -> forwardRequests(program));
            }
        } catch (IOException e) {
            // The socket was closed.
        }
    }

    private void forwardRequests(SocketChannel program) {
        BlockingClientCall<AgentPiece, AgentPiece> call = session.connectSshAgent(id);
        try (program) {
            Thread answers =
                    Thread.ofVirtual().name("build-agent-answers").start(() -> forwardResponses(call, program));
            ByteBuffer piece = ByteBuffer.allocate(PIECE_BYTES);
            while (program.read(piece) >= 0) {
                call.write(AgentPiece.newBuilder()
                        .setData(ByteString.copyFrom(piece.flip()))
                        .build());
                piece.clear();
            }
            call.halfClose();
            answers.join();
        } catch (IOException | StatusException e) {
            // One side has disconnected; the process sees its connection close.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            call.cancel("SSH agent connection closed", null);
            open.remove(program);
        }
    }

    private static void forwardResponses(BlockingClientCall<AgentPiece, AgentPiece> call, SocketChannel program) {
        try (program) {
            for (AgentPiece piece = call.read(); piece != null; piece = call.read()) {
                ByteBuffer bytes = piece.getData().asReadOnlyByteBuffer();
                while (bytes.hasRemaining()) {
                    program.write(bytes);
                }
            }
        } catch (IOException | StatusException e) {
            // One side has disconnected; the process sees its connection close.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() throws IOException {
        server.close();
        for (SocketChannel each : open) {
            each.close();
        }
        Files.deleteIfExists(path);
    }
}
