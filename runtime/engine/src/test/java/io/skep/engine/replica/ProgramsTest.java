package io.skep.engine.replica;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ProgramsTest {
    @Test
    void aProcessThatHangsAtItsStartIsReplacedAndNeverRunsTheCommand(@TempDir Path directory) throws IOException {
        Path runs = directory.resolve("runs");
        ProcessBuilder builder = new ProcessBuilder(Programs.gated("sh", "-c", "echo ran >>\"$0\"", runs.toString()));
        AtomicBoolean first = new AtomicBoolean(true);
        CompletableFuture<Boolean> thawed = new CompletableFuture<>();
        CompletableFuture<Process> late = new CompletableFuture<>();

        Process process = Programs.start(
                () -> {
                    boolean hangs = first.getAndSet(false) && thawed.join();
                    Process started = builder.start();
                    if (hangs) {
                        late.complete(started);
                    }
                    return started;
                },
                Duration.ofSeconds(2));
        assertThat(process.onExit().join().exitValue()).isZero();
        thawed.complete(true);

        assertThat(late.join().onExit().join().exitValue()).isNotZero();
        assertThat(runs).hasContent("ran");
    }
}
