package io.skep.api.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.DockerCli;
import io.skep.api.EngineFixture;
import io.skep.api.FakeNode;
import io.skep.api.LogCapture;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests containers and builds on a disk that fills up and is freed again. */
@Timeout(120)
@Tag("privileged")
class FullDiskTest {
    private static final long FREE_BYTES_MIN = 30 << 20;
    private static final String COUNT = "n=0; while true; do n=$((n+1)); echo $n; echo $n >/now; sleep 0.01; done";

    @Test
    void containerKeepsRunningAndLoggingResumesWhenSpaceIsFreed() throws Exception {
        try (EngineFixture served = new EngineFixture("/skep-disk-test")) {
            served.importImage();
            Path disk = served.directory.resolve("data/engine/containers");
            run("mount", "-t", "tmpfs", "-o", "size=256k", "tmpfs", disk.toString());
            DockerCli docker = DockerCli.on(DockerCli.programs().findFirst().orElseThrow(), served.socket());
            try (LogCapture log = new LogCapture()) {
                docker.ok("run", "-d", "--name", "bee", "--network", "none", "bb", "sh", "-c", COUNT);
                while (number(docker.ok("logs", "--tail", "1", "bee")) < 3) {
                    Thread.onSpinWait();
                }
                Path filling = disk.resolve("filling");
                fill(filling);
                log.await("container bee: failed to write log, output is dropped: No space left on device");
                int full = number(docker.ok("exec", "bee", "cat", "/now"));
                while (number(docker.ok("exec", "bee", "cat", "/now")) < full + 50) {
                    Thread.onSpinWait();
                }
                assertThat(number(docker.ok("logs", "--tail", "1", "bee"))).isLessThanOrEqualTo(full);
                assertThat(docker.run("run", "--rm", "bb", "true").err()).contains("No space left on device");

                Files.delete(filling);
                while (number(docker.ok("logs", "--tail", "1", "bee")) <= full) {
                    Thread.onSpinWait();
                }
                assertThat(docker.ok("run", "--rm", "--network", "none", "bb", "echo", "again"))
                        .isEqualTo("again\n");
                List<Integer> kept = docker.ok("logs", "bee")
                        .lines()
                        .map(FullDiskTest::number)
                        .toList();
                assertThat(kept).isSorted().doesNotHaveDuplicates().startsWith(1, 2, 3);
                assertThat(log.others()).noneMatch(line -> line.contains("failed to write log"));
            } finally {
                docker.run("rm", "-f", "bee");
                run("umount", "-l", disk.toString());
            }
        }
    }

    @Test
    void buildsAndContainersReleaseDiskSpace() throws Exception {
        // A short name, because unix socket paths have a length limit.
        Path directory = Files.createTempDirectory(Path.of("/var/tmp"), "");
        Path disk = Files.createDirectory(directory.resolve("d"));
        Path context = Files.createDirectory(directory.resolve("context"));
        run("mkfs.ext4", "-q", "-m0", disk + ".img", "64M");
        run("mount", "-o", "loop", disk + ".img", disk.toString());
        try (EngineFixture served = new EngineFixture("/skep-filled-disk-test", new FakeNode(), disk)) {
            served.importImage();
            DockerCli docker = new DockerCli(
                    DockerCli.programs().findFirst().orElseThrow(),
                    Map.of("DOCKER_HOST", "unix://" + served.socket(), "DOCKER_BUILDKIT", "0"));
            Files.writeString(context.resolve("Dockerfile"), "FROM bb\nRUN cat /dev/zero >/all\n");

            assertThat(docker.run("build", "--network=none", context.toString()).out())
                    .contains("No space left");
            assertThat(served.engine.containers().all()).isEmpty();
            assertThat(disk.toFile().getUsableSpace()).isGreaterThan(FREE_BYTES_MIN);

            // Each zero takes six bytes in the log.
            for (String filling : List.of("cat /dev/zero >/all", "head -c 10000000 /dev/zero")) {
                docker.ok("run", "-d", "--name=full", "--network=none", "bb", "sh", "-c", filling);
                docker.ok("wait", "full");
                assertThat(disk.toFile().getUsableSpace()).as(filling).isLessThan(1 << 20);
                docker.ok("rm", "full");
                assertThat(disk.toFile().getUsableSpace()).as(filling).isGreaterThan(FREE_BYTES_MIN);
            }
        } finally {
            run("umount", "--lazy", disk.toString());
            AtomicFiles.deleteTree(directory);
        }
    }

    private static int number(String line) {
        return line.isBlank() ? 0 : Integer.parseInt(line.strip());
    }

    private static void run(String... command) throws IOException, InterruptedException {
        assertThat(new ProcessBuilder(command).inheritIO().start().waitFor()).isZero();
    }

    private static void fill(Path file) throws IOException {
        try (OutputStream out = Files.newOutputStream(file)) {
            while (true) {
                out.write(new byte[512]);
            }
        } catch (IOException e) {
            assertThat(e).hasMessage("No space left on device");
        }
    }
}
