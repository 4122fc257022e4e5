package io.skep.engine.gate;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.wire.StackClaims;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ReplacementGateTest {
    @TempDir
    private Path directory;

    private ReplacementGate gate(StackClaims.Builder claims) {
        StackClaimStore store = new StackClaimStore(directory);
        store.replace(claims.build());
        return new ReplacementGate(store, directory.resolve("run"));
    }

    @Test
    void aNodeThatNobodyCanReplaceAsksNobody() throws InterruptedException {
        assertThat(gate(StackClaims.newBuilder()).refusal()).isEmpty();
    }

    @Test
    void aStartWaitsForTheAnswerWhichOutlastsTheDaemon() throws Exception {
        StackClaims.Builder claims = StackClaims.newBuilder().setReplaceable(true);
        ReplacementGate gate = gate(claims);
        FutureTask<Optional<String>> start = new FutureTask<>(gate::refusal);
        Thread thread = Thread.ofPlatform().start(start);
        while (thread.isAlive() && thread.getState() != Thread.State.TIMED_WAITING) {
            Thread.onSpinWait();
        }

        gate.close("replaced");
        assertThat(start.get(10, TimeUnit.SECONDS)).contains("replaced");
        assertThat(gate(claims).refusal()).contains("replaced");
        gate(claims).open();
        assertThat(gate(claims).refusal()).isEmpty();
    }
}
