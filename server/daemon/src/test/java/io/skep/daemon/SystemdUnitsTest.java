package io.skep.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.config.DaemonArguments;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Verifies the shipped unit files with systemd. {@link SkepdTest} covers the daemon's behaviour under them. */
@Tag("privileged")
class SystemdUnitsTest {
    private static final Path UNITS = Path.of("../../packaging/systemd");

    @TempDir
    private Path directory;

    @Test
    void unitsPassSystemdVerification() throws Exception {
        // The only difference from an installed Skep is the path of the binary.
        Path program = Path.of("../../bin/skepd").toRealPath();
        for (String unit : List.of("skepd.service", "skepd.socket")) {
            String text = Files.readString(UNITS.resolve(unit)).replace("/usr/bin/skepd", program.toString());
            Files.writeString(directory.resolve(unit), text);
        }
        assertNothingWrong();
        Path more = Files.createDirectory(directory.resolve("skepd.socket.d")).resolve("beside-docker.conf");
        Files.copy(UNITS.resolve("beside-docker.conf"), more);
        assertNothingWrong();
    }

    private void assertNothingWrong() throws Exception {
        TestProcess verdict = TestProcess.run(
                "systemd-analyze",
                "verify",
                directory.resolve("skepd.service").toString(),
                directory.resolve("skepd.socket").toString());
        assertThat(verdict.exitCode()).as(verdict.output()).isZero();
        assertThat(verdict.lines()).noneMatch(line -> line.contains("skepd."));
    }

    /** Containers inherit the service's resource limits. */
    @Test
    void theServiceChangesOnlyTheLimitOfProcesses() throws Exception {
        assertThat(Files.readAllLines(UNITS.resolve("skepd.service")))
                .filteredOn(line -> line.startsWith("Limit"))
                .containsExactly("LimitNPROC=infinity");
    }

    @Test
    void theServiceTakesTheSocketAndItsFlagsAreKnown() throws Exception {
        List<String> command = Files.readAllLines(UNITS.resolve("skepd.service")).stream()
                .filter(line -> line.startsWith("ExecStart="))
                .map(line -> List.of(line.substring("ExecStart=".length()).split(" ", -1)))
                .findFirst()
                .orElseThrow();
        assertThat(command).startsWith("/usr/bin/skepd").containsSubsequence("-H", "fd://");
        assertThat(DaemonArguments.parse(command.subList(1, command.size())).validate())
                .isFalse();
    }

    @Test
    void socketsAreNumberedAndNamedAsSystemdDoes() {
        ServiceManager two =
                ServiceManager.of(Map.of("LISTEN_PID", "7", "LISTEN_FDS", "2", "LISTEN_FDNAMES", "a:b"), 7);
        assertThat(two.select(""))
                .containsExactly(new ServiceManager.Socket(3, "a"), new ServiceManager.Socket(4, "b"));
        assertThat(two.select("b")).containsExactly(new ServiceManager.Socket(4, "b"));
        assertThat(two.select("3")).containsExactly(new ServiceManager.Socket(3, "a"));
        assertThat(two.select("5")).isEmpty();
        assertThat(ServiceManager.of(Map.of("LISTEN_PID", "7", "LISTEN_FDS", "1"), 7)
                        .sockets())
                .containsExactly(new ServiceManager.Socket(3, "unknown"));
    }

    @Test
    void ignoresSocketsForAnotherProcess() {
        assertThat(ServiceManager.of(Map.of("LISTEN_PID", "7", "LISTEN_FDS", "2"), 8)
                        .sockets())
                .isEmpty();
        assertThat(ServiceManager.of(Map.of("LISTEN_PID", "7", "LISTEN_FDS", "many"), 7)
                        .sockets())
                .isEmpty();
    }
}
