package io.skep.gossip;

import com.google.protobuf.ByteString;
import io.skep.gossip.Message.Ack;
import io.skep.gossip.Message.Alive;
import io.skep.gossip.Message.Dead;
import io.skep.gossip.Message.IndirectPing;
import io.skep.gossip.Message.Nack;
import io.skep.gossip.Message.NodeState;
import io.skep.gossip.Message.Ping;
import io.skep.gossip.Message.PushPull;
import io.skep.gossip.Message.State;
import io.skep.gossip.Message.Suspect;
import io.skep.gossip.Message.User;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Tracks cluster membership with SWIM, as memberlist does. Each second it pings one node, directly and then indirectly.
 * A node that does not respond becomes suspect, and is declared dead unless it refutes that in time. Changes are
 * gossiped to a few random nodes, and every 30 seconds two nodes exchange their full state (push/pull).
 */
final class Membership {
    /** Protocols that engines understand: least, most and current; the same of the layer above. */
    static final ByteString VERSIONS = ByteString.copyFrom(new byte[] {1, 5, 2, 0, 0, 0});

    /** A datagram without its encryption. */
    static final int DATAGRAM_BYTES = 1400 - Keyring.OVERHEAD_BYTES;

    static final int GOSSIP_MILLIS = 200;
    static final int GOSSIP_NODES = 3;

    private static final int PROBE_MILLIS = 1000;
    private static final int PROBE_TIMEOUT_MILLIS = 500;
    private static final int INDIRECT_NODES = 3;
    private static final int HEALTH_WORST = 3;
    private static final int EXCHANGE_MILLIS = 30_000;
    private static final int STREAM_TIMEOUT_MILLIS = 10_000;
    private static final int REMEMBER_DEAD_MILLIS = 30_000;
    private static final int CONFIRMATIONS = 2;
    private static final int NODES_MAX = 10_000;
    private static final int FAILED_MAX = 16;
    private static final long RETRY_FAILED_MILLIS = 24 * 60 * 60 * 1000L;

    /** Fresh news waits this long for more of it, so that it goes in one datagram. */
    static final int FRESH_MILLIS = 10;

    /** The least time between two datagrams to the same. */
    static final int PAUSE_MILLIS = 50;

    /** The layer above memberlist, which piggybacks its own data on gossip and receives membership events. */
    interface Above {
        /** Returns all that it knows, for another node. */
        ByteString state(boolean join);

        void merge(ByteString state);

        void message(ByteString body);

        /** A node is there, for the first time or again. */
        void joined(Node node);

        void left(Node node);

        /** Returns news for all nodes that fits into a datagram. */
        List<ByteString> news(int bytesMax, int overheadBytes, int sendingsMax);

        boolean hasNews();

        /** Returns what goes to a node along with a ping; may be empty. */
        ByteString withPing(Node node);
    }

    /** A ping that is waiting for its ack. */
    private static final class Probe {
        private final Runnable answered;
        private int refusals;

        private Probe(Runnable answered) {
            this.answered = answered;
        }
    }

    private final Timers timers;
    private final Transport transport;
    private final RandomGenerator random;
    private final Above above;
    private final Node self;
    private final Map<String, Node> nodes = new TreeMap<>();
    private final List<Node> toProbe = new ArrayList<>();
    private final Map<Long, Probe> probes = new HashMap<>();
    private final Broadcasts broadcasts = new Broadcasts();

    /** Addresses of the nodes that were declared dead last, and when; the next to be retried comes first. */
    private final SequencedMap<InetSocketAddress, Long> failed = new LinkedHashMap<>();

    private final Timers.Pulse gossip;
    private long sequence;
    private int health;
    private long gossipedMillis;
    private boolean leaving;

    Membership(
            Timers timers,
            Transport transport,
            RandomGenerator random,
            String name,
            InetSocketAddress address,
            ByteString meta,
            Above above) {
        this.timers = timers;
        this.transport = transport;
        this.random = random;
        this.above = above;
        this.self = new Node(name, address);
        self.meta = meta;
        self.versions = VERSIONS;
        self.incarnation = 1;
        self.state = State.ALIVE;
        nodes.put(name, self);
        this.gossip = timers.new Pulse(this::gossip);
    }

    void start() {
        timers.after(random.nextInt(PROBE_MILLIS), this::probe);
        timers.after(random.nextInt(EXCHANGE_MILLIS), this::exchange);
    }

    Collection<Node> nodes() {
        return Collections.unmodifiableCollection(nodes.values());
    }

    Node self() {
        return self;
    }

    /** How many sendings a message gets so that all of some nodes hear of it. */
    static int sendings(int nodeCount) {
        return 4 * (int) Math.ceil(Math.log10(nodeCount + 1.0));
    }

