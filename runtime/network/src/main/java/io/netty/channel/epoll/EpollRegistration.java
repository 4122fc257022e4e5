package io.netty.channel.epoll;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import java.io.IOException;

/**
 * Keeps a channel registered that may be closed by halves and wants no event for the moment.
 *
 * <p>Netty 4.2.17 takes a descriptor out of epoll when its channel wants nothing: reading is paused and the other side
 * has ended its sending. It does not put it in again when reading goes on, so the connection breaks with what was not
 * read yet. A channel that wants to hear of errors, which every channel does anyhow, never wants nothing.
 *
 * <p>Once all is read, epoll tells such a channel of each event only once. Otherwise the event loop would spin from the
 * moment when the other side is wholly gone: epoll goes on to say so, and Netty passes it over.
 *
 * <p>It stands in Netty's package because the calls are open to no other.
 */
public final class EpollRegistration extends ChannelInboundHandlerAdapter {
    private final AbstractEpollChannel polled;

    private EpollRegistration(AbstractEpollChannel polled) {
        this.polled = polled;
    }

    /** Called on the event loop of a channel that is registered; does nothing for one that is not of epoll. */
    public static void keep(Channel channel) throws IOException {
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
