package io.skep.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.network.service.BackendProbe;
import io.skep.network.service.ProxyTargets;
import io.skep.wire.BackendFailure;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class BackendHealthTest {
    private static final BackendCounters IDLE = BackendCounters.ZERO;
    private static final BackendCounters SERVED = new BackendCounters(1, 0, 0, 0, 0, 0);
    private static final BackendCounters UNAVAILABLE = new BackendCounters(0, 4, 503, 0, 0, 4);
    private static final BackendCounters UNANSWERED = new BackendCounters(0, 0, 0, 1, 0, 0);
    private static final BackendCounters INVALID = new BackendCounters(0, 0, 0, 1, 0, 1);

    private ProxyTargets targets = new ProxyTargets(Set.of("task"), false, 1);
    private final BackendHealth health = new BackendHealth(targets, false);
    private BackendProbe.Result port = BackendProbe.Result.OPEN;
    private int seconds;
    private int probes;
    private String reported = "none";

    /** Each is a Raft write. */
    private final List<String> changes = new ArrayList<>();

    /** Takes a sample with these counts every 5 s. */
    private void run(int durationSeconds, BackendCounters counted) {
        for (int end = seconds + durationSeconds; seconds < end; seconds += 5) {
            Instant now = Instant.ofEpochSecond(seconds);
            health.count(counted, targets, now);
            if (health.needsProbe()) {
                probes++;
                health.probed(port, now);
            }
            BackendFailure failure = health.failure(now);
            String text =
                    failure == null ? "none" : failure.getKind() + (failure.getMaybeStarting() ? " starting" : "");
            if (!text.equals(reported)) {
                reported = text;
                changes.add(text + " at " + seconds);
            }
        }
    }

    @Test
    void aFewErrorsAreNoOutage() {
        run(15, UNAVAILABLE);
        run(120, IDLE);
        for (int i = 0; i < 10; i++) {
            run(15, UNAVAILABLE);
            run(5, new BackendCounters(1, 100, 503, 5, 0, 100));
        }
        run(5, INVALID);
        run(300, IDLE);
        assertThat(changes).isEmpty();
    }

    @Test
    void aRequestCanceledDuringTheStartIsNoOutage() {
        run(5, new BackendCounters(0, 0, 0, 1, 1, 0));
        run(300, IDLE);
        assertThat(changes).isEmpty();
    }

    @Test
    void anOutageIsOneReportThatEndsWithoutARequest() {
        run(60, UNAVAILABLE);
        run(30, UNANSWERED);
        run(10, INVALID);
        run(120, IDLE);
        assertThat(changes).containsExactly("ERROR_STATUS at 20", "none at 140");
    }

    @Test
    void aRequestEachMinuteSeesOneOutage() {
        for (int i = 0; i < 10; i++) {
            run(5, UNAVAILABLE);
            run(55, IDLE);
        }
        run(5, SERVED);
        assertThat(changes).containsExactly("ERROR_STATUS at 120", "none at 600");
    }

    @Test
    void aClosedPortIsProbedUntilItOpens() {
        run(60, IDLE);
        assertThat(probes).isZero();
        port = BackendProbe.Result.REFUSED;
        run(5, UNANSWERED);
        run(595, IDLE);
        port = BackendProbe.Result.OPEN;
        run(5, IDLE);
        probes = 0;
        run(60, IDLE);
        assertThat(changes).containsExactly("REFUSED at 80", "none at 660");
        assertThat(probes).isZero();
    }

    @Test
    void aTaskOnDockerIsProbedWithoutARequest() {
        targets = new ProxyTargets(Set.of("other"), true, 2);
        port = BackendProbe.Result.REFUSED;
        run(60, IDLE);
        run(5, UNANSWERED);
        run(295, IDLE);
        port = BackendProbe.Result.OPEN;
        run(40, IDLE);
        port = BackendProbe.Result.REFUSED;
        run(60, IDLE);
        assertThat(changes).containsExactly("REFUSED starting at 20", "REFUSED at 60", "none at 360", "REFUSED at 420");
    }

    @Test
    void aPortThatNeverSpokeHttpFailsUntilItsTasksChange() {
        run(5, INVALID);
        run(595, IDLE);
        targets = new ProxyTargets(targets.addresses(), false, 2);
        run(60, IDLE);
        run(5, new BackendCounters(0, 1, 400, 0, 0, 0));
        run(595, IDLE);
        run(5, SERVED);
        assertThat(changes).containsExactly("INVALID_RESPONSE at 20", "none at 600", "TLS at 680", "none at 1260");
    }

    @Test
    void aServiceWithoutTasksIsNotProbed() {
        targets = new ProxyTargets(Set.of(), false, 2);
        run(60, UNANSWERED);
        assertThat(changes).containsExactly("NO_TASK at 25");
        assertThat(probes).isZero();
    }
}