    /** Returns up to so many other nodes at random. */
    List<Node> some(int count, Predicate<Node> wanted) {
        List<Node> found = new ArrayList<>();
        for (Node node : nodes.values()) {
            if (node != self && wanted.test(node)) {
                found.add(node);
            }
        }
        return pick(found, count, random);
    }

    /** Returns some of a list at random, which it brings into disorder. */
    static <T> List<T> pick(List<T> nodes, int count, RandomGenerator random) {
        int picked = Math.min(count, nodes.size());
        for (int i = 0; i < picked; i++) {
            Collections.swap(nodes, i, i + random.nextInt(nodes.size() - i));
        }
        return nodes.subList(0, picked);
    }

    /** There is news to tell. */
    void hurry() {
        gossip.within(Math.max(FRESH_MILLIS, gossipedMillis + PAUSE_MILLIS - timers.now()));
    }

    boolean quiet() {
        return (broadcasts.size() == 0 && !above.hasNews()) || isAlone();
    }

    /** Tells a node all, and hears all from it. */
    void exchange(InetSocketAddress address, boolean join, Runnable succeeded) {
        transport.stream(address, MessageCodec.stream(state(join)), STREAM_TIMEOUT_MILLIS, answer -> {
            if (MessageCodec.readStream(answer) instanceof PushPull theirs) {
                merge(theirs);
                succeeded.run();
            }
        });
    }

    /** Says that this node goes. */
    void leave() {
        leaving = true;
        dead(new Dead(self.incarnation, self.name, self.name));
        gossip.within(0);
    }

    void datagram(InetSocketAddress from, Message message) {
        switch (message) {
            case Ping ping -> {
                if (isFor(ping)) {
                    InetSocketAddress source = ping.source() == null ? from : ping.source();
                    send(source, new Ack(ping.sequence()));
                    if (isAlone() && !leaving) {
                        // Others did not miss this node while it started anew, and so they tell it nothing.
                        exchange(source, true, () -> {});
                    }
                }
            }
            case IndirectPing ping -> pingFor(ping, ping.source() == null ? from : ping.source());
            case Ack ack -> {
                Probe probe = probes.remove(ack.sequence());
                if (probe != null) {
                    probe.answered.run();
                }
            }
            case Nack nack -> {
                Probe probe = probes.get(nack.sequence());
                if (probe != null) {
                    probe.refusals++;
                }
            }
            case Suspect suspect -> suspect(suspect);
            case Alive alive -> alive(alive);
            case Dead dead -> dead(dead);
            case User user -> above.message(user.body());
            case PushPull ignored -> {}
            case Message.Failure ignored -> {}
        }
    }

    /** Takes a message that came by a stream, and returns the answer if it has one. */
    @Nullable
    Message stream(Message message) {
        return switch (message) {
            case PushPull theirs -> {
                PushPull own = state(theirs.join());
                merge(theirs);
                yield own;
            }
            case Ping ping -> isFor(ping) ? new Ack(ping.sequence()) : null;
            case User user -> {
                above.message(user.body());
                yield null;
            }
            default -> null;
        };
    }

    private boolean isAlone() {
        return nodes.values().stream().noneMatch(node -> node != self && node.present());
    }

    /** Another node may have had this address. */
    private boolean isFor(Ping ping) {
        return ping.node().isEmpty() || ping.node().equals(self.name);
    }

    private static ByteString bytes(Message message) {
        return ByteString.copyFrom(MessageCodec.datagram(message));
    }

    private void send(InetSocketAddress to, Message message) {
        transport.datagram(to, MessageCodec.datagram(message));
    }

    private PushPull state(boolean join) {
        return new PushPull(join, nodes.values().stream().map(Node::describe).toList(), above.state(join));
    }

    private void merge(PushPull theirs) {
        for (NodeState node : theirs.nodes()) {
            switch (node.state()) {
                case ALIVE ->
                    alive(new Alive(node.incarnation(), node.name(), node.address(), node.meta(), node.versions()));
                case LEFT -> dead(new Dead(node.incarnation(), node.name(), node.name()));
                // It may object.
                case SUSPECT, DEAD -> suspect(new Suspect(node.incarnation(), node.name(), self.name));
            }
        }
        above.merge(theirs.user());
    }

    /** The exchange that comes about regularly. */
    private void exchange() {
        for (Node node : some(1, other -> other.state == State.ALIVE)) {
            exchange(node.address, false, () -> {});
        }
        retryFailed();
        int others = nodes.size();
        int scale = others <= 32 ? 1 : (int) Math.ceil(Math.log(others) / Math.log(2) - 5) + 1;
        timers.after((long) scale * EXCHANGE_MILLIS, this::exchange);
    }

