package io.skep.e2e.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * While ext4 discards its journal, an fsync in progress can succeed although its data is lost. No process may see that,
 * or the tests with disk faults blame Skep for the loss.
 */
class DiskFaultsTest {
    /** Appends and syncs until that fails, and records each result outside the disk. */
    private static final String WRITER = """
            use IO::Handle;
            chdir shift;
            open(LOG, ">", "data/log") && open(RESULTS, ">", "results") or die $!;
            syswrite(RESULTS, "x") while syswrite(LOG, "x") && LOG->sync;
            syswrite(RESULTS, "failed");
            """;

    @Test
    void onlyWritesThatNobodySawSyncedAreLost() {
        try (Lab lab = new Lab("dflt")) {
            LabHost host = lab.add(1, "--disk", "64M");
            // In a PID namespace of its own, as a container is.
            lab.hosts(
                    "start",
                    "1",
                    "--",
                    "unshare",
                    "--pid",
                    "--fork",
                    "perl",
                    "-e",
                    WRITER,
                    host.directory().toString());
            Await.untilContains(() -> shell(host, "cat results || true"), "x");
            shell(host, "echo unsynced >data/file");
            lab.losePower(List.of(host));
            host.powerOn();
            String results = shell(host, "cat results");
            assertThat(results).doesNotContain("failed");
            assertThat(shell(host, "cat data/log")).startsWith(results);
            assertThat(shell(host, "cat data/file || true")).isEmpty();

            shell(host, "echo before >data/early");
            lab.failDisks(List.of(host));
            assertThat(shell(host, "touch data/late 2>&1 || true")).contains("Input/output error");
            lab.losePower(List.of(host));
            host.powerOn();
            assertThat(shell(host, "cat data/early")).isEqualTo("before");
        }
    }

    private static String shell(LabHost host, String script) {
        return host.exec(
                        "sh",
                        "-c",
                        "cd \"$0\" || exit; " + script,
                        host.directory().toString())
                .expect()
                .strip();
    }
}
