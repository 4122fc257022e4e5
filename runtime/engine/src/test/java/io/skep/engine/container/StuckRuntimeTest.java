package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.HostConfig;
import io.skep.engine.runtime.Runtimes;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** Runtimes that hang or run a hook that hangs: the real runc behind a wrapper script. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(180)
@Tag("privileged")
final class StuckRuntimeTest {
    /** Marks the command lines of hanging processes. */
    private static final String HANGING = "1234567";

    private TestEngine engine;

    @BeforeAll
    void start() throws Exception {
        engine = new TestEngine();
        engine.runtimes = new Runtimes(
                Map.of(
                        "runc",
                        "runc",
                        "create",
                        script("create", "exec sleep " + HANGING),
                        "start",
                        script("start", "exec sleep " + HANGING),
                        "hook",
                        script(
                                "create",
                                "sed -i 's|^{|{\"hooks\":{\"createRuntime\":[{\"path\":\"/bin/sleep\",\"args\":[\"sleep\",\""
                                        + HANGING + "\"]}]},|' config.json")),
                "runc",
                Duration.ofSeconds(10));
        engine.restart();
    }

    /** Returns a runc wrapper that replaces or extends one subcommand. */
    private String script(String command, String instead) throws IOException {
        Path file = Files.createTempFile(engine.fixture.directory, "runtime", "");
        Files.writeString(file, """
                #!/bin/sh
                for word; do
                  if [ "$word" = %s ]; then
                    %s
                    break
                  fi
                done
                exec runc "$@"
                """.formatted(command, instead));
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
        return file.toString();
    }

    @AfterAll
    void stop() throws IOException {
        engine.close();
    }

    @Test
    void startTimesOutAndCleansUp() throws Exception {
        Map<Container, CompletableFuture<Void>> starts = new HashMap<>();
        for (String runtime : List.of("create", "start", "hook")) {
            Container stuck = engine.containers()
                    .create(
                            runtime,
                            TestEngine.createRequest(
                                    HostConfig.newBuilder().setRuntime(runtime).build(), "true"),
                            "");
            starts.put(stuck, CompletableFuture.runAsync(stuck::start, engine.instance.executor));
        }
        assertThat(engine.run(TestEngine.createRequest("echo", "others run"))).containsExactly("others run");
        starts.forEach((stuck, start) -> {
            assertThatThrownBy(start::join).hasMessageContaining("container runtime did not respond within 10 s");
            assertThat(stuck.record().getState().getStatus()).isEqualTo(ContainerStatus.CREATED);
            assertThat(stuck.record().getState().getError()).contains("did not respond");
        });
        engine.clear();
        for (Container stuck : starts.keySet()) {
            awaitEnd(stuck.id());
        }
        awaitEnd(HANGING);
    }

    /** Waits until no process has a word in its command line: a shim cleans up after its container is gone. */
    private static void awaitEnd(String word) throws Exception {
        try (Stream<Path> all = Files.list(Path.of("/proc"))) {
            List<ProcessHandle> left = all.map(each -> each.getFileName().toString())
                    .filter(each -> each.chars().allMatch(Character::isDigit))
                    .filter(each -> command(each).contains(word))
                    .flatMap(each -> ProcessHandle.of(Long.parseLong(each)).stream())
                    .toList();
            for (ProcessHandle each : left) {
                each.onExit().get();
            }
        }
    }

    private static String command(String pid) {
        try {
            return new String(Files.readAllBytes(Path.of("/proc", pid, "cmdline")), StandardCharsets.UTF_8);
        } catch (IOException e) {
            // The process has just exited.
            return "";
        }
    }
}
