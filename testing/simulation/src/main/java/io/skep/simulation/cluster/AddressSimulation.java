package io.skep.simulation.cluster;

import io.skep.network.floating.AddressElection;
import io.skep.network.floating.ElectionMessage;
import io.skep.network.floating.ElectionMessage.MessageType;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.environment.VirtualTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * Runs the production election of the floating address on a simulated LAN, with kernels that respond to probes and
 * expire the address, and a client's ARP cache.
 *
 * <p>The election does not depend on the cluster, so it has its own clock and random source, and does not affect the
 * rest of a run.
 */
final class AddressSimulation {
    private static final int ROUNDS = 8;
    private static final long MILLISECOND = 1_000_000;
    private static final int LATENCY_MAX_MILLIS = 5;

    /** The kernel checks lifetimes about once a second. */
    private static final int EXPIRY_DELAY_MAX_MILLIS = 1000;

    private static final int HANDOVER_MILLIS = 500;
    private static final int POWER_LOSS_MILLIS = 3000;

    /** The time for the address to expire, and for an election after that. */
    private static final int RECOVERY_MILLIS = 10_000;

    private final VirtualTime time = new VirtualTime();
    private final List<LanHost> hosts = new ArrayList<>();
    private final ViolationRecorder verdict;
    private final Random random;
    private boolean reliable = true;
    private int lossPercent;
    private String clientCache = "";

    AddressSimulation(ViolationRecorder verdict, Random random) {
        this.verdict = verdict;
        this.random = random;
    }

    void run() {
        for (int i = random.nextInt(2, 6); i > 0; i--) {
            hosts.add(new LanHost("02:00:00:00:00:0" + i));
        }
        hosts.forEach(LanHost::recover);
        LanHost holder = expectHolder("the start", POWER_LOSS_MILLIS);
        for (int round = 0; round < ROUNDS && verdict.first() == null; round++) {
            LanHost successor = disturb(holder);
            hosts.forEach(LanHost::recover);
            holder = expectHolder("the return of all hosts", random.nextInt(3000, 4000));
            if (holder != successor) {
                var _ = verdict.violation("address takeover", holder.macAddress + " preempted a healthy holder");
            }
        }
    }

    /** Injects a fault, and returns the holder after it. */
    private LanHost disturb(LanHost holder) {
        return switch (random.nextInt(6)) {
            case 0 -> {
                holder.stop();
                yield expectHolder("a handover", HANDOVER_MILLIS);
            }
            case 1 -> {
                holder.losePower();
                yield expectHolder("a power loss", POWER_LOSS_MILLIS);
            }
            case 2 -> {
                holder.kill();
                yield expectHolder("a crash", RECOVERY_MILLIS);
            }
            case 3 -> {
                holder.frozen = true;
                yield expectHolder("a freeze", RECOVERY_MILLIS);
            }
            case 4 -> overlapFaults(false);
            default -> overlapFaults(true);
        };
    }

    private LanHost overlapFaults(boolean networkFaults) {
        reliable = !networkFaults;
        lossPercent = networkFaults ? random.nextInt(60) : 0;
        for (int i = 0; i < 12; i++) {
            LanHost host = hosts.get(random.nextInt(hosts.size()));
            host.rank = random.nextInt(4);
            host.cutOff = networkFaults && random.nextBoolean();
            switch (random.nextInt(8)) {
                case 0 -> host.stop();
                case 1 -> host.losePower();
                case 2 -> host.kill();
                case 3 -> host.frozen = true;
                default -> host.recover();
            }
            advance(random.nextInt(2500));
        }
        lossPercent = 0;
        hosts.forEach(LanHost::recover);
        LanHost holder = expectHolder("overlapping faults", RECOVERY_MILLIS);
        reliable = true;
        return holder;
    }

    private LanHost expectHolder(String event, int millis) {
        advance(millis);
        List<LanHost> holders = hosts.stream().filter(LanHost::hasAddress).toList();
        List<String> names = holders.stream().map(host -> host.macAddress).toList();
        if (!names.equals(List.of(clientCache)) || !holders.getFirst().isRunning()) {
            var _ = verdict.violation(
                    "address takeover",
                    millis + " ms after " + event + ", the address is on " + names + " and the client uses "
                            + clientCache);
        }
        return holders.isEmpty() ? hosts.getFirst() : holders.getFirst();
    }

    private void advance(int millis) {
        long end = time.nanos() + millis * MILLISECOND;
        boolean more = true;
        while (more) {
            more = time.step(end);
        }
    }

    private long now() {
        return time.nanos() / MILLISECOND;
    }

    /** A manager's kernel and daemon. */
    private final class LanHost implements AddressElection.Effects {
        private final String macAddress;
        private final int latencyMillis = random.nextInt(1, LATENCY_MAX_MILLIS + 1);
        private final List<ElectionMessage> socket = new ArrayList<>();
        private @Nullable AddressElection election;
        private VirtualTime.@Nullable Event timer;
        private int rank;
        private boolean frozen;
        private boolean cutOff;
        private long assignedMillis;
        private long expiryMillis;
        private long steppedMillis;

        LanHost(String macAddress) {
            this.macAddress = macAddress;
        }

        boolean hasAddress() {
            return now() < expiryMillis;
        }

        boolean isRunning() {
            return election != null && !frozen;
        }

        void recover() {
            frozen = false;
            cutOff = false;
            if (election == null) {
                election = new AddressElection(macAddress, () -> rank, this, now());
            }
            step();
        }

        void stop() {
            if (election != null) {
                election.release();
            }
            kill();
        }

        void kill() {
            election = null;
            socket.clear();
        }

        void losePower() {
            kill();
            remove();
        }

        private void step() {
            AddressElection running = election;
            if (running == null || frozen) {
                return;
            }
            steppedMillis = now();
            socket.forEach(message -> running.receive(message, now()));
            socket.clear();
            running.tick(now());
            if (timer != null) {
                timer.cancel();
            }
            timer = time.at(running.deadlineMillis() * MILLISECOND, this::step);
        }

        private void transmit(LanHost to, ElectionMessage message) {
            if (to.cutOff == cutOff && random.nextInt(100) >= lossPercent) {
                time.afterNanos(latencyMillis * MILLISECOND, () -> to.deliver(this, message));
            }
        }

        private void deliver(LanHost from, ElectionMessage message) {
            if (hasAddress() && (message.type() == MessageType.PROBE || message.type() == MessageType.RELEASE)) {
                transmit(from, new ElectionMessage(MessageType.IN_USE, 0, macAddress));
            }
            // The LAN's other ARP traffic fills the socket of a frozen daemon.
            if (election != null && now() - steppedMillis < 3000) {
                socket.add(message);
                step();
            }
        }

        @Override
        public void assign() {
            if (!hasAddress()) {
                assignedMillis = now();
                for (LanHost other : hosts) {
                    if (reliable && other.hasAddress() && now() - other.assignedMillis > LATENCY_MAX_MILLIS) {
                        var _ = verdict.violation(
                                "single address holder",
                                macAddress + " took the address at " + now() + " ms while " + other.macAddress
                                        + " had it");
                    }
                }
            }
            expiryMillis = now() + AddressElection.LIFETIME_SECONDS * 1000L + random.nextInt(EXPIRY_DELAY_MAX_MILLIS);
        }

        @Override
        public void remove() {
            expiryMillis = 0;
        }

        @Override
        public void broadcast(ElectionMessage message) {
            if (message.type() == MessageType.ANNOUNCE && !cutOff) {
                clientCache = macAddress;
            }
            hosts.stream().filter(host -> host != this).forEach(host -> transmit(host, message));
        }
    }
}
