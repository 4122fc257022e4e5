package io.netty.channel.epoll;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import java.io.IOException;

/**
 * Keeps a half-closed channel registered with epoll while it is not interested in any event.
 *
 * <p>Netty 4.2.17 removes a descriptor from epoll when its channel has no interest left: reading is paused and the peer
 * has shut down its output. It does not add the descriptor again when reading resumes, so the connection breaks and
 * unread data is lost. Interest in errors, which epoll always reports anyway, keeps the interest set from becoming
 * empty.
 *
 * <p>After the end of input the channel becomes edge-triggered. Otherwise the event loop would spin once the peer has
 * fully closed, because epoll keeps reporting the hang-up and Netty ignores it.
 *
 * <p>This class is in Netty's package because no public API sets a channel's epoll flags. Those internals may change in
 * any release, so {@code EpollRegistrationTest} fails on a Netty upgrade until the workaround has been checked again.
 */
public final class EpollRegistration extends ChannelInboundHandlerAdapter {
    private final AbstractEpollChannel polled;

    private EpollRegistration(AbstractEpollChannel polled) {
        this.polled = polled;
    }

    /** Applies the workaround. Call it on the event loop of a registered channel. Non-epoll channels are ignored. */
    public static void keepRegistered(Channel channel) throws IOException {
        if (channel instanceof AbstractEpollChannel polled) {
            polled.setFlag(Native.EPOLLERR);
            polled.pipeline().addFirst(new EpollRegistration(polled));
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) throws IOException {
        if (event == ChannelInputShutdownEvent.INSTANCE) {
            polled.setFlag(Native.EPOLLET);
        }
        context.fireUserEventTriggered(event);
    }
}
