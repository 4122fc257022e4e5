package io.skep.proxy;

import io.skep.proxy.ProbeHistory.Entry;
import io.skep.wire.BackendFailure.Kind;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the method of each probe of one application, so that probes do not add up to a lockout. Transmission, for
 * one, counts each request without a password, from any address and without a time limit, and rejects everybody after
 * 100. No period would be long enough, so a denied request is repeated only for a new task, or on a suspicion.
 *
 * <p>A <i>denial</i> is 401, 403 or 429. It passes, unless it is a <i>rejection</i>: 403 or 429 from an application
 * that used to respond otherwise. Times are seconds on a monotonic clock.
 *
 * <p>Thread-safe.
 */
final class ProbeBackoff {
    /** With this growth, suspicions cause at most eleven requests in a year. */
    private static final int GROWTH = 4;

    /** A rejection is reported, and the report must end some time after the rejection does. */
    private static final int REJECTED_PERIOD_MAX = 15 * 60;

    /** The time before which a request is not repeated. The first repetition decides whether a failure lasts. */
    private static final class Delay {
        private long seconds = ProbeSeries.LASTING;
        private long end;

        /** Returns whether the delay is over, and if so starts a longer one. */
        boolean restartIfOver(long now, long secondsMax) {
            if (now < end) {
                return false;
            }
            end = now + seconds;
            seconds = Math.min(seconds * GROWTH, secondsMax);
            return true;
        }
    }

    private final ProbeHistory history;
    private final String key;
    private Entry entry;
    private String task = "";
    private @Nullable ProbeResult rejection;
    private Delay afterRejection = new Delay();
    private boolean suspicious;
    private Delay afterSuspicion = new Delay();

    ProbeBackoff(ProbeHistory history, String key) {
        this.history = history;
        this.key = key;
        this.entry = history.get(key);
    }

    /** Returns whether a request has ever passed. */
    synchronized boolean hasPassed() {
        return entry.usualStatus() != 0;
    }

    synchronized boolean isRejected() {
        return rejection != null;
    }

    synchronized boolean findsHangs() {
        return entry.method() != ProbeMethod.CONNECT;
    }

    /**
     * Takes the ID of the service's oldest task, which is empty if there is none. A new task may have other settings.
     * Only the oldest counts, or a replica that keeps restarting would lock the others.
     */
    synchronized void setOldestTask(String id) {
        if (id.isEmpty() || id.equals(task)) {
            return;
        }
        task = id;
        afterRejection = new Delay();
        afterSuspicion = new Delay();
        if (!id.equals(entry.task())) {
            store(entry.usualStatus(), ProbeMethod.GET);
        }
    }

    /** Asks for one {@code GET}, because of a sign of a fault that the other methods would miss. */
    synchronized void suspect() {
        suspicious = entry.method() != ProbeMethod.GET;
    }

    /** Sends a probe. Returns null if the application was not probed. */
    @Nullable
    ProbeResult probe(long now, ProbeTransport transport, boolean onlyIfIdle) {
        ProbeMethod method;
        boolean routine;
        synchronized (this) {
            method = nextMethod(now);
            routine = method == entry.method() && rejection == null;
        }
        ProbeResult result = transport.send(method, onlyIfIdle && routine);
        if (result != null && method == ProbeMethod.GET && addResponse(now, result)) {
            fallBack(transport, ProbeMethod.OPTIONS);
        } else if (result != null && method == ProbeMethod.OPTIONS && result.isDenial()) {
            fallBack(transport, ProbeMethod.HALF_CLOSE);
            if (result.isRejection()) {
                suspect();
            }
        }
        synchronized (this) {
            return rejection == null || (result != null && result.failure() != null) ? result : rejection;
        }
    }

    private ProbeMethod nextMethod(long now) {
        if (rejection != null) {
            return afterRejection.restartIfOver(now, REJECTED_PERIOD_MAX) ? ProbeMethod.GET : ProbeMethod.CONNECT;
        }
        if (suspicious && afterSuspicion.restartIfOver(now, Integer.MAX_VALUE)) {
            suspicious = false;
            return ProbeMethod.GET;
        }
        return entry.method();
    }

    /** Takes the result of a {@code GET}, and returns whether another method must be found. */
    private synchronized boolean addResponse(long now, ProbeResult result) {
        int usual = entry.usualStatus();
        if (result.isRejection() && usual != 0 && usual != result.status()) {
            if (rejection == null) {
                afterRejection = new Delay();
                var _ = afterRejection.restartIfOver(now, REJECTED_PERIOD_MAX);
            }
            rejection = new ProbeResult(Kind.ERROR_STATUS, result.status(), result.clientsServed());
            store(usual, ProbeMethod.GET);
            return false;
        }
        rejection = null;
        if (!result.isDenial()) {
            store(result.failure() == null ? 200 : usual, ProbeMethod.GET);
            return false;
        }
        boolean isFirst = entry.method() == ProbeMethod.GET;
        store(result.status(), isFirst ? ProbeMethod.CONNECT : entry.method());
        return isFirst;
    }

    /**
     * Chooses the best method that passes, starting with one. The application has just responded, so a failure means
     * that it does not support a method.
     */
    private void fallBack(ProbeTransport transport, ProbeMethod first) {
        ProbeMethod method = first;
        while (method != ProbeMethod.CONNECT && !isAccepted(transport.send(method, false))) {
            method = method == ProbeMethod.OPTIONS ? ProbeMethod.HALF_CLOSE : ProbeMethod.CONNECT;
        }
        synchronized (this) {
            // Meanwhile, a new task or another probe may have brought the requests back.
            if (entry.method() != ProbeMethod.GET) {
                store(entry.usualStatus(), method);
            }
        }
    }

    private static boolean isAccepted(@Nullable ProbeResult result) {
        return result != null && result.failure() == null && !result.isDenial();
    }

    private void store(int usualStatus, ProbeMethod method) {
        boolean requests = method == ProbeMethod.GET;
        suspicious &= !requests;
        // The task matters only after a denial, so other applications' restarts cause no write.
        entry = new Entry(usualStatus, method, requests ? "" : task.isEmpty() ? entry.task() : task);
        history.put(key, entry);
    }
}
