package io.skep.proxy;

import static io.skep.proxy.ProbeMethod.CONNECT;
import static io.skep.proxy.ProbeMethod.GET;
import static io.skep.proxy.ProbeMethod.HALF_CLOSE;
import static io.skep.proxy.ProbeMethod.OPTIONS;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.wire.BackendFailure.Kind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProbeBackoffTest {
    private static final ProbeResult HUNG = ProbeResult.failed(Kind.NO_RESPONSE);

    private final Map<ProbeMethod, ProbeResult> responses = new EnumMap<>(ProbeMethod.class);
    private final List<ProbeMethod> sent = new ArrayList<>();
    private final Path file;
    private ProbeHistory history;
    private ProbeBackoff backoff;

    ProbeBackoffTest(@TempDir Path root) {
        file = root.resolve("probes");
        history = new ProbeHistory(file);
        backoff = new ProbeBackoff(history, "app");
    }

    private void restartDaemon() {
        history.save();
        history = new ProbeHistory(file);
        backoff = new ProbeBackoff(history, "app");
    }

    private void respond(int toGet, int toOptions) {
        responses.put(GET, ProbeResult.of(toGet));
        responses.put(OPTIONS, ProbeResult.of(toOptions));
    }

    private ProbeResult probe(long now) {
        return Objects.requireNonNull(backoff.probe(
                now,
                (method, _) -> {
                    sent.add(method);
                    return responses.getOrDefault(method, ProbeResult.PASSED);
                },
                false));
    }

    @Test
    void anAppThatDeniesEveryRequestGetsNoMoreAndItsHangIsFound() {
        respond(401, 401);
        assertThat(probe(0).failure()).isNull();
        responses.put(HALF_CLOSE, HUNG);
        assertThat(probe(20)).isEqualTo(HUNG);
        assertThat(sent).containsExactly(GET, OPTIONS, HALF_CLOSE, HALF_CLOSE);
    }

    @Test
    void aMethodThatAWorkingAppFailsIsNotUsed() {
        respond(403, 500);
        responses.put(HALF_CLOSE, HUNG);
        assertThat(probe(0).failure()).isNull();
        assertThat(probe(20).failure()).isNull();
        assertThat(sent).containsExactly(GET, OPTIONS, HALF_CLOSE, CONNECT);
        assertThat(backoff.findsHangs()).isFalse();
    }

    @Test
    void onlyANewOldestTaskGetsAnotherDeniedRequest() {
        respond(401, 200);
        for (String task : List.of("first", "first", "", "first", "second")) {
            restartDaemon();
            backoff.setOldestTask(task);
            var _ = probe(0);
        }
        assertThat(sent).containsExactly(GET, OPTIONS, OPTIONS, OPTIONS, OPTIONS, GET, OPTIONS);
    }

    @Test
    void aYearOfFalseSuspicionsCostsFewFailedLogins() {
        respond(401, 200);
        var _ = probe(0);
        sent.clear();
        for (long now = 0; now < 365 * 86_400; now += 30) {
            backoff.suspect();
            var _ = probe(now);
            sent.remove(OPTIONS);
        }
        assertThat(sent).containsOnly(GET).hasSize(11);
    }

    @Test
    void aRejectionFailsAndIsRequestedEverMoreRarely() {
        respond(200, 200);
        var _ = probe(0);
        respond(429, 429);
        List<Long> requested = new ArrayList<>();
        for (long now = 0; now < 2500; now += 10) {
            assertThat(probe(now)).isEqualTo(new ProbeResult(Kind.ERROR_STATUS, 429, false));
            if (sent.getLast() != CONNECT) {
                requested.add(now);
            }
        }
        assertThat(requested).containsExactly(0L, 30L, 150L, 630L, 1530L, 2430L);
        respond(200, 200);
        assertThat(probe(3330).failure()).isNull();
    }

    /** As in Transmission 4. */
    @Test
    void aLockoutThatAlsoRejectsOptionsIsFoundWithoutClients() {
        respond(401, 200);
        var _ = probe(0);
        respond(403, 403);
        var _ = probe(20);
        assertThat(probe(40).failure()).isEqualTo(Kind.ERROR_STATUS);
        respond(401, 200);
        assertThat(probe(70).failure()).isNull();
        var _ = probe(90);
        assertThat(sent.getLast()).isEqualTo(OPTIONS);
    }

    @Test
    void aDamagedHistoryIsReplaced() throws IOException {
        respond(401, 200);
        for (String damaged : List.of("401", "x\tGET\t\tapp", "401\tPOST\t\tapp", "\0\0\0")) {
            Files.writeString(file, damaged);
            restartDaemon();
            assertThat(backoff.hasPassed()).isFalse();
            var _ = probe(0);
            restartDaemon();
            assertThat(backoff.hasPassed()).isTrue();
        }
    }
}
