package io.skep.gossip;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedSelectorException;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a {@link GossipCore} on real sockets: UDP and TCP on one port, with encryption, all on the {@code gossip}
 * thread.
 *
 * <p>Bounds: {@link #INBOUND_MAX} concurrent inbound connections, {@link #INBOUND_BYTES_MAX} buffered inbound bytes,
 * and {@link #STREAM_MILLIS} per connection.
 */
public final class GossipNode implements Gossip {
    /** The gossip port, which is not configurable in Docker Engine. */
    public static final int PORT = 7946;

    private static final int INBOUND_MAX = 64;
    private static final int INBOUND_BYTES_MAX = 2 * MemberlistCodec.STREAM_BYTES_MAX;
    private static final int STREAM_MILLIS = 10_000;
    private static final int RECEIVE_BYTES = 1 << 20;
    private static final int ACCEPT_AGAIN_MILLIS = 1000;
    private static final int DATAGRAMS_AT_ONCE = 64;
    private static final int LEAVE_TIMEOUT_MILLIS = 1000;
    private static final int WARN_INTERVAL_MILLIS = 60_000;

    private static final Logger LOG = LoggerFactory.getLogger(GossipNode.class);

    private final int port;
    private final Selector selector;
    private final DatagramChannel datagrams;
    private final ServerSocketChannel server;
    private final SelectionKey connections;
    private final ByteBuffer datagram = ByteBuffer.allocateDirect(MemberlistCodec.DATAGRAM_BYTES_MAX);
    private final Queue<Runnable> pendingActions = new ConcurrentLinkedQueue<>();
    private final Set<StreamExchange> inbound = new LinkedHashSet<>();
    private final Set<StreamExchange> outbound = new LinkedHashSet<>();
    private final SecureRandom random = new SecureRandom();
    private final GossipCore core;
    private final Thread thread;

    /** Once set, the listener receives no more events. */
    private volatile boolean ending;

    private @Nullable GossipKeyring keyring;
    private long endMillis = Long.MAX_VALUE;
    private long acceptAgainMillis;
    private long complainedMillis = -WARN_INTERVAL_MILLIS;

    /**
     * Binds the port and starts the gossip thread.
     *
     * @param name the unique node name; see {@link #newName}. A node that restarts under the same name within seconds
     *     is not declared dead
     * @param bind the listen address
     * @param advertised the advertised address; all nodes must use the same port
     */
    public GossipNode(String name, InetSocketAddress bind, InetAddress advertised, Listener listener)
            throws IOException {
        this.port = bind.getPort();
        this.selector = Selector.open();
        this.datagrams = DatagramChannel.open();
        this.server = ServerSocketChannel.open();
        try {
            datagrams.setOption(StandardSocketOptions.SO_RCVBUF, RECEIVE_BYTES);
            datagrams.bind(bind).configureBlocking(false).register(selector, SelectionKey.OP_READ);
            server.setOption(StandardSocketOptions.SO_REUSEADDR, true);
            connections = server.bind(bind).configureBlocking(false).register(selector, SelectionKey.OP_ACCEPT);
        } catch (IOException e) {
            closeSockets();
            throw new IOException(
                    "failed to listen for gossip on " + bind.getAddress().getHostAddress() + ":" + port
                            + " (tcp and udp): " + e.getMessage(),
                    e);
        }
        this.core = new GossipCore(
                name,
                new InetSocketAddress(advertised, port),
                META,
                new IsolatedListener(listener),
                new SocketTransport(),
                random,
                now());
        this.thread = Thread.ofPlatform().name("gossip").daemon().unstarted(this::run);
        thread.start();
    }

    /** Returns a name that no other node has. */
    public static String newName() {
        byte[] bytes = new byte[6];
        new SecureRandom().nextBytes(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    @Override
    public void setKeys(List<Key> keys) {
        GossipKeyring next = new GossipKeyring(keys, random);
        submit(() -> {
            boolean first = keyring == null;
            keyring = next;
            if (first) {
                core.start(now());
            }
        });
    }

    @Override
    public void setSeeds(List<InetAddress> managers) {
        List<InetSocketAddress> addresses = withPort(managers);
        submit(() -> core.setSeeds(addresses));
    }

    @Override
    public void setDockerEngines(Supplier<List<InetAddress>> nodes) {
        submit(() -> core.setDockerEngines(() -> withPort(nodes.get())));
    }

    private List<InetSocketAddress> withPort(List<InetAddress> hosts) {
        return hosts.stream()
                .distinct()
                .map(address -> new InetSocketAddress(address, port))
                .toList();
    }

    @Override
    public void join(String networkId) {
        submit(() -> core.join(networkId));
    }

    @Override
    public void leave(String networkId) {
        submit(() -> core.leave(networkId));
    }

    @Override
    public void put(String networkId, String table, String key, ByteString value) {
        if (value.size() > NetworkDb.VALUE_BYTES_MAX) {
            throw new IllegalArgumentException("gossip entry of " + value.size() + " bytes exceeds the limit of "
                    + NetworkDb.VALUE_BYTES_MAX + " bytes");
        }
        submit(() -> core.put(networkId, table, key, value));
    }

    @Override
    public void acknowledge(Entry entry, Change change) {
        submit(() -> core.acknowledge(entry, change));
    }

    @Override
    public void remove(String networkId, String table, String key) {
        submit(() -> core.remove(networkId, table, key));
    }

    @Override
    public void leaveCluster() {
        ending = true;
        submit(() -> {
            core.leaveCluster();
            endMillis = now() + LEAVE_TIMEOUT_MILLIS;
        });
        await();
    }

    @Override
    public void close() {
        ending = true;
        submit(() -> endMillis = now());
        await();
    }

    private void submit(Runnable wish) {
        pendingActions.add(wish);
        selector.wakeup();
    }

    private void await() {
        if (Thread.currentThread().equals(thread)) {
            // Called from the listener: the gossip thread exits after it returns.
            return;
        }
        try {
            // The wait is bounded, because the listener may be blocked on a lock that the caller holds.
            if (!thread.join(Duration.ofMillis(2 * LEAVE_TIMEOUT_MILLIS))) {
                closeSockets();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static long now() {
        return System.nanoTime() / 1_000_000;
    }

    private void run() {
        try {
            while (now() < endMillis && (endMillis == Long.MAX_VALUE || !core.isIdle())) {
                if (now() >= acceptAgainMillis) {
                    connections.interestOps(SelectionKey.OP_ACCEPT);
                }
                guard("run timers", () -> core.advance(now()));
                long until = Math.min(endMillis, core.nextDeadline());
                for (StreamExchange exchange : outbound) {
                    until = Math.min(until, exchange.deadlineMillis);
                }
                for (StreamExchange exchange : inbound) {
                    until = Math.min(until, exchange.deadlineMillis);
                }
                long wait = until - now();
                if (wait <= 0) {
                    selector.selectNow();
                } else {
                    selector.select(until == Long.MAX_VALUE ? 0 : wait);
                }
                guard("run timers", () -> core.advance(now()));
                for (Runnable wish = pendingActions.poll(); wish != null; wish = pendingActions.poll()) {
                    guard("apply a local change", wish);
                }
                for (SelectionKey key : selector.selectedKeys()) {
                    serve(key);
                }
                selector.selectedKeys().clear();
                expire(outbound);
                expire(inbound);
            }
        } catch (ClosedSelectorException e) {
            LOG.debug("gossip: closed while the listener was busy");
        } catch (IOException e) {
            LOG.error("gossip: stopped after a fatal error; overlay networks are not updated until skepd restarts", e);
        } finally {
            closeSockets();
        }
    }

    /** Logs an action's exceptions, so that neither bad input nor a bug in its handling stops the gossip thread. */
    private static void guard(String what, Runnable action) {
        try {
            action.run();
        } catch (RuntimeException e) {
            LOG.error("gossip: failed to {}", what, e);
        }
    }

    private void serve(SelectionKey key) {
        if (!key.isValid()) {
            return;
        }
        try {
            if (key.attachment() instanceof StreamExchange exchange) {
                proceed(exchange);
            } else if (key.isAcceptable()) {
                accept();
            } else {
                receive();
            }
        } catch (IOException e) {
            logDropped("the network", e);
        }
    }

    private void receive() throws IOException {
        for (int i = 0; i < DATAGRAMS_AT_ONCE; i++) {
            datagram.clear();
            if (!(datagrams.receive(datagram) instanceof InetSocketAddress from)) {
                return;
            }
            datagram.flip();
            GossipKeyring keys = keyring;
            if (keys == null) {
                continue;
            }
            try {
                core.handleDatagram(from, keys.decryptDatagram(datagram));
            } catch (MalformedMessageException e) {
                logDropped(from, e);
            } catch (RuntimeException e) {
                LOG.error("gossip: failed to handle a message from {}", from, e);
            }
        }
    }

    private void logDropped(@Nullable Object from, Exception reason) {
        long now = now();
        if (now - complainedMillis >= WARN_INTERVAL_MILLIS) {
            complainedMillis = now;
            LOG.warn("gossip: dropped a message from {}: {}", from, reason.getMessage());
        } else {
            LOG.debug("gossip: dropped a message from {}: {}", from, reason.getMessage());
        }
    }

    private void accept() throws IOException {
        // Back off in case accept fails, as when file descriptors run out. Otherwise the loop would spin on the error.
        connections.interestOps(0);
        acceptAgainMillis = now() + ACCEPT_AGAIN_MILLIS;
        for (SocketChannel channel = server.accept(); channel != null; channel = server.accept()) {
            if (inbound.size() == INBOUND_MAX || keyring == null) {
                channel.close();
                continue;
            }
            channel.configureBlocking(false);
            inbound.add(new StreamExchange(selector, channel, null, this::respond, now() + STREAM_MILLIS));
        }
        acceptAgainMillis = 0;
        connections.interestOps(SelectionKey.OP_ACCEPT);
    }

    private byte @Nullable [] respond(ByteBuffer encrypted) {
        GossipKeyring keys = keyring;
        if (keys == null) {
            return null;
        }
        byte[] answer = core.handleStream(keys.decryptStream(encrypted));
        return answer == null ? null : keys.encryptStream(answer);
    }

    private void proceed(StreamExchange exchange) {
        boolean over = true;
        try {
            over = exchange.processIo();
            if (inbound.stream().mapToLong(StreamExchange::bufferedBytes).sum() > INBOUND_BYTES_MAX) {
                over = true;
            }
        } catch (IOException e) {
            LOG.debug("gossip: TCP connection failed: {}", e.getMessage());
        } catch (MalformedMessageException e) {
            logDropped("a TCP connection", e);
        } catch (RuntimeException e) {
            LOG.error("gossip: failed to handle a TCP message", e);
        }
        if (over) {
            end(exchange);
        }
    }

    private void expire(Set<StreamExchange> exchanges) {
        long now = now();
        for (StreamExchange exchange : new ArrayList<>(exchanges)) {
            if (exchange.deadlineMillis <= now) {
                end(exchange);
            }
        }
    }

    private void end(StreamExchange exchange) {
        exchange.close();
        inbound.remove(exchange);
        outbound.remove(exchange);
    }

    private void closeSockets() {
        try (selector;
                datagrams;
                server) {
            inbound.forEach(StreamExchange::close);
            outbound.forEach(StreamExchange::close);
        } catch (IOException e) {
            LOG.debug("gossip: failed to close sockets", e);
        }
    }

    private final class SocketTransport implements GossipTransport {
        @Override
        public void sendDatagram(InetSocketAddress to, byte[] message) {
            GossipKeyring keys = keyring;
            if (keys == null) {
                return;
            }
            try {
                datagrams.send(ByteBuffer.wrap(keys.encryptDatagram(message)), to);
            } catch (IOException e) {
                LOG.debug("gossip: failed to send a datagram to {}: {}", to, e.getMessage());
            }
        }

        @Override
        public void sendStream(
                InetSocketAddress to, byte[] request, long timeoutMillis, @Nullable Consumer<ByteBuffer> answer) {
            GossipKeyring keys = keyring;
            if (keys == null) {
                return;
            }
            try {
                SocketChannel channel = SocketChannel.open();
                channel.configureBlocking(false);
                try {
                    channel.connect(to);
                    StreamExchange.Receiver receiver = answer == null
                            ? null
                            : message -> {
                                answer.accept(keys.decryptStream(message));
                                return null;
                            };
                    outbound.add(new StreamExchange(
                            selector, channel, keys.encryptStream(request), receiver, now() + timeoutMillis));
                } catch (IOException e) {
                    channel.close();
                    throw e;
                }
            } catch (IOException e) {
                LOG.debug("gossip: failed to connect to {}: {}", to, e.getMessage());
            }
        }
    }

    /** Keeps a listener's exceptions from reaching the gossip thread. */
    private final class IsolatedListener implements Listener {
        private final Listener listener;

        private IsolatedListener(Listener listener) {
            this.listener = listener;
        }

        private void tell(String what, Runnable call) {
            if (!ending) {
                guard(what, call);
            }
        }

        @Override
        public void put(Entry entry) {
            tell("handle a new entry", () -> listener.put(entry));
        }

        @Override
        public void removed(Entry entry) {
            tell("handle a removed entry", () -> listener.removed(entry));
        }

        @Override
        public void orphaned(Entry entry) {
            tell("handle an orphaned entry", () -> listener.orphaned(entry));
        }

        @Override
        public void acknowledged(String networkId, String key, Change change, String member) {
            tell("handle an acknowledgement", () -> listener.acknowledged(networkId, key, change, member));
        }

        @Override
        public void membersChanged(Map<String, Member> byName) {
            tell("handle a membership change", () -> listener.membersChanged(byName));
        }
    }
}
