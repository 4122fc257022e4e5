package io.skep.simulation.environment;

import java.time.Instant;
import java.util.ArrayDeque;
import java.util.PriorityQueue;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * The event queue and clock of a run. All code runs from its events, so the seed alone determines a run. Time advances
 * only between events.
 *
 * <p>Simultaneous events run in the order in which they were scheduled. A fingerprint of all events shows whether two
 * runs were identical.
 */
public final class VirtualTime {
    static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

    /** A scheduled event that can be cancelled. */
    public static final class Event implements Comparable<Event> {
        private final long at;
        private final long order;
        private @Nullable Runnable what;

        private Event(long at, long order, Runnable what) {
            this.at = at;
            this.order = order;
            this.what = what;
        }

        public void cancel() {
            what = null;
        }

        boolean isCancelled() {
            return what == null;
        }

        @Override
        public int compareTo(Event other) {
            int byTime = Long.compare(at, other.at);
            return byTime == 0 ? Long.compare(order, other.order) : byTime;
        }
    }

    private final PriorityQueue<Event> queue = new PriorityQueue<>();
    /** Events that were scheduled for the current instant. They follow those in the queue, and need no sorting. */
    private final ArrayDeque<Event> immediate = new ArrayDeque<>();

    private long now;
    private long order;
    private long happened;
    private long fingerprint = 0x9E3779B97F4A7C15L;

    /** Returns the nanoseconds since the simulation began. */
    public long nanos() {
        return now;
    }

    public Instant instant() {
        return START.plusNanos(now);
    }

    public Event afterNanos(long delayNanos, Runnable what) {
        return at(now + Math.max(0, delayNanos), what);
    }

    public Event at(long nanos, Runnable what) {
        Event event = new Event(Math.max(now, nanos), order++, what);
        (event.at == now ? immediate : queue).add(event);
        return event;
    }

    /** Runs the next event; returns false if none is due by {@code endNanos}. */
    public boolean step(long endNanos) {
        while (true) {
            Event earliest = queue.peek();
            Queue<Event> source = immediate.isEmpty() || (earliest != null && earliest.at <= now) ? queue : immediate;
            Event next = source.peek();
            if (next == null || next.at > endNanos) {
                now = Math.max(now, endNanos);
                return false;
            }
            source.remove();
            Runnable what = next.what;
            if (what != null) {
                now = next.at;
                happened++;
                addToFingerprint(next.at);
                addToFingerprint(next.order);
                next.what = null;
                what.run();
                return true;
            }
        }
    }

    public void addToFingerprint(long value) {
        long mixed = (fingerprint ^ value) * 0xBF58476D1CE4E5B9L;
        fingerprint = mixed ^ (mixed >>> 31);
    }

    public long fingerprint() {
        return fingerprint;
    }

    /** Returns the number of events that have run. */
    public long eventCount() {
        return happened;
    }
}
