package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests that data stored by earlier versions survives an upgrade. {@code src/test/data/make} creates the fixtures, one
 * for each format that has been on the main branch. {@code format-5} is from release 0.3.0 (aaa6facf);
 * {@code format-5-early} predates its last object kinds.
 */
@ExtendWith(FailureDiagnostics.class)
@EnabledIfSystemProperty(named = "os.arch", matches = "amd64", disabledReason = "the containers in the data are of x64")
class StoredDataTest {
    private static final Path DATA = Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data");

    @ParameterizedTest
    @CsvSource({
        "format-1, 1, 4",
        "format-2, 2, 4",
        "format-3, 3, 4",
        "format-4, 4, 6",
        "format-5-early, 5, 7",
        "format-5, 5, 9"
    })
    void readsDataOfEveryStoredFormat(String fixture, int format, int containers) throws Exception {
        // The stored data contains this host name prefix and subnet.
        try (Lab lab = Lab.onSubnet("stored", "10.97.0")) {
            LabHost host = lab.add(1);
            Path root = Files.createDirectories(host.directory().resolve("data"));
            Path file = DATA.resolve(fixture + ".tar.xz");
            Shell.run("tar", "-C", root.toString(), "--xattrs", "--xattrs-include=*", "-xJf", file.toString())
                    .expect();
            List<String> expected = Files.readAllLines(root.resolve("expected"));

            if (format < 4) {
                host.startWithContainers();
            } else {
                host.exec("mount", "--mkdir", "--bind", root + "/pool", "/run/pool")
                        .expect();
                host.startWithContainers("--shared-volume-root", "/run/pool");
            }

            Await.untilEquals(
                    "containers that run again",
                    Duration.ofSeconds(60),
                    containers,
                    () -> host.docker("ps", "-q", "-f", "status=running")
                            .lines()
                            .size());
            assertThat(Shell.run(DATA.resolve("describe").toString(), host.socket(), String.valueOf(format))
                            .lines())
                    .containsExactlyElementsOf(expected);
        }
    }
}
