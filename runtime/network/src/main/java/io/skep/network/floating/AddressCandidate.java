package io.skep.network.floating;

import io.skep.network.kernel.Netlink;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the {@link AddressElection} on an interface until it is closed or fails. It has a platform thread, so that busy
 * virtual threads cannot delay a renewal. Thread-safe.
 */
public final class AddressCandidate implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AddressCandidate.class);

    /**
     * The state of a candidate.
     *
     * @param conflict see {@link AddressElection#conflict}
     * @param failure why it has left the election, or empty
     */
    public record State(boolean holding, String conflict, String failure) {}

    private final FloatingLink link;
    private final ArpSocket socket;
    private final AddressElection election;
    private final Runnable changed;
    private volatile State state = new State(false, "", "");
    private boolean closed;

    private AddressCandidate(FloatingLink link, BooleanSupplier hasQuorum, BooleanSupplier hasProxy, Runnable changed)
            throws IOException {
        this.link = link;
        this.changed = changed;
        this.socket = new ArpSocket(link);
        // After a partition, the side with the quorum is the likelier one to have the clients' connections.
        IntSupplier rank = () -> (hasProxy.getAsBoolean() ? 0 : AddressElection.RANK_WITHOUT_PROXY)
                + (hasQuorum.getAsBoolean() ? 0 : 2)
                + (link.wireless() ? 1 : 0);
        this.election = new AddressElection(link.macAddress(), rank, new KernelEffects(), nowMillis());
    }

    /** Joins the election. {@code changed} is called when the state changes; no callback may block. */
    public static AddressCandidate start(
            FloatingLink link, BooleanSupplier hasQuorum, BooleanSupplier hasProxy, Runnable changed)
            throws IOException {
        AddressCandidate candidate = new AddressCandidate(link, hasQuorum, hasProxy, changed);
        Thread.ofPlatform().daemon().name("floating-address").start(candidate::run);
        return candidate;
    }

    public FloatingLink link() {
        return link;
    }

    public State state() {
        return state;
    }

    private static long nowMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    private void run() {
        try (socket) {
            try {
                for (OptionalLong next = step(); next.isPresent(); next = step()) {
                    socket.await(next.getAsLong() - nowMillis());
                }
            } finally {
                close();
            }
        } catch (IOException | RuntimeException e) {
            publish(new State(false, "", Objects.requireNonNullElse(e.getMessage(), "internal error")));
        }
    }

    /** Returns the next deadline, or nothing once closed. */
    private synchronized OptionalLong step() throws IOException {
        if (closed) {
            return OptionalLong.empty();
        }
        for (ElectionMessage message : socket.receive()) {
            election.receive(message, nowMillis());
        }
        election.tick(nowMillis());
        publish(new State(election.isHolding(), election.conflict(), ""));
        return OptionalLong.of(election.deadlineMillis());
    }

    private void publish(State next) {
        if (!next.equals(state)) {
            state = next;
            changed.run();
        }
    }

    /** Hands over the address. The thread closes the socket when it next wakes up. */
    @Override
    public synchronized void close() {
        closed = true;
        try {
            election.release();
        } catch (UncheckedIOException e) {
            LOG.warn("floating address: failed to hand over, so the takeover takes a few seconds: {}", e.getMessage());
        }
    }

    private final class KernelEffects implements AddressElection.Effects {
        @Override
        public void assign() {
            try (Netlink netlink = Netlink.open()) {
                netlink.renewFloatingAddress(link.index(), link.address(), AddressElection.LIFETIME_SECONDS);
            } catch (IOException e) {
                throw new UncheckedIOException(e.getMessage(), e);
            }
        }

        @Override
        public void remove() {
            try (Netlink netlink = Netlink.open()) {
                netlink.deleteFloatingAddress(link.index(), link.address());
            } catch (IOException e) {
                throw new UncheckedIOException(e.getMessage(), e);
            }
        }

        @Override
        public void broadcast(ElectionMessage message) {
            try {
                socket.send(message);
            } catch (IOException e) {
                throw new UncheckedIOException(e.getMessage(), e);
            }
        }
    }
}
