package io.skep.network.kernel;

import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.LinuxPipes;
import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports changes to the kernel's network state, from netlink notifications. Its thread sleeps until one arrives.
 * Callbacks run on that thread and must not block; they also run when notifications were lost.
 */
public final class NetlinkMonitor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(NetlinkMonitor.class);
    private static final int RECEIVE_BYTES = 1 << 14;

    /** Skep's own large nftables batches must fit: an overflow counts as a change by another program. */
    private static final int QUEUE_BYTES = 1 << 22;

    private static final int STOP = -1;

    // Multicast groups of linux/rtnetlink.h, linux/xfrm.h and linux/netfilter/nfnetlink.h.
    static final int LINKS = group(1);
    private static final int NEIGHBOURS = group(3);
    static final int ADDRESSES = group(5) | group(9);
    static final int ROUTES = group(7) | group(11);
    private static final int RULES = group(8);
    private static final int SYSCTLS = group(24) | group(25);
    private static final int IPSEC = group(3) | group(4);
    private static final int NFTABLES = group(7);

    private static final int NUD_FAILED = 0x20;
    private static final int NEW_ELEMENT = 10 << 8 | 12;
    private static final int DELETE_ELEMENT = 10 << 8 | 14;

    private record Subscription(int socket, Predicate<Netlink.Response> matters, Runnable changed) {}

    private final List<Subscription> subscriptions = new ArrayList<>();
    private final List<Integer> descriptors = new ArrayList<>();
    private final Thread thread =
            Thread.ofPlatform().name("netlink-monitor").daemon().unstarted(this::run);
    private int epoll;
    private int stop;

    private NetlinkMonitor() {}

    private static int group(int number) {
        return 1 << (number - 1);
    }

    /** Reports each address that is added to or removed from a link of the namespace, except floating ones. */
    public static NetlinkMonitor ofAddresses(NetworkNamespace namespace, Runnable changed) throws IOException {
        NetlinkMonitor monitor = new NetlinkMonitor();
        return monitor.start(
                namespace,
                () -> monitor.subscribe(Netlink.ROUTE, ADDRESSES, each -> !Netlink.isFloating(each.body()), changed));
    }

    /**
     * Reports what may have damaged Skep's state.
     *
     * @param changed for links, addresses, routes, rules, neighbours and sysctls, also in the namespaces that the host
     *     {@linkplain Netlink#monitorNamespace knows}, and for IPsec
     * @param rulesetChanged for nftables, unless this process made the change
     */
    public static NetlinkMonitor ofHost(NetworkNamespace host, Runnable changed, Runnable rulesetChanged)
            throws IOException {
        NetlinkMonitor monitor = new NetlinkMonitor();
        return monitor.start(host, () -> {
            int groups = LINKS | NEIGHBOURS | ADDRESSES | ROUTES | RULES | SYSCTLS;
            int socket = monitor.subscribe(Netlink.ROUTE, groups, NetlinkMonitor::mayDamageLinks, changed);
            LinuxSockets.listenToAllNamespaces(socket);
            monitor.subscribeIfSupported(Netlink.NETFILTER, NFTABLES, NetlinkMonitor::mayDamageRules, rulesetChanged);
            monitor.subscribeIfSupported(Netlink.XFRM, IPSEC, each -> Xfrm.isRemoval(each.type()), changed);
            return socket;
        });
    }

    private static boolean mayDamageLinks(Netlink.Response message) {
        return switch (message.type()) {
            case Netlink.NEW_ADDRESS, Netlink.NEW_ROUTE, VxlanLinks.NEW_NEIGHBOUR -> false;
            // Skep's entries are permanent; the kernel marks one as failed before it deletes it.
            case VxlanLinks.DELETE_NEIGHBOUR ->
                (message.body().getShort(message.body().position() + 8) & (VxlanLinks.PERMANENT | NUD_FAILED)) != 0;
            default -> true;
        };
    }

    private static boolean mayDamageRules(Netlink.Response message) {
        if (message.type() == Netlink.NEW_GENERATION || NamespaceCommands.isOwnChild(message.sender())) {
            return false;
        }
        if (message.type() != NEW_ELEMENT && message.type() != DELETE_ELEMENT) {
            return true;
        }
        // Programs such as fail2ban change their own sets all the time. The first attribute names the table.
        ByteBuffer body = message.body();
        return Netlink.attributes(body.position(body.position() + 4)).stream()
                .limit(1)
                .anyMatch(table -> table.text().startsWith("skep_"));
    }

    private NetlinkMonitor start(NetworkNamespace namespace, NetworkNamespace.Work<Integer> subscribe)
            throws IOException {
        try {
            epoll = opened(LinuxPipes.epollCreate());
            stop = opened(LinuxPipes.eventDescriptor());
            LinuxPipes.epollAdd(epoll, stop, LinuxPipes.EPOLLIN, STOP);
            var _ = namespace.run(subscribe);
        } catch (IOException e) {
            closeDescriptors();
            throw new IOException("failed to subscribe to netlink notifications: " + e.getMessage(), e);
        }
        thread.start();
        return this;
    }

    private int opened(int descriptor) {
        descriptors.add(descriptor);
        return descriptor;
    }

    private int subscribe(int protocol, int groups, Predicate<Netlink.Response> matters, Runnable changed)
            throws LinuxException {
        int socket = opened(LinuxSockets.socket(LinuxSockets.AF_NETLINK, LinuxSockets.SOCK_RAW, protocol));
        LinuxSockets.subscribe(socket, groups, QUEUE_BYTES);
        LinuxPipes.epollAdd(epoll, socket, LinuxPipes.EPOLLIN, subscriptions.size());
        subscriptions.add(new Subscription(socket, matters, changed));
        return socket;
    }

    private void subscribeIfSupported(int protocol, int groups, Predicate<Netlink.Response> matters, Runnable changed)
            throws LinuxException {
        try {
            var _ = subscribe(protocol, groups, matters, changed);
        } catch (LinuxException e) {
            // Without this part of the kernel, Skep has no state in it.
            if (e.errno() != LinuxException.EPROTONOSUPPORT) {
                throw e;
            }
        }
    }

    private void run() {
        try {
            while (true) {
                for (long ready : LinuxPipes.epollWait(epoll, subscriptions.size() + 1)) {
                    if (ready == STOP) {
                        return;
                    }
                    deliver(subscriptions.get((int) ready));
                }
            }
        } catch (LinuxException e) {
            LOG.error("netlink: stopped monitoring the host network: {}", e.getMessage());
        }
    }

    private static void deliver(Subscription subscription) throws LinuxException {
        try {
            if (receive(subscription)) {
                subscription.changed().run();
            }
        } catch (RuntimeException e) {
            LOG.error("netlink: failed to handle a notification", e);
        }
    }

    private static boolean receive(Subscription subscription) throws LinuxException {
        try {
            Optional<byte[]> received = LinuxSockets.receiveNow(subscription.socket(), RECEIVE_BYTES);
            return received.isPresent()
                    && Netlink.responses(ByteBuffer.wrap(received.get()).order(ByteOrder.nativeOrder())).stream()
                            .anyMatch(subscription.matters());
        } catch (LinuxException e) {
            if (e.errno() == LinuxException.ENOBUFS) {
                return true;
            }
            throw e;
        }
    }

    /** Stops the thread and waits for it, so a callback must not call this. */
    @Override
    public synchronized void close() {
        if (descriptors.isEmpty()) {
            return;
        }
        try (Arena arena = Arena.ofConfined()) {
            var _ = LinuxPipes.write(stop, arena.allocateFrom(ValueLayout.JAVA_LONG, 1L));
            thread.join();
            closeDescriptors();
        } catch (LinuxException e) {
            LOG.debug("netlink: failed to stop the monitor: {}", e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void closeDescriptors() throws LinuxException {
        while (!descriptors.isEmpty()) {
            LinuxFiles.close(descriptors.removeLast());
        }
    }
}
