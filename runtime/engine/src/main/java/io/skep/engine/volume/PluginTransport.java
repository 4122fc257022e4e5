package io.skep.engine.volume;

import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObjectAggregator;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.TooLongHttpContentException;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import io.skep.linux.HostCertificates;
import java.io.File;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLHandshakeException;
import org.jspecify.annotations.Nullable;

/** Sends HTTP requests to plugins, each on its own connection. The caller blocks while Netty's event loop sends. */
final class PluginTransport {
    private static final String MEDIA_TYPE = "application/vnd.docker.plugins.v1.2+json";
    private static final int RESPONSE_MIB_MAX = 16;

    private final HostCertificates hostCertificates = new HostCertificates(System.getenv());
    private final EventLoopGroup loops;

    /** A complete HTTP response. */
    static final class Response {
        final int status;
        final byte[] body;

        private Response(int status, byte[] body) {
            this.status = status;
            this.body = body;
        }
    }

    /** The plugin did not get the request. After any other {@link IOException}, it may have acted on it. */
    static final class NotSentException extends IOException {
        NotSentException(String message, Throwable cause) {
            super(message, cause);
        }
    }

    PluginTransport(EventLoopGroup loops) {
        this.loops = loops;
    }

    Response post(PluginAddress address, String path, byte[] body, Duration timeout) throws IOException {
        CompletableFuture<Response> response = new CompletableFuture<>();
        ChannelFuture connected = connect(address, response);
        connected.addListener(_ -> {
            if (connected.isSuccess()) {
                var _ = connected.channel().writeAndFlush(request(address, path, body));
            } else {
                response.completeExceptionally(connected.cause());
            }
        });
        try {
            return response.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new IOException("no response within " + timeout.toSeconds() + " s", e);
        } catch (ExecutionException e) {
            Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
            if (!connected.isSuccess()) {
                throw new NotSentException(connectFailure(cause), cause);
            }
            if (cause.getCause() instanceof SSLHandshakeException handshake) {
                throw new NotSentException(
                        "TLS handshake failed: " + rootCause(handshake).getMessage(), cause);
            }
            throw new IOException(
                    cause instanceof TooLongHttpContentException
                            ? "the response is larger than " + RESPONSE_MIB_MAX + " MiB"
                            : cause.getMessage(),
                    cause);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        } finally {
            var _ = connected.channel().close();
        }
    }

    private static Throwable rootCause(Throwable failure) {
        return failure.getCause() == null ? failure : rootCause(failure.getCause());
    }

    private static String connectFailure(Throwable cause) {
        if (cause instanceof FileNotFoundException || cause.getCause() instanceof FileNotFoundException) {
            return "the socket does not exist";
        }
        String message = String.valueOf(cause.getMessage());
        return message.contains("Connection refused") ? "connection refused" : message;
    }

    private ChannelFuture connect(PluginAddress address, CompletableFuture<Response> response) throws IOException {
        Bootstrap bootstrap = new Bootstrap().group(loops);
        SocketAddress target = switch (address) {
            case PluginAddress.Unix unix -> {
                bootstrap.channel(EpollDomainSocketChannel.class);
                yield new DomainSocketAddress(unix.path());
            }
            case PluginAddress.Tcp tcp -> {
                bootstrap.channel(EpollSocketChannel.class);
                try {
                    yield new InetSocketAddress(InetAddress.getByName(tcp.host()), tcp.port());
                } catch (UnknownHostException e) {
                    throw new NotSentException("lookup " + tcp.host() + ": no such host", e);
                }
            }
        };
        SslContext tls = address instanceof PluginAddress.Tcp tcp ? tls(tcp.tls()) : null;
        return bootstrap
                .handler(new ChannelInitializer<>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        if (tls != null && address instanceof PluginAddress.Tcp tcp) {
                            channel.pipeline().addLast(tls.newHandler(channel.alloc(), tcp.host(), tcp.port()));
                        }
                        channel.pipeline()
                                .addLast(
                                        new HttpClientCodec(),
                                        new HttpObjectAggregator(RESPONSE_MIB_MAX << 20),
                                        new ResponseHandler(response));
                    }
                })
                .connect(target);
    }

    /** Reads the certificates for each connection, because they may have been renewed. */
    private @Nullable SslContext tls(PluginAddress.@Nullable TlsFiles files) throws IOException {
        if (files == null) {
            return null;
        }
        try {
            SslContextBuilder builder = SslContextBuilder.forClient().endpointIdentificationAlgorithm("HTTPS");
            if (files.skipVerify()) {
                builder.trustManager(InsecureTrustManagerFactory.INSTANCE).endpointIdentificationAlgorithm("");
            } else if (files.ca().isEmpty()) {
                builder.trustManager(hostCertificates.trust(List.of()));
            } else {
                builder.trustManager(new File(files.ca()));
            }
            if (!files.certificate().isEmpty() || !files.key().isEmpty()) {
                builder.keyManager(new File(files.certificate()), new File(files.key()));
            }
            return builder.build();
        } catch (IOException | IllegalArgumentException e) {
            throw new NotSentException("failed to load the files of TLSConfig: " + e.getMessage(), e);
        }
    }

    private static FullHttpRequest request(PluginAddress address, String path, byte[] body) {
        FullHttpRequest request =
                new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.POST, path, Unpooled.wrappedBuffer(body));
        request.headers()
                .set(
                        HttpHeaderNames.HOST,
                        address instanceof PluginAddress.Tcp tcp ? tcp.host() + ":" + tcp.port() : "localhost")
                .set(HttpHeaderNames.ACCEPT, MEDIA_TYPE)
                .set(HttpHeaderNames.CONTENT_TYPE, MEDIA_TYPE)
                .setInt(HttpHeaderNames.CONTENT_LENGTH, body.length)
                .set(HttpHeaderNames.CONNECTION, "close");
        return request;
    }

    private static final class ResponseHandler extends SimpleChannelInboundHandler<FullHttpResponse> {
        private final CompletableFuture<Response> response;

        ResponseHandler(CompletableFuture<Response> response) {
            this.response = response;
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, FullHttpResponse message) {
            if (message.decoderResult().isSuccess()) {
                response.complete(new Response(message.status().code(), ByteBufUtil.getBytes(message.content())));
            } else {
                response.completeExceptionally(new IOException("the response is not HTTP"));
            }
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            response.completeExceptionally(new IOException("the connection was closed without a response"));
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            response.completeExceptionally(cause);
        }
    }
}
