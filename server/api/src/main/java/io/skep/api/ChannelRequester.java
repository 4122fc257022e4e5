package io.skep.api;

import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOutboundInvoker;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpServerCodec;
import io.skep.apitypes.WaitNotices;
import io.skep.apitypes.json.QueryParameters;
import io.skep.operations.Requester;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.function.BooleanSupplier;

/** The client of one request on an {@link HttpConnection}. */
final class ChannelRequester implements Requester {
    private final Channel channel;
    private final HttpRequest request;
    private final BooleanSupplier ended;

    ChannelRequester(Channel channel, HttpRequest request, BooleanSupplier ended) {
        this.channel = channel;
        this.request = request;
        this.ended = ended;
    }

    @Override
    public boolean isGone() {
        return ended.getAsBoolean() || !channel.isActive();
    }

    @Override
    public void reportWait(String reason) {
        if (!request.headers().contains(WaitNotices.REQUEST_HEADER) || !channel.isWritable()) {
            return;
        }
        String head = "HTTP/1.1 " + WaitNotices.STATUS + " Processing\r\n" + WaitNotices.REASON_HEADER + ": "
                + QueryParameters.encode(reason) + "\r\n\r\n";
        // Bypasses the codec, which pairs each response with a request. A hijacked connection has none.
        ChannelOutboundInvoker out =
                Objects.requireNonNullElse(channel.pipeline().context(HttpServerCodec.class), channel);
        var _ = out.writeAndFlush(Unpooled.copiedBuffer(head, StandardCharsets.US_ASCII));
    }
}
