package io.skep.daemon.metrics;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.skep.common.network.HostAndPort;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves {@code /metrics} on {@code metrics-addr}. Until the first scrape it is only a listening socket.
 *
 * <p>Its one thread also runs the scrapes, so clients, which are not authenticated, cannot occupy more than one CPU or
 * any of the API's connections. Each connection serves one request and ends within {@link #CONNECTION_TIMEOUT}; those
 * beyond {@value #CONNECTIONS_MAX} are closed at once.
 */
public final class MetricsServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MetricsServer.class);
    private static final String PATH = "/metrics";
    private static final int CONNECTIONS_MAX = 16;
    private static final int UNSENT_BYTES_MAX = 16 << 20;
    private static final Duration CONNECTION_TIMEOUT = Duration.ofSeconds(15);

    private final MetricSources sources;
    private final EventLoopGroup thread = new MultiThreadIoEventLoopGroup(
            1,
            new DefaultThreadFactory("metrics", true),
            Epoll.isAvailable() ? EpollIoHandler.newFactory() : NioIoHandler.newFactory());

    // Confined to the thread.
    private @Nullable MetricsScraper scraper;
    private int connections;
    private long unsentBytes;

    private MetricsServer(MetricSources sources) {
        this.sources = sources;
    }

    public static MetricsServer serve(HostAndPort address, MetricSources sources) throws IOException {
        InetSocketAddress resolved = new InetSocketAddress(address.host(), address.port());
        if (resolved.isUnresolved()) {
            throw new IOException("unknown host");
        }
        MetricsServer server = new MetricsServer(sources);
        ChannelFactory<ServerChannel> factory =
                Epoll.isAvailable() ? EpollServerSocketChannel::new : NioServerSocketChannel::new;
        ChannelFuture bound = new ServerBootstrap()
                .group(server.thread)
                .channelFactory(factory)
                .option(ChannelOption.SO_REUSEADDR, true)
                .childHandler(new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        server.accept(channel);
                    }
                })
                .bind(resolved)
                .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            server.close();
            throw new IOException(bound.cause().getMessage(), bound.cause());
        }
        return server;
    }

    private void accept(Channel channel) {
        if (connections >= CONNECTIONS_MAX) {
            var _ = channel.close();
            return;
        }
        connections++;
        Future<?> timeout = channel.eventLoop()
                .schedule(
                        () -> {
                            var _ = channel.close();
                        },
                        CONNECTION_TIMEOUT.toMillis(),
                        TimeUnit.MILLISECONDS);
        channel.closeFuture().addListener(_ -> {
            connections--;
            timeout.cancel(false);
        });
        channel.pipeline().addLast(new HttpServerCodec(), new Exchange());
    }

    private final class Exchange extends SimpleChannelInboundHandler<Object> {
        private boolean responded;

        @Override
        protected void channelRead0(ChannelHandlerContext context, Object message) {
            if (message instanceof HttpRequest request && !responded) {
                responded = true;
                FullHttpResponse response = respond(request);
                int length = response.content().readableBytes();
                unsentBytes += length;
                context.writeAndFlush(response)
                        .addListener(_ -> unsentBytes -= length)
                        .addListener(ChannelFutureListener.CLOSE);
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            if (!(cause instanceof IOException)) {
                LOG.error("metrics: failed to serve a scrape", cause);
            }
            var _ = context.close();
        }
    }

    private FullHttpResponse respond(HttpRequest request) {
        if (request.decoderResult().isFailure()) {
            return error(HttpResponseStatus.BAD_REQUEST, "invalid request: expected plain HTTP");
        }
        if (!request.uri().startsWith(PATH)) {
            return error(HttpResponseStatus.NOT_FOUND, "page not found; metrics are at " + PATH);
        }
        if (unsentBytes > UNSENT_BYTES_MAX) {
            return error(HttpResponseStatus.SERVICE_UNAVAILABLE, "other clients are still reading; try again later");
        }
        if (scraper == null) {
            scraper = new MetricsScraper(sources);
        }
        return response(HttpResponseStatus.OK, scraper.scrape());
    }

    private static FullHttpResponse error(HttpResponseStatus status, String message) {
        return response(status, Unpooled.copiedBuffer(message + "\n", StandardCharsets.UTF_8));
    }

    private static FullHttpResponse response(HttpResponseStatus status, ByteBuf body) {
        FullHttpResponse response = new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, status, body);
        response.headers()
                .set(HttpHeaderNames.CONTENT_TYPE, Exposition.CONTENT_TYPE)
                .setInt(HttpHeaderNames.CONTENT_LENGTH, body.readableBytes())
                .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
        return response;
    }

    @Override
    public void close() {
        thread.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly(2, TimeUnit.SECONDS);
    }
}
