package io.skep.proxy;

import io.skep.network.service.BackendProbe;
import io.skep.network.service.ProxyTargets;
import io.skep.wire.BackendFailure;
import io.skep.wire.BackendFailure.Kind;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Decides from HAProxy's counters and from probes whether one service fails all requests. One good response, or a
 * change of its tasks, ends a failure.
 *
 * <p>Without requests, a closed port is probed until it opens. A port that speaks another protocol stays failed,
 * because that takes a new configuration. Any other failure is forgotten, as only a request could confirm it.
 *
 * <p>Not thread-safe. It does no I/O.
 */
final class BackendHealth {
    /** How long a failure must last. */
    private static final Duration LASTING = Duration.ofSeconds(20);

    private static final int FAILED_SAMPLES_MIN = 3;
    private static final Duration MEMORY = Duration.ofSeconds(40);

    /** A monitor that sends a request each minute sees one outage, not many. */
    private static final Duration GAP_MAX = Duration.ofSeconds(75);

    private static final Duration GAP_MARGIN = Duration.ofSeconds(15);
    private static final int TLS_STATUS = 400;

    /**
     * Failed requests without a good response between them.
     *
     * @param gap the time between the last two samples with failures
     */
    private record Streak(Kind kind, int status, int samples, Instant first, Instant last, Duration gap) {}

    private record Closed(Kind kind, Instant since) {}

    private ProxyTargets targets;
    private boolean speaksHttp;
    private boolean responded;

    /** Whether the present tasks have ever accepted a connection. */
    private boolean wasOpen;

    private @Nullable Streak streak;
    private @Nullable Closed closed;
    private @Nullable BackendFailure failure;

    /** @param speaksHttp whether the service has responded before */
    BackendHealth(ProxyTargets targets, boolean speaksHttp) {
        this.targets = targets;
        this.speaksHttp = speaksHttp;
    }

    /** Takes the counts since the previous sample. */
    void count(BackendCounters counted, ProxyTargets current, Instant now) {
        boolean tls = counted.errors() > 0 && counted.errorStatus() == TLS_STATUS;
        responded = counted.served() > 0 || counted.errors() > 0;
        speaksHttp |= responded && !tls;
        wasOpen = (wasOpen || responded) && current.equals(targets);
        if (counted.served() > 0 || !current.equals(targets)) {
            targets = current;
            reset();
        } else if (counted.errors() > 0) {
            closed = null;
            fail(tls ? Kind.TLS : Kind.ERROR_STATUS, counted.errorStatus(), now);
        } else if (counted.unanswered() > 0) {
            // A single reset may be a request that was canceled just before the port opened.
            boolean invalid = counted.invalid() > 0 || counted.reset() > (streak == null ? 1 : 0);
            Kind kind = invalid ? Kind.INVALID_RESPONSE : Kind.NO_RESPONSE;
            fail(targets.addresses().isEmpty() ? Kind.NO_TASK : kind, 0, now);
        } else if (streak != null
                && closed == null
                && !isPermanent(streak)
                && now.isAfter(streak.last().plus(GAP_MAX).plus(GAP_MARGIN))) {
            streak = null;
        }
    }

    private void reset() {
        streak = null;
        closed = null;
        failure = null;
    }

    private void fail(Kind kind, int status, Instant now) {
        Streak before = streak;
        Duration gap = before == null ? Duration.ZERO : Duration.between(before.last(), now);
        if (before != null && isPermanent(before)) {
            streak = kind == Kind.ERROR_STATUS ? new Streak(kind, status, 1, now, now, Duration.ZERO) : before;
        } else if (before == null || gap.compareTo(GAP_MAX) > 0) {
            streak = new Streak(kind, status, 1, now, now, Duration.ZERO);
        } else {
            streak = new Streak(kind, status, before.samples() + 1, before.first(), now, gap);
        }
    }

    private boolean isPermanent(Streak failed) {
        return failed.kind() == Kind.TLS || (failed.kind() == Kind.INVALID_RESPONSE && !speaksHttp);
    }

    /** Docker Engines do not report their tasks' sockets, so these are probed also without a failed request. */
    boolean needsProbe() {
        return !responded && !targets.addresses().isEmpty() && (targets.onDocker() || streak != null || closed != null);
    }

    void probed(BackendProbe.Result result, Instant now) {
        if (result == BackendProbe.Result.OPEN) {
            wasOpen = true;
            if (closed != null) {
                reset();
            }
        } else if (closed == null) {
            closed = new Closed(result == BackendProbe.Result.REFUSED ? Kind.REFUSED : Kind.NO_CONNECTION, now);
        }
    }

    /** Returns the failure to report, without its service. It stays the same while its symptoms vary. */
    @Nullable
    BackendFailure failure(Instant now) {
        if (closed != null) {
            if (hasLasted(closed.since(), now)) {
                failure = BackendFailure.newBuilder()
                        .setKind(closed.kind())
                        .setMaybeStarting(streak == null && !wasOpen)
                        .build();
            }
        } else if (streak == null || !isConfirmed(streak, now)) {
            failure = null;
        } else if (failure == null) {
            failure = BackendFailure.newBuilder()
                    .setKind(streak.kind())
                    .setStatus(streak.status())
                    .build();
        }
        return failure;
    }

    private boolean isConfirmed(Streak failed, Instant now) {
        if (isPermanent(failed)) {
            return hasLasted(failed.first(), now);
        }
        boolean recent = !now.isAfter(failed.last().plus(MEMORY))
                || !now.isAfter(failed.last().plus(failed.gap()).plus(GAP_MARGIN));
        return recent && failed.samples() >= FAILED_SAMPLES_MIN && hasLasted(failed.first(), failed.last());
    }

    private static boolean hasLasted(Instant start, Instant end) {
        return !end.isBefore(start.plus(LASTING));
    }
}
