package io.skep.http;

import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.channel.ChannelHandler;
import io.netty.channel.embedded.EmbeddedChannel;

/**
 * Creates the channels that run Netty's codecs over blocking streams. A stream can be abandoned in the middle of a
 * message, so their buffers are plain arrays: the garbage collector frees them, released or not.
 */
public final class HeapChannels {
    private static final ByteBufAllocator HEAP =
            new UnpooledByteBufAllocator(/* preferDirect= */ false, /* disableLeakDetector= */ true);

    private HeapChannels() {}

    public static EmbeddedChannel of(ChannelHandler... codecs) {
        EmbeddedChannel channel = new EmbeddedChannel(codecs);
        channel.config().setAllocator(HEAP);
        return channel;
    }
}
