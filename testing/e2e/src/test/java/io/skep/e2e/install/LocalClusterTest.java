package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.LabAddresses;
import io.skep.e2e.lab.LabLogs;
import io.skep.e2e.lab.Shell;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * Tests {@code skep up} and {@code skep down}, the first example in the README, without disturbing an existing local
 * cluster.
 */
class LocalClusterTest {
    private static final String STATE = "/var/tmp/skep-e2e-local";
    private static final String NET = LabAddresses.allocateSubnet();

    private static Shell.Result skep(String subcommand) {
        return Shell.run(
                Duration.ofMinutes(10),
                Map.of("SKEP_LOCAL_STATE", STATE, "SKEP_LOCAL_PREFIX", "local", "SKEP_LOCAL_NET", NET),
                List.of(System.getProperty("skep.home") + "/bin/skep", subcommand));
    }

    private static String logs() {
        return LabLogs.tails(Path.of(STATE), "*/engine.log");
    }

    @Test
    void upCreatesReachableClusterAndDownRemovesIt() {
        LabLogs.Source diagnostics = LabLogs.register(LocalClusterTest::logs);
        Shell.Result down;
        try {
            String report = skep("up").expect();
            assertThat(report).contains("hello, this is");
            String export = report.lines()
                    .filter(line -> line.contains("export DOCKER_HOST="))
                    .map(line -> line.substring(line.indexOf("export")))
                    .findFirst()
                    .orElseThrow();
            assertThat(Shell.run("bash", "-c", export + "; docker node ls --format '{{.Status}}'")
                            .lines())
                    .hasSize(6)
                    .containsOnly("Ready");
            // With cgroup v1, a paused container outlives SIGKILL.
            Shell.run("bash", "-c", export + "; docker pause $(docker ps -q)").expect();
        } finally {
            diagnostics.keep(logs());
            down = skep("down");
        }
        assertThat(down.expect()).isEqualTo("local cluster removed");
        assertThat(Path.of(STATE)).doesNotExist();
    }
}