    /** Tries one node that was declared dead: it may be behind a partition that has healed, with no seed to ask. */
    private void retryFailed() {
        failed.entrySet()
                .removeIf(each -> isPresent(each.getKey()) || timers.now() - each.getValue() > RETRY_FAILED_MILLIS);
        Map.Entry<InetSocketAddress, Long> next = failed.pollFirstEntry();
        if (next != null && !leaving) {
            failed.put(next.getKey(), next.getValue());
            exchange(next.getKey(), true, () -> {});
        }
    }

    /** Returns whether a node with that address takes part. */
    boolean isPresent(InetSocketAddress address) {
        return nodes.values().stream().anyMatch(node -> node.present() && node.address.equals(address));
    }

    private void gossip() {
        if (quiet()) {
            return;
        }
        long now = timers.now();
        gossipedMillis = now;
        int sendings = sendings(nodes.size());
        for (Node node : some(
                GOSSIP_NODES,
                other -> other.present()
                        || (other.state == State.DEAD && now - other.changedMillis < REMEMBER_DEAD_MILLIS))) {
            int left = DATAGRAM_BYTES - 2;
            List<ByteString> messages = new ArrayList<>(broadcasts.take(left, 2, sendings));
            for (ByteString message : messages) {
                left -= 2 + message.size();
            }
            messages.addAll(above.news(left, 3, sendings).stream()
                    .map(body -> bytes(new User(body)))
                    .toList());
            if (messages.isEmpty()) {
                break;
            }
            transport.datagram(node.address, MessageCodec.compound(messages));
        }
        gossip.within(GOSSIP_MILLIS);
    }

    private void tell(String about, Message message) {
        broadcasts.add(about, bytes(message), 0);
        hurry();
    }

    private void probe() {
        Node node = next();
        long interval = (long) PROBE_MILLIS * (health + 1);
        timers.after(node == null ? PROBE_MILLIS : interval, this::probe);
        if (node == null) {
            return;
        }
        long number = ++sequence;
        boolean[] answered = {false};
        Probe probe = new Probe(() -> {
            answered[0] = true;
            feel(-1);
        });
        probes.put(number, probe);
        Ping ping = new Ping(number, node.name, self.address, self.name);
        List<ByteString> messages = new ArrayList<>(List.of(bytes(ping)));
        if (node.state == State.SUSPECT) {
            // So that it can object.
            messages.add(bytes(new Suspect(node.incarnation, node.name, self.name)));
        }
        ByteString more = above.withPing(node);
        if (!more.isEmpty()) {
            messages.add(bytes(new User(more)));
        }
        transport.datagram(node.address, MessageCodec.compound(messages));
        int[] asked = {0};
        timers.after((long) PROBE_TIMEOUT_MILLIS * (health + 1), () -> {
            if (!answered[0] && node.present()) {
                asked[0] = probeThroughOthers(node, ping, interval);
            }
        });
        timers.after(interval - 1, () -> {
            if (probes.remove(number) != null && node.present()) {
                feel(asked[0] > 0 ? asked[0] - Math.min(asked[0], probe.refusals) : 1);
                suspect(new Suspect(node.incarnation, node.name, self.name));
            }
        });
    }

    private int probeThroughOthers(Node node, Ping ping, long timeoutMillis) {
        List<Node> helpers = some(INDIRECT_NODES, other -> other != node && other.state == State.ALIVE);
        for (Node helper : helpers) {
            send(
                    helper.address,
                    new IndirectPing(ping.sequence(), node.address, node.name, true, self.address, self.name));
        }
        transport.stream(node.address, MessageCodec.stream(ping), timeoutMillis, answer -> {
            if (MessageCodec.readStream(answer) instanceof Ack ack) {
                datagram(node.address, ack);
            }
        });
        return helpers.size();
    }

    /** Each is probed once before one is probed again. */
    private @Nullable Node next() {
        while (true) {
            if (toProbe.isEmpty()) {
                long now = timers.now();
                nodes.values().removeIf(node -> !node.present() && now - node.changedMillis > REMEMBER_DEAD_MILLIS);
                toProbe.addAll(some(Integer.MAX_VALUE, Node::present));
                if (toProbe.isEmpty()) {
                    return null;
                }
            }
            Node node = toProbe.removeLast();
            if (node.present()) {
                return node;
            }
        }
    }

