package io.skep.common;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The child is a shell that starts a process, prints its ID and then stays silent. */
@Timeout(60)
final class ChildJvmTest {
    private static final Duration LONG = Duration.ofMinutes(5);

    private Process child;
    private ProcessHandle grandchild;

    @BeforeEach
    void start() throws Exception {
        child = new ProcessBuilder("sh", "-c", "sleep 300 & echo $!; wait").start();
        grandchild = ProcessHandle.of(Long.parseLong(readLine(LONG))).orElseThrow();
    }

    @AfterEach
    void stop() {
        ChildJvm.kill(child);
    }

    @Test
    void anExchangeWithASilentChildTimesOutOrIsInterrupted() {
        assertThatThrownBy(() -> readLine(Duration.ofMillis(1))).isInstanceOf(TimeoutException.class);
        Thread.currentThread().interrupt();
        assertThatThrownBy(() -> readLine(LONG)).isInstanceOf(InterruptedException.class);
    }

    @Test
    void aFailedExchangeKeepsItsMessage() {
        assertThatThrownBy(() -> ChildJvm.exchange("pipe", LONG, () -> {
                    throw new IllegalArgumentException("invalid response");
                }))
                .isInstanceOf(IOException.class)
                .hasMessage("invalid response");
    }

    @Test
    void anInterruptedThreadStillKillsTheChildAndItsProcesses() {
        Thread.currentThread().interrupt();
        ChildJvm.kill(child);
        assertThat(Thread.interrupted()).isTrue();
        assertThat(child.isAlive()).isFalse();
        // A zombie has no command, and its new parent may never collect it.
        while (grandchild.info().command().isPresent()) {
            assertThat(Thread.interrupted()).as("timed out").isFalse();
            Thread.onSpinWait();
        }
    }

    private String readLine(Duration timeout) throws Exception {
        return ChildJvm.exchange("pipe", timeout, () -> child.inputReader(UTF_8).readLine());
    }
}
