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
        /** Its kernel sends probes that the other kernel answers, every second; it gives up soon. */
        PROBES(4_500_000_000L, 5_500_000_000L),
        /** As probes, but it gives up late. */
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

    /** Since when the kernels at both ends hear nothing of each other, or -1 while they do. */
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

    /** Returns whether a sign of life could pass both ways now, from kernel to kernel. */
    private boolean isPassable() {
        return network.isReachable(client.process.host(), server.process.host())
                && network.isReachable(server.process.host(), client.process.host());
    }

    /** Returns whether an end would get the sign of life that it waits for. */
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

    /** The next probe after the path may work again. Where the other end is gone, its host says so. */
    void probe() {
        if (silentSinceNanos >= 0 && isPassable()) {
            silentSinceNanos = -1;
            if (client.open != server.open) {
                (client.open ? client : server).reset();
            }
        }
    }

    /** Sends what waited, if the link carries it. */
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

        /** What was sent and has not arrived, in order. */
        private final ArrayDeque<Frame> underWay = new ArrayDeque<>();

        private Receiver receiver = NOBODY;
        private boolean open = true;

        /** True since something could not pass, until the link works again. */
        private boolean stalled;

        /** How many frames will arrive at a time that is known. */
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

        /** Lets every frame that is under way arrive at some time, unless the link carries nothing. */
        private void travel() {
            while (!stalled && arrivals < underWay.size()) {
                lastArrivalNanos = Math.max(
                        lastArrivalNanos, network.time().nanos() + network.latencyNanos(process.host(), peer().host()));
                arrivals++;
                network.time().at(lastArrivalNanos, this::arrive);
            }
        }

        /** Something arrives: whatever was sent first. */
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
                // The host knows no such connection, and says so.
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

        /** Tells this end that the other one knows nothing of the connection, if the link carries that. */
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

        /** Ends it at this end, as after a time without a sign of life, and says why here only. */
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
            // Nobody is there to hear of it.
        }
    };
}