    private void pingFor(IndirectPing request, InetSocketAddress asker) {
        long number = ++sequence;
        probes.put(number, new Probe(() -> send(asker, new Ack(request.sequence()))));
        send(request.target(), new Ping(number, request.node(), self.address, self.name));
        timers.after(PROBE_TIMEOUT_MILLIS, () -> {
            if (probes.remove(number) != null && request.nack()) {
                send(asker, new Nack(request.sequence()));
            }
        });
    }

    /** A node that does not hear from others may be slow itself, and gives them more time. */
    private void feel(int worse) {
        health = Math.clamp(health + worse, 0, HEALTH_WORST);
    }

    private void suspect(Suspect suspect) {
        Node node = nodes.get(suspect.node());
        if (node == null || suspect.incarnation() < node.incarnation) {
            return;
        }
        if (node == self) {
            object(suspect.incarnation());
            return;
        }
        if (node.state == State.SUSPECT) {
            if (node.accusers.size() <= confirmations() && node.accusers.add(suspect.from())) {
                tell(node.name, suspect);
                wait(node);
            }
            return;
        }
        if (node.state != State.ALIVE) {
            return;
        }
        node.incarnation = suspect.incarnation();
        node.become(State.SUSPECT, timers.now());
        node.accusers.add(suspect.from());
        tell(node.name, suspect);
        wait(node);
    }

    private int confirmations() {
        return nodes.size() < CONFIRMATIONS + 2 ? 0 : CONFIRMATIONS;
    }

    /** It is dead when it has not objected by then. Another accuser shortens that, so the earliest end counts. */
    private void wait(Node node) {
        long suspicion = node.suspicion;
        long passed = timers.now() - node.changedMillis;
        timers.after(Math.max(0, patienceMillis(node.accusers.size() - 1) - passed), () -> {
            if (node.suspicion == suspicion) {
                dead(new Dead(node.incarnation, node.name, self.name));
            }
        });
    }

    private long patienceMillis(int confirmed) {
        double least = 4 * Math.max(1, Math.log10(Math.max(1, nodes.size()))) * PROBE_MILLIS;
        int expected = confirmations();
        if (expected == 0) {
            return (long) least;
        }
        double most = 6 * least;
        return (long) Math.max(least, most - (most - least) * Math.log(confirmed + 1.0) / Math.log(expected + 1.0));
    }

    /** This node is not what others say. */
    private void object(long incarnation) {
        if (leaving) {
            return;
        }
        self.incarnation = Math.max(self.incarnation, incarnation) + 1;
        feel(1);
        tell(self.name, new Alive(self.incarnation, self.name, self.address, self.meta, self.versions));
    }

    private void dead(Dead dead) {
        Node node = nodes.get(dead.node());
        if (node == null || dead.incarnation() < node.incarnation || !node.present()) {
            return;
        }
        if (node == self && !leaving) {
            object(dead.incarnation());
            return;
        }
        node.incarnation = dead.incarnation();
        node.become(dead.from().equals(dead.node()) ? State.LEFT : State.DEAD, timers.now());
        tell(node.name, dead);
        if (node.state == State.DEAD) {
            failed.putLast(node.address, timers.now());
            if (failed.size() > FAILED_MAX) {
                failed.pollFirstEntry();
            }
        } else {
            failed.remove(node.address);
        }
        if (node != self) {
            above.left(node);
        }
    }

    private void alive(Alive alive) {
        ByteString versions = alive.versions();
        if (versions.size() >= 3
                && (versions.byteAt(0) == 0 || versions.byteAt(1) == 0 || versions.byteAt(0) > versions.byteAt(1))) {
            return;
        }
        Node node = nodes.get(alive.node());
        if (node == self) {
            boolean same =
                    alive.incarnation() == self.incarnation && alive.meta().equals(self.meta);
            // One of the same name elsewhere is not this node, whatever is said of it.
            if (alive.address().equals(self.address) && alive.incarnation() >= self.incarnation && !same) {
                object(alive.incarnation());
            }
            return;
        }
        if (node == null) {
            if (nodes.size() == NODES_MAX) {
                return;
            }
            node = new Node(alive.node(), alive.address());
            nodes.put(node.name, node);
            toProbe.add(random.nextInt(toProbe.size() + 1), node);
        } else if (alive.incarnation() <= node.incarnation
                || (!alive.address().equals(node.address) && node.state != State.LEFT)) {
            return;
        }
        boolean back = !node.present();
        boolean changed = !node.meta.equals(alive.meta());
        node.address = alive.address();
        node.incarnation = alive.incarnation();
        node.meta = alive.meta();
        node.versions = versions;
        if (node.state != State.ALIVE) {
            node.become(State.ALIVE, timers.now());
        }
        tell(node.name, alive);
        if (back || changed) {
            above.joined(node);
        }
    }
}
