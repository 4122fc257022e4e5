package io.skep.dashboard;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import org.jspecify.annotations.Nullable;

/** Rejects a body of more than {@value #BYTES_MAX} bytes without a session, so that strangers cannot fill the heap. */
final class AnonymousBodyLimit extends ChannelInboundHandlerAdapter {
    static final int BYTES_MAX = 16 << 10;

    private final BrowserPolicy policy;
    private @Nullable HttpRequest unchecked;
    private long bytes;

    AnonymousBodyLimit(BrowserPolicy policy) {
        this.policy = policy;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        if (message instanceof HttpRequest request) {
            unchecked = request;
            bytes = 0;
        }
        if (message instanceof HttpContent part && unchecked != null) {
            bytes += part.content().readableBytes();
            if (bytes > BYTES_MAX) {
                if (!policy.hasSession(unchecked)) {
                    part.release();
                    var _ = context.writeAndFlush(HttpResponseStatus.REQUEST_ENTITY_TOO_LARGE);
                    return;
                }
                unchecked = null;
            }
        }
        context.fireChannelRead(message);
    }
}
