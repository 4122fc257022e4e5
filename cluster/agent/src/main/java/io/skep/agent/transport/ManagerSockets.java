package io.skep.agent.transport;

import io.netty.channel.Channel;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioChannelOption;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import jdk.net.ExtendedSocketOptions;

/**
 * Creates sockets to managers that fail after about five seconds without a response, so that the node moves to another
 * manager. TCP keepalive probes, one per second on an idle connection, detect this much sooner than heartbeats would. A
 * three-second outage does not break the connection.
 */
public final class ManagerSockets {
    private static final int PROBE_SECONDS = 1;
    private static final int PROBES = 4;

    /** Also applies while data is unacknowledged, when the kernel sends no keepalive probes. */
    private static final int UNANSWERED_MILLIS = 4_500;

    /** One thread for all connections of this process: an agent has one or two. */
    static final EventLoopGroup LOOP = new MultiThreadIoEventLoopGroup(
            1,
            new DefaultThreadFactory("agent-network", true),
            Epoll.isAvailable() ? EpollIoHandler.newFactory() : NioIoHandler.newFactory());

    private ManagerSockets() {}

    static Channel open() {
        if (Epoll.isAvailable()) {
            EpollSocketChannel channel = new EpollSocketChannel();
            channel.config().setKeepAlive(true);
            channel.config().setOption(EpollChannelOption.TCP_KEEPIDLE, PROBE_SECONDS);
            channel.config().setOption(EpollChannelOption.TCP_KEEPINTVL, PROBE_SECONDS);
            channel.config().setOption(EpollChannelOption.TCP_USER_TIMEOUT, UNANSWERED_MILLIS);
            return channel;
        }
        NioSocketChannel channel = new NioSocketChannel();
        channel.config().setKeepAlive(true);
        channel.config().setOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE), PROBE_SECONDS);
        channel.config().setOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPINTERVAL), PROBE_SECONDS);
        channel.config().setOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPCOUNT), PROBES);
        return channel;
    }
}
