package io.skep.api;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.websocketx.BinaryWebSocketFrame;
import io.netty.handler.codec.http.websocketx.CorruptedWebSocketFrameException;
import io.netty.handler.codec.http.websocketx.WebSocket13FrameEncoder;
import io.netty.util.ReferenceCountUtil;
import io.skep.property.Between;
import io.skep.property.Length;
import io.skep.property.Property;
import java.util.Arrays;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("parser")
final class WebSocketFramesTest {
    private static EmbeddedChannel channel() {
        EmbeddedChannel channel = new EmbeddedChannel();
        channel.pipeline().addLast("inside", new ChannelInboundHandlerAdapter());
        WebSocketFrames.addBefore(channel.pipeline(), "inside");
        return channel;
    }

    /** Encodes a frame as a client does. */
    private static byte[] frame(byte[] content) {
        EmbeddedChannel client = new EmbeddedChannel(new WebSocket13FrameEncoder(true));
        client.writeOutbound(new BinaryWebSocketFrame(Unpooled.wrappedBuffer(content)));
        ByteBuf all = Unpooled.buffer();
        for (ByteBuf part = client.readOutbound(); part != null; part = client.readOutbound()) {
            all.writeBytes(part);
            part.release();
        }
        client.finishAndReleaseAll();
        return read(all);
    }

    private static byte[] read(ByteBuf buffer) {
        byte[] bytes = new byte[buffer.readableBytes()];
        buffer.readBytes(bytes);
        buffer.release();
        return bytes;
    }

    /** Returns the number of decoded payload bytes. An invalid frame closes the connection. */
    private static int send(byte[] bytes) {
        EmbeddedChannel channel = channel();
        int arrived = 0;
        try {
            channel.writeInbound(Unpooled.wrappedBuffer(bytes));
        } catch (CorruptedWebSocketFrameException e) {
            assertThat(e).hasMessageNotContaining("null");
            assertThat(channel.isOpen()).isFalse();
        }
        for (Object part = channel.readInbound(); part != null; part = channel.readInbound()) {
            arrived += ((ByteBuf) part).readableBytes();
            ReferenceCountUtil.release(part);
        }
        channel.finishAndReleaseAll();
        return arrived;
    }

    @Property
    void deliversClientFrames(@Length(max = 300) byte[] content, @Between(max = 300) int cut) {
        EmbeddedChannel channel = channel();
        byte[] frame = frame(content);
        int at = Math.min(cut, frame.length);
        channel.writeInbound(Unpooled.wrappedBuffer(Arrays.copyOf(frame, at)));
        channel.writeInbound(Unpooled.wrappedBuffer(Arrays.copyOfRange(frame, at, frame.length)));
        ByteBuf arrived = channel.readInbound();
        assertThat(read(arrived)).isEqualTo(content);
        channel.finishAndReleaseAll();
    }

    @Property
    void survivesArbitraryBytes(@Length(max = 100) byte[] bytes) {
        assertThat(send(bytes)).isLessThanOrEqualTo(bytes.length);
    }

    @Property
    void corruptedFrameIsDeliveredOrClosesConnection(@Between(max = 20) int at, byte value) {
        byte[] frame = frame(new byte[40]);
        frame[at] = value;
        assertThat(send(frame)).isLessThanOrEqualTo(frame.length);
    }

    @Test
    void rejectsOversizedFrameByItsHeader() {
        byte[] header = Arrays.copyOf(frame(new byte[(1 << 20) + 1]), 14);
        EmbeddedChannel channel = channel();
        try {
            channel.writeInbound(Unpooled.wrappedBuffer(header));
        } catch (CorruptedWebSocketFrameException e) {
            assertThat(e).hasMessageContaining("1048576");
        }
        assertThat(channel.isOpen()).isFalse();
        channel.finishAndReleaseAll();
    }
}
