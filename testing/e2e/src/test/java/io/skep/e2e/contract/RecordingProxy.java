package io.skep.e2e.contract;

import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandler;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpObjectAggregator;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.HttpResponseDecoder;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Relays the connections of a Unix socket to a daemon, and decodes their requests and responses once they end. */
final class RecordingProxy implements AutoCloseable {
    private final ServerSocketChannel listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final List<Future<List<byte[]>>> connections = new CopyOnWriteArrayList<>();
    private final ExchangeSamples samples;

    RecordingProxy(Path socket, Path daemon, ExchangeSamples samples) throws IOException {
        this.samples = samples;
        listener.bind(UnixDomainSocketAddress.of(socket));
        var _ = threads.submit(() -> {
            while (true) {
                SocketChannel client = listener.accept();
                connections.add(threads.submit(() -> relay(client, daemon)));
            }
        });
    }

    /** Returns the bytes of the client and of the daemon. */
    private List<byte[]> relay(SocketChannel client, Path daemon) throws Exception {
        try (client;
                SocketChannel server = SocketChannel.open(UnixDomainSocketAddress.of(daemon))) {
            Future<byte[]> requests = threads.submit(() -> copy(client, server));
            byte[] responses = copy(server, client);
            return List.of(requests.get(), responses);
        }
    }

    private static byte[] copy(SocketChannel from, SocketChannel to) throws IOException {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        ByteBuffer buffer = ByteBuffer.allocate(1 << 16);
        try {
            while (from.read(buffer.clear()) >= 0) {
                all.write(buffer.array(), 0, buffer.position());
                buffer.flip();
                while (buffer.hasRemaining()) {
                    to.write(buffer);
                }
            }
        } catch (IOException _) {
            // A client may exit without reading everything.
        }
        to.shutdownOutput();
        return all.toByteArray();
    }

    @Override
    public void close() throws IOException {
        listener.close();
        threads.close();
        for (Future<List<byte[]>> connection : connections) {
            EmbeddedChannel requests =
                    decode(new HttpRequestDecoder(), connection.resultNow().getFirst());
            EmbeddedChannel responses =
                    decode(new HttpResponseDecoder(), connection.resultNow().getLast());
            while (requests.readInbound() instanceof FullHttpRequest request
                    && responses.readInbound() instanceof FullHttpResponse response) {
                samples.add(request, response);
                request.release();
                response.release();
            }
        }
    }

    private static EmbeddedChannel decode(ChannelHandler decoder, byte[] bytes) {
        EmbeddedChannel channel = new EmbeddedChannel(decoder, new HttpObjectAggregator(Integer.MAX_VALUE));
        channel.writeInbound(Unpooled.wrappedBuffer(bytes));
        return channel;
    }
}
