package io.skep.manager;

import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.ApplicationProtocolNegotiator;
import io.netty.handler.ssl.SslContext;
import java.util.Arrays;
import java.util.List;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSessionContext;
import org.jspecify.annotations.Nullable;

/**
 * The TLS of a server that takes clients for such of HTTP/2 when they name no protocol. A Docker Engine 20.10 names
 * none from the moment it has renewed its certificate, and gRPC would end each of its connections.
 */
final class WithoutProtocolName extends SslContext {
    private static final List<@Nullable String> PROTOCOLS = Arrays.asList(ApplicationProtocolNames.HTTP_2, null);

    private final SslContext context;

    /** @param context does the work */
    WithoutProtocolName(SslContext context) {
        this.context = context;
    }

    @Override
    public boolean isClient() {
        return context.isClient();
    }

    @Override
    public List<String> cipherSuites() {
        return context.cipherSuites();
    }

    @Override
    @SuppressWarnings("deprecation") // It is how gRPC asks.
    public ApplicationProtocolNegotiator applicationProtocolNegotiator() {
        return () -> PROTOCOLS;
    }

    @Override
    public SSLEngine newEngine(ByteBufAllocator allocator) {
        return context.newEngine(allocator);
    }

    @Override
    public SSLEngine newEngine(ByteBufAllocator allocator, String peerHost, int peerPort) {
        return context.newEngine(allocator, peerHost, peerPort);
    }

    @Override
    public SSLSessionContext sessionContext() {
        return context.sessionContext();
    }
}
