package io.skep.simulation.invariants;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.environment.VirtualTime;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.Set;

/** Checks that one clock that is years ahead does not move the time of the log, from which all expiry follows. */
public final class ClockRules {
    private static final String RULE = "cluster time";

    /** Exceeds the sum of all clock jumps in a run. */
    private static final Duration AHEAD_MAX = Duration.ofDays(30);

    private final ViolationRecorder verdict;
    private final VirtualTime time;
    private final Set<String> hostsAhead = new HashSet<>();
    private boolean uncontradicted;

    ClockRules(ViolationRecorder verdict, VirtualTime time) {
        this.verdict = verdict;
        this.time = time;
    }

    public void onClockAhead(String host) {
        hostsAhead.add(host);
    }

    /** A single manager cannot detect that its clock is wrong at startup. */
    public void onOnlyManagerStart(Instant clock) {
        uncontradicted |= isAhead(clock);
    }

    void check(CommittedChange change) {
        if (isAhead(change.at()) && hostsAhead.size() <= 1 && !uncontradicted) {
            throw verdict.violation(RULE, "the clock of " + hostsAhead + " moved the time to " + change.at());
        }
    }

    private boolean isAhead(Instant clock) {
        return clock.isAfter(time.instant().plus(AHEAD_MAX));
    }
}
