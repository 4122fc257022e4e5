package io.skep.api;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(20)
final class ResponseWriterTest {
    private final BlockingQueue<ChannelPromise> untaken = new LinkedBlockingQueue<>();
    private final EmbeddedChannel channel = new EmbeddedChannel(new ChannelOutboundHandlerAdapter() {
        @Override
        public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
            untaken.add(promise);
        }
    });

    @Test
    void writerRunsOneChunkAheadOfSlowClient() throws Exception {
        Objects.requireNonNull(channel.unsafe().outboundBuffer()).setUserDefinedWritability(1, false);
        ResponseWriter outgoing = new ResponseWriter(channel);
        outgoing.write("first");
        Thread second = Thread.ofPlatform().start(() -> {
            try {
                outgoing.write("second");
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        });
        ChannelPromise first = untaken.take();
        ChannelPromise last = untaken.take();
        while (second.getState() != Thread.State.WAITING) {
            assertThat(second.isAlive()).isTrue();
            Thread.onSpinWait();
        }
        first.setSuccess();
        second.join();
        assertThat(last.isDone()).isFalse();
    }
}
