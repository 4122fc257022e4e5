package io.skep.containerd;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.linux.SearchPath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests what happens to a real containerd when its program changes. */
@Tag("privileged")
final class ContainerdProcessTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final Path directory = ContainerdFixture.createTempDirectory();
    private final Path program = directory.resolve("containerd");
    private final ContainerdFixture fixture;

    ContainerdProcessTest() throws IOException {
        install("1");
        fixture = new ContainerdFixture(directory, program.toString());
    }

    @AfterEach
    void close() throws IOException {
        fixture.close();
    }

    @Test
    void theFirstCallAfterAnUpgradeReachesTheNewProgram() throws IOException {
        long old = pid();
        assertThat(fixture.containerd.responds(TIMEOUT)).isTrue();
        assertThat(pid()).isEqualTo(old);

        install("22");

        assertThat(fixture.containerd.responds(TIMEOUT)).isTrue();
        assertThat(runningRelease()).isEqualTo("22");
        assertThat(ProcessHandle.of(old)).isEmpty();
    }

    @Test
    void theFirstCallWaitsUntilTheNewProgramListens() throws IOException {
        // A socket refuses connections between bind and listen.
        installScript("exec strace -D -f -o /dev/null -e trace=listen -e inject=listen:delay_enter=200000 "
                + SearchPath.find("containerd").orElseThrow() + " \"$@\"");

        assertThat(fixture.containerd.responds(TIMEOUT)).isTrue();
    }

    @Test
    void theProcessStaysWhileTheProgramIsMissingOrBroken() throws IOException {
        long old = pid();

        Files.delete(program);
        assertThat(fixture.containerd.responds(TIMEOUT)).isTrue();
        assertThat(fixture.process.programProblem()).contains("containerd is no longer installed");

        installScript("exit 7");
        assertThat(fixture.containerd.responds(TIMEOUT)).isTrue();
        assertThat(fixture.process.programProblem().orElseThrow()).endsWith("--version exited with status 7");
        assertThat(pid()).isEqualTo(old);

        install("22");
        assertThat(fixture.containerd.responds(TIMEOUT)).isTrue();
        assertThat(fixture.process.programProblem()).isEmpty();
        assertThat(runningRelease()).isEqualTo("22");
    }

    private void install(String release) throws IOException {
        installScript(
                "RELEASE=" + release + " exec " + SearchPath.find("containerd").orElseThrow() + " \"$@\"");
    }

    /** Replaces the file as dpkg does. */
    private void installScript(String line) throws IOException {
        Path fresh = Files.writeString(directory.resolve("containerd.dpkg-new"), "#!/bin/sh\n" + line + "\n");
        Files.move(Files.setAttribute(fresh, "unix:mode", 0700), program, StandardCopyOption.ATOMIC_MOVE);
    }

    private long pid() throws IOException {
        return Long.parseLong(Files.readString(directory.resolve("run/containerd/containerd.pid")));
    }

    private String runningRelease() throws IOException {
        return Files.readString(Path.of("/proc/" + pid() + "/environ")).replaceAll("(?s).*\\bRELEASE=(\\d+).*", "$1");
    }
}
