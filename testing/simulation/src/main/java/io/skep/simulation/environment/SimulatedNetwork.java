package io.skep.simulation.environment;

import io.grpc.Attributes;
import io.grpc.Status;
import io.skep.manager.rpc.PeerProbe;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The network between simulated hosts: links with latency that can be slowed or cut in either direction, and the
 * connections over them.
 */
public final class SimulatedNetwork {
    private static final long PROBE_NANOS = 1_000_000_000L;
    private static final long CONNECT_NANOS = 2_000_000_000L;
    private static final long LATENCY_MIN_NANOS = 100_000;
    private static final int LATENCY_SPREAD_NANOS = 900_000;
    private static final int RARE = 200;
    private static final int RARE_NANOS = 60_000_000;

    /** Accepts connections at an address. */
    public interface Acceptor {
        void accept(SimulatedConnection.End end, Attributes caller);
    }

    private record Listening(SimulatedProcess process, Acceptor acceptor) {}

    private record Link(SimulatedHost from, SimulatedHost to) {}

    private final VirtualTime time;
    private final Random random;
    private final Map<String, SimulatedHost> hosts = new HashMap<>();
    private final Map<String, Listening> listening = new HashMap<>();
    private final Set<Link> dead = new HashSet<>();
    private final Map<Link, Long> slow = new HashMap<>();
    private final Set<SimulatedConnection> connections = new LinkedHashSet<>();

    public SimulatedNetwork(VirtualTime time, Random random) {
        this.time = time;
        this.random = random;
    }

    VirtualTime time() {
        return time;
    }

    public void add(SimulatedHost host) {
        hosts.put(host.address(), host);
    }

    /** Returns whether packets can pass in this direction. */
    public boolean isReachable(SimulatedHost from, SimulatedHost to) {
        return from.up && to.up && (from == to || dead.isEmpty() || !dead.contains(new Link(from, to)));
    }

    public long latencyNanos(SimulatedHost from, SimulatedHost to) {
        if (from == to) {
            return LATENCY_MIN_NANOS / 2;
        }
        long latency = LATENCY_MIN_NANOS + random.nextInt(LATENCY_SPREAD_NANOS);
        if (random.nextInt(RARE) == 0) {
            latency += random.nextInt(RARE_NANOS);
        }
        return latency + slowNanos(from, to);
    }

    /** Returns the extra latency of a link. */
    public long slowNanos(SimulatedHost from, SimulatedHost to) {
        return slow.isEmpty() ? 0 : slow.getOrDefault(new Link(from, to), 0L);
    }

    /** Cuts a link in one direction. */
    public void cut(SimulatedHost from, SimulatedHost to) {
        if (from != to && dead.add(new Link(from, to))) {
            scheduleKeepaliveTimeouts();
        }
    }

    public void heal(SimulatedHost from, SimulatedHost to) {
        if (dead.remove(new Link(from, to))) {
            resumeAll();
        }
    }

    /** Restores all cut and slowed links. */
    public void healAll() {
        dead.clear();
        slow.clear();
        resumeAll();
    }

    public void slow(SimulatedHost from, SimulatedHost to, long nanos) {
        slow.put(new Link(from, to), nanos);
    }

    /** Schedules an independent keepalive timeout for each end of every connection whose path is broken. */
    public void scheduleKeepaliveTimeouts() {
        for (SimulatedConnection connection : connections) {
            connection.listen(random.nextLong(PROBE_NANOS));
            suspect(connection, connection.client);
            suspect(connection, connection.server);
        }
    }

    private void suspect(SimulatedConnection connection, SimulatedConnection.End end) {
        if (connection.works(end)) {
            return;
        }
        int generation = connection.generation;
        long patience = random.nextLong(end.watch.patienceNanosMin, end.watch.patienceNanosMax);
        time.afterNanos(patience, () -> {
            if (end.isOpen() && connection.generation == generation && !connection.works(end)) {
                end.process().run(() -> end.breakNow(Status.UNAVAILABLE.withDescription("keepalive failed")));
            }
        });
    }

    /** Resumes connections after links, hosts or processes have recovered. */
    public void resumeAll() {
        for (SimulatedConnection connection : List.copyOf(connections)) {
            if (connection.works(connection.client) && connection.works(connection.server)) {
                connection.generation++;
            }
            connection.resume();
            time.afterNanos(random.nextLong(PROBE_NANOS), connection::probe);
        }
    }

