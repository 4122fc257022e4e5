package io.skep.simulation.environment;

import io.grpc.Status;
import io.skep.manager.rpc.ConnectionLiveness;
import java.util.ArrayDeque;

/**
 * A TCP-like connection: frames arrive in order, delayed and exactly once, or the connection breaks. Frames wait while
 * a link is down. Each end times out independently, so the two ends may detect a failure at different times, and one
 * may not detect it until it sends.
 */
public final class SimulatedConnection {
    /** A unit of data on a connection. */
    public interface Frame {}

    /** Receives the frames that arrive at one end. */
    public interface Receiver {
        void received(Frame frame);

        /** The connection is over; nothing more is received. */
        void broken(Status reason);
    }

    /** The keepalive mechanism by which an end detects a dead peer. */
    public enum Keepalive {
        /** Application-level pings every two seconds. */
        PINGS(2_000_000_000L, 4_000_000_000L),
        /** TCP keepalive probes every second, with a short timeout. */
        PROBES(4_500_000_000L, 5_500_000_000L),
        /** TCP keepalive probes with a long timeout. */
        PATIENT_PROBES(15_000_000_000L, 16_000_000_000L);

        final long patienceNanosMin;
        public final long patienceNanosMax;

        Keepalive(long patienceNanosMin, long patienceNanosMax) {
            this.patienceNanosMin = patienceNanosMin;
            this.patienceNanosMax = patienceNanosMax;
        }
    }

    /** Signals an orderly close. */
    private record Fin() implements Frame {}

    private final SimulatedNetwork network;
    final End client;
    final End server;

    /** Changes whenever the path between the ends works again. */
    int generation;

    /** The time since which keepalive probes have gone unanswered, or -1 while they are answered. */
    private long silentSinceNanos = -1;

    SimulatedConnection(SimulatedNetwork network, SimulatedProcess client, SimulatedProcess server) {
        this.network = network;
        this.client = new End(client, Keepalive.PINGS);
        this.server = new End(server, Keepalive.PATIENT_PROBES);
    }

    private End other(End end) {
        return end == client ? server : client;
    }

    boolean isOver() {
        return !client.open && !server.open;
    }

    /** Returns whether packets can currently pass in both directions. */
    private boolean isPassable() {
        return network.isReachable(client.process.host(), server.process.host())
                && network.isReachable(server.process.host(), client.process.host());
    }

    /** Returns whether an end's keepalive would be answered. */
    boolean works(End end) {
        return isPassable()
                && (end.watch != Keepalive.PINGS || (end.answers() && other(end).answers()));
    }

    /** Records that the path may be broken. The last probe was answered up to a second before. */
    void listen(long sinceProbeNanos) {
        if (silentSinceNanos < 0 && !isPassable()) {
            silentSinceNanos = network.time().nanos() - sinceProbeNanos;
        }
    }

    /** Simulates the first keepalive probe after the path may have recovered. A half-open connection is reset. */
    void probe() {
        if (silentSinceNanos >= 0 && isPassable()) {
            silentSinceNanos = -1;
            if (client.open != server.open) {
                (client.open ? client : server).reset();
            }
        }
    }

    /** Sends the stalled frames if the link is up. */
    void resume() {
        client.resume();
        server.resume();
    }

    /** One side of the connection. */
    public final class End implements ConnectionLiveness {
        private final SimulatedProcess process;

        Keepalive watch;
        /** Whether the frames sent from this end are lost. */
        boolean drops;

        private long closedNanos;

        /** The frames in flight, in order. */
        private final ArrayDeque<Frame> underWay = new ArrayDeque<>();

        private Receiver receiver = NOBODY;
        private boolean open = true;

        /** True from a failed delivery until the link recovers. */
        private boolean stalled;

        /** The number of frames whose arrival is scheduled. */
        private int arrivals;

        private long lastArrivalNanos;

        private End(SimulatedProcess process, Keepalive watch) {
            this.process = process;
            this.watch = watch;
            process.connections().add(this);
        }

        SimulatedConnection connection() {
            return SimulatedConnection.this;
        }

        SimulatedProcess process() {
            return process;
        }

        SimulatedProcess peer() {
            return other(this).process;
        }

        public void onReceive(Receiver to) {
            receiver = to;
        }

        @Override
        public boolean isOpen() {
            return open;
        }

        @Override
        public long idleNanos() {
            long now = network.time().nanos();
            if (!open) {
                return now - closedNanos;
            }
            if (silentSinceNanos < 0) {
                return 0;
            }
            if (isPassable()) {
                network.time()
                        .afterNanos(
                                network.latencyNanos(process.host(), peer().host()), SimulatedConnection.this::probe);
            }
            return now - silentSinceNanos;
        }

        private boolean answers() {
            return process.isAlive() && !process.isStopped() && process.host().up;
        }

        public void send(Frame frame) {
            if (open && !drops) {
                underWay.add(frame);
                travel();
            }
        }

        /** Schedules the arrival of every frame in flight, unless the link is stalled. */
        private void travel() {
            while (!stalled && arrivals < underWay.size()) {
                lastArrivalNanos = Math.max(
                        lastArrivalNanos, network.time().nanos() + network.latencyNanos(process.host(), peer().host()));
                arrivals++;
                network.time().at(lastArrivalNanos, this::arrive);
            }
        }

        /** Delivers the oldest frame in flight. */
        private void arrive() {
            arrivals--;
            if (stalled || !network.isReachable(process.host(), peer().host())) {
                stalled = true;
                return;
            }
            Frame frame = underWay.remove();
            if (!process.isAlive() && !(frame instanceof Fin)) {
                return;
            }
            End other = other(this);
            if (!other.open) {
                // The peer's kernel responds to an unknown connection with a reset.
                reset();
                return;
            }
            other.process.run(() -> other.take(frame));
        }

        private void take(Frame frame) {
            if (!open) {
                return;
            }
            if (frame instanceof Fin) {
                breakNow(Status.UNAVAILABLE.withDescription("connection closed by peer"));
            } else {
                receiver.received(frame);
            }
        }

        /** Delivers a TCP reset from the peer to this end, if the link is up. */
        private void reset() {
            network.time().afterNanos(network.latencyNanos(peer().host(), process.host()), () -> {
                if (network.isReachable(peer().host(), process.host())) {
                    process.run(() -> breakNow(Status.UNAVAILABLE.withDescription("connection reset")));
                }
            });
        }

        private void resume() {
            if (stalled && network.isReachable(process.host(), peer().host())) {
                stalled = false;
                travel();
            }
        }

        /** Closes gracefully; the peer receives all sent frames first. */
        void close() {
            if (open) {
                send(new Fin());
                forget();
            }
        }

        /** Fails this end without notifying the peer, as after a keepalive timeout. */
        void breakNow(Status reason) {
            if (open) {
                forget();
                receiver.broken(reason);
            }
        }

        /** Releases this end without notifying the peer. */
        void forget() {
            open = false;
            closedNanos = network.time().nanos();
            process.connections().remove(this);
            network.ended(SimulatedConnection.this);
        }

        /** Closes the connection as the kernel does for a killed process. */
        void closedByHost() {
            End other = other(this);
            if (open) {
                forget();
                other.reset();
            }
        }
    }

    private static final Receiver NOBODY = new Receiver() {
        @Override
        public void received(Frame frame) {
            throw new IllegalStateException("connection end has no receiver");
        }

        @Override
        public void broken(Status reason) {
            // There is no receiver to notify.
        }
    };
}
