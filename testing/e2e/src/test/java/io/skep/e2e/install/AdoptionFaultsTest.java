package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.HttpLoad;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Interrupts the adoption of swarms with three managers at each step, under traffic. Run by bin/trial cluster-faults.
 */
@Tag("privileged")
@Tag("slow")
@EnabledIfSystemProperty(
        named = "skep.cluster.faults",
        matches = "true",
        disabledReason = "bin/test --long cluster-faults runs it")
final class AdoptionFaultsTest {
    /** Makes the copy of a volume end half done, with the death of the process that runs it. */
    private static final String CRASH_IN_COPY = """
            mkdir -p /usr/local/bin
            cat >/usr/local/bin/cp <<'END'
            #!/bin/bash
            [[ $* == */volumes/* ]] || exec /bin/cp "$@"
            rm /usr/local/bin/cp
            echo partial >"${@: -1}/partial"
            kill -9 $PPID
            END
            chmod +x /usr/local/bin/cp
            """;

    private static final String BREAK_SKEP = """
            mkdir -p /etc/systemd/system/skepd.service.d
            printf '[Service]\\nExecStartPre=/bin/false\\nRestart=no\\n' >/etc/systemd/system/skepd.service.d/broken.conf
            """;

    private static final String REPAIR_SKEP = "rm /etc/systemd/system/skepd.service.d/broken.conf";

    @Test
    void adoptsDocker28ThroughAFailureAtEachStep() throws IOException, InterruptedException {
        try (AdoptionLab swarm = new AdoptionLab("adf", 3)) {
            swarm.useNewerDocker();
            swarm.createSwarm(true);
            String options = "--unlock-key-file key --yes";
            DebianHost last = swarm.managers.getLast();
            try (HttpLoad traffic = swarm.startTraffic()) {
                for (String step : List.of(
                        "copying settings and images",
                        "adf1: demoting",
                        "adf1: replacing Docker",
                        "adf1: starting its tasks",
                        "adf2: replacing Docker",
                        "adf2: promoting")) {
                    swarm.killAt(step, options);
                }
                last.shell(CRASH_IN_COPY).expect();
                assertThat(swarm.adopt(1, options)).contains("adf3: replacing Docker", "The adoption is not finished");
                // The managers come back locked, as after a reboot.
                swarm.first().shell("systemctl restart skepd").expect();
                swarm.adopt(0, options);
                swarm.assertWhole(true);
                assertThat(swarm.inDatabase("ls /data")).isEqualTo("link\nrows");
                assertThat(swarm.adopt(0, options)).contains("already adopted");

                for (String step : List.of("adf1: stopping Skep", "adf2: starting Docker", "adf3: promoting")) {
                    swarm.killAt(step, options + " --undo");
                }
                assertThat(swarm.adopt(1, options)).contains("an undo was interrupted");
                swarm.adopt(0, options + " --undo");
                swarm.assertWhole(false);
                assertNoFailures(traffic);
            }
        }
    }

    @Test
    void adoptsDocker20AfterAnUndoFromEachStage() throws IOException, InterruptedException {
        try (AdoptionLab swarm = new AdoptionLab("adu", 3)) {
            swarm.createSwarm(false);
            try (HttpLoad traffic = swarm.startTraffic()) {
                swarm.killAt("adu1: replacing Docker", "--yes");
                undo(swarm);

                swarm.managers.forEach(host -> host.shell(BREAK_SKEP).expect());
                assertThat(swarm.adopt(1, "--yes")).contains("systemctl start skepd.service failed");
                undo(swarm);
                swarm.managers.forEach(host -> host.shell(REPAIR_SKEP).expect());

                swarm.managers.getLast().shell(CRASH_IN_COPY).expect();
                assertThat(swarm.adopt(1, "--yes")).contains("adu3: replacing Docker");
                undo(swarm);

                swarm.adopt(0, "--yes");
                swarm.assertWhole(true);
                assertNoFailures(traffic);
            }
        }
    }

    @Test
    void adoptsWithTheDefaultsOfDocker29() throws IOException, InterruptedException {
        try (AdoptionLab swarm = new AdoptionLab("adn", 1)) {
            swarm.useNewerDocker();
            swarm.useDefaultsOfDocker29();
            swarm.createSwarm(false);
            String pinned = swarm.pinByDigest();

            assertThat(swarm.adopt(0, "--yes")).contains("container kept is not part of a service");
            swarm.assertWhole(true);
            swarm.docker("run --rm --pull never " + pinned + " true");

            undo(swarm);
        }
    }

    private static void undo(AdoptionLab swarm) {
        swarm.adopt(0, "--undo --yes");
        swarm.assertWhole(false);
    }

    private static void assertNoFailures(HttpLoad traffic) throws InterruptedException {
        traffic.stopAndJoin();
        System.out.println("requests answered: " + traffic.answered);
        assertThat(traffic.answered).hasPositiveValue();
        assertThat(traffic.failures).isEmpty();
    }
}