    void ended(SimulatedConnection connection) {
        if (connection.isOver()) {
            connections.remove(connection);
        }
    }

    public int connections() {
        return connections.size();
    }

    /** Resets one connection between two hosts. Frames in flight are lost, and each end notices after a delay. */
    public void breakOne(SimulatedHost one, SimulatedHost other) {
        for (SimulatedConnection connection : connections) {
            SimulatedHost client = connection.client.process().host();
            SimulatedHost server = connection.server.process().host();
            if ((client == one && server == other) || (client == other && server == one)) {
                reset(connection.client);
                reset(connection.server);
                return;
            }
        }
    }

    /** Drops everything that an end sends from now on, and resets its connection. */
    void dropAndReset(SimulatedConnection.End end) {
        end.drops = true;
        reset(end.connection().client);
        reset(end.connection().server);
    }

    private void reset(SimulatedConnection.End end) {
        time.afterNanos(
                random.nextLong(200_000_000L),
                () -> end.process().run(() -> end.breakNow(Status.UNAVAILABLE.withDescription("connection reset"))));
    }

    public void listen(String address, SimulatedProcess process, Acceptor acceptor) {
        listening.put(address, new Listening(process, acceptor));
    }

    public void unlisten(String address, SimulatedProcess process) {
        Listening known = listening.get(address);
        if (known != null && known.process() == process) {
            listening.remove(address);
        }
    }

    private @Nullable SimulatedHost hostOf(String address) {
        return hosts.get(address.substring(0, address.lastIndexOf(':')));
    }

    /** Probes whether an address accepts TCP connections, which it does even for a paused process. */
    public CompletableFuture<PeerProbe.Result> probe(SimulatedProcess from, String address) {
        CompletableFuture<PeerProbe.Result> answer = new CompletableFuture<>();
        SimulatedHost target = hostOf(address);
        if (target == null || !isReachable(from.host(), target) || !isReachable(target, from.host())) {
            time.afterNanos(PROBE_NANOS, () -> from.run(() -> answer.complete(PeerProbe.Result.NONE)));
            return answer;
        }
        Listening there = listening.get(address);
        boolean runs = there != null && there.process().isAlive();
        time.afterNanos(
                latencyNanos(from.host(), target) + latencyNanos(target, from.host()),
                () -> from.run(() -> answer.complete(runs ? PeerProbe.Result.ACCEPTED : PeerProbe.Result.REFUSED)));
        return answer;
    }

    /** Opens a connection; exactly one callback runs, in the connecting process. */
    public void connect(
            SimulatedProcess from,
            String address,
            Attributes caller,
            Consumer<SimulatedConnection.End> connected,
            Consumer<Status> failed) {
        SimulatedHost target = hostOf(address);
        if (target == null || !isReachable(from.host(), target) || !isReachable(target, from.host())) {
            time.afterNanos(
                    CONNECT_NANOS,
                    () -> from.run(() -> failed.accept(Status.UNAVAILABLE.withDescription("connect timed out"))));
            return;
        }
        long roundTrip = 2 * (latencyNanos(from.host(), target) + latencyNanos(target, from.host()));
        time.afterNanos(roundTrip, () -> {
            Listening there = listening.get(address);
            if (!isReachable(from.host(), target) || !isReachable(target, from.host()) || !from.isAlive()) {
                time.afterNanos(
                        CONNECT_NANOS,
                        () -> from.run(() -> failed.accept(Status.UNAVAILABLE.withDescription("connect timed out"))));
            } else if (there == null || !there.process().isAlive()) {
                from.run(() -> failed.accept(Status.UNAVAILABLE.withDescription("connection refused")));
            } else {
                SimulatedConnection connection = new SimulatedConnection(this, from, there.process());
                connections.add(connection);
                there.process().run(() -> there.acceptor().accept(connection.server, caller));
                from.run(() -> connected.accept(connection.client));
            }
        });
    }

    /** Closes the connections of a killed process; peers are notified only if its host has power. */
    public void killed(SimulatedProcess process) {
        for (SimulatedConnection.End end : List.copyOf(process.connections())) {
            if (process.host().up) {
                end.closedByHost();
            } else {
                end.forget();
            }
        }
        listening.values().removeIf(each -> each.process() == process);
        scheduleKeepaliveTimeouts();
    }
}
