package io.skep.provision.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Which processes {@code docker-facts.sh} takes for a Docker Engine. The real dockerd is in these states for
 * milliseconds only, so a shell of that name stands in for it.
 */
@Tag("privileged")
final class RunningEnginesTest {
    /** {@code start} returns when the process has written to the FIFO {@code ready}, and sets {@code started}. */
    private static final String SETUP = """
            cp /bin/sh dockerd
            mkfifo ready never
            exec 3<>ready
            idle='echo >&3; read -r _ <never'
            start() { "$@" >/dev/null 2>&1 & started=$!; read -r _ <&3; }
            """;

    @TempDir
    Path directory;

    @Test
    void ignoresAChildOfTheEngine() throws Exception {
        assertReportsOnlyTheEngine("start ./dockerd -c \"($idle) & wait\"; engine=$started");
    }

    @Test
    void ignoresShortCommands() throws Exception {
        assertReportsOnlyTheEngine("""
                start ./dockerd -c "$idle" --config-file /etc/docker/daemon-v.json; engine=$started
                for flag in --version -v --validate --help; do start ./dockerd -c "$idle" $flag; done
                """);
    }

    @Test
    void ignoresAnEngineInOtherNamespaces() throws Exception {
        assertReportsOnlyTheEngine("""
                start ./dockerd -c "$idle"; engine=$started
                start unshare --net ./dockerd -c "$idle"
                """);
    }

    @Test
    void ignoresAProcessThatExitsWhileItIsExamined() throws Exception {
        assertReportsOnlyTheEngine("""
                start ./dockerd -c "$idle"; engine=$started
                start ./dockerd -c "$idle"
                systemctl() {
                  [ "$pid" = "$started" ] || return 0
                  kill -KILL "$pid"
                  while readlink "/proc/$pid/ns/net" >/dev/null; do :; done
                }
                """);
    }

    /** Runs the scenario, which sets {@code engine} to a process ID, in a PID namespace that ends with it. */
    private void assertReportsOnlyTheEngine(String scenario) throws IOException, InterruptedException {
        String script =
                HostScripts.load("docker-facts") + SETUP + scenario + "\necho \"engine $engine\"; running_engines";
        Process process = new ProcessBuilder(
                        "unshare", "--pid", "--fork", "--mount-proc", "--cgroup", "timeout", "60", "sh", "-euc", script)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

        assertThat(process.waitFor()).as(output).isZero();
        FactLines facts = new FactLines(output);
        assertThat(facts.all("docker-running")).isEqualTo(List.of(facts.text("engine")));
    }
}
