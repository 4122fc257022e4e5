package io.skep.e2e.container;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests a host whose containerd 1 is replaced by containerd 2, whose shim it cannot use, and the reverse. */
class ContainerdUpgradeTest {
    private static final Path OLD = Path.of("/usr/bin");
    private static final Path NEW = Path.of(System.getProperty("skep.newer.docker"), "usr/bin");
    private static final String STATE = "--format={{.State.Status}} {{.State.Pid}} {{.State.StartedAt}}";

    private final Lab lab = new Lab("ctrd");
    private final LabHost host = lab.add(1);
    private final Path programs = host.directory().resolve("bin");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void containersKeepRunningAndNewOnesStart() throws IOException {
        install(OLD);
        start();
        host.docker("run", "-d", "--name=old", "bb:1", "sh", "-c", "trap 'echo bye; exit 5' TERM; sleep 1d & wait")
                .expect();
        String state = host.docker("inspect", STATE, "old").expect();

        install(NEW);

        assertThat(host.docker("run", "--rm", "bb:1", "echo", "new").expect()).isEqualTo("new");
        assertThat(host.docker("exec", "old", "echo", "here").expect()).isEqualTo("here");
        assertThat(host.docker("inspect", STATE, "old").expect()).isEqualTo(state);
        Await.until(
                "the new version is shown",
                LabSwarm.SOON,
                () -> components().matches("(?s).*containerd v?2\\..*"),
                this::components);

        // A daemon that adopts the containerd of a killed one checks it too.
        String pid = containerdPid();
        host.kill();
        host.restart();
        assertThat(host.docker("inspect", STATE, "old").expect()).isEqualTo(state);
        assertThat(containerdPid()).isEqualTo(pid);
        host.kill();
        install(NEW);
        host.restart();
        assertThat(host.docker("inspect", STATE, "old").expect()).isEqualTo(state);
        assertThat(containerdPid()).isNotEqualTo(pid);

        Files.delete(programs.resolve("containerd"));
        Files.setAttribute(Files.writeString(programs.resolve("containerd"), "#!/bin/sh\nexit 1\n"), "unix:mode", 0700);
        Await.until(
                "the node reports the broken program",
                LabSwarm.SOON.multipliedBy(2),
                () -> host.docker("info").toString().contains("does not run"),
                () -> host.docker("info").toString());
        assertThat(host.skep("doctor").out())
                .containsPattern("FAIL +containerd +containerd was replaced by a program that does not run")
                .doesNotContainPattern("OK +containerd");

        host.docker("stop", "old").expect();
        assertThat(host.docker("inspect", "--format={{.State.ExitCode}}", "old").expect())
                .isEqualTo("5");
        assertThat(host.docker("logs", "old").expect()).isEqualTo("bye");
    }

    /** Debian's containerd takes the place of Docker's package, and would kill the containers of a later shim. */
    @Test
    void containersSurviveADowngrade() throws IOException {
        install(NEW);
        start();
        host.docker("run", "-d", "--name=old", "--stop-signal=KILL", "bb:1", "sleep", "1d")
                .expect();
        String state = host.docker("inspect", STATE, "old").expect();

        install(OLD);

        assertThat(host.docker("run", "--rm", "bb:1", "echo", "new").expect()).isEqualTo("new");
        assertThat(host.docker("exec", "old", "echo", "here").expect()).isEqualTo("here");
        host.stop();
        host.restart();
        assertThat(host.docker("inspect", STATE, "old").expect()).isEqualTo(state);

        host.docker("stop", "old").expect();
        host.stop();
        host.restart();
        host.docker("start", "old").expect();
        assertThat(components()).containsPattern("containerd v?1\\.");
    }

    private void start() {
        host.startWithContainers(List.of("env", "PATH=" + programs + ":" + System.getenv("PATH")));
        host.load(lab.image());
    }

    /** Replaces the files as dpkg does. */
    private void install(Path source) throws IOException {
        Files.createDirectories(programs);
        for (String name : List.of("containerd", "containerd-shim-runc-v2")) {
            Path fresh = Files.copy(source.resolve(name), programs.resolve(name + ".dpkg-new"));
            Files.move(fresh, programs.resolve(name), StandardCopyOption.ATOMIC_MOVE);
        }
    }

    private String components() {
        return host.docker("version", "--format={{range .Server.Components}}{{.Name}} {{.Version}}\n{{end}}")
                .expect();
    }

    private String containerdPid() {
        return host.exec("cat", "/run/skep/containerd/containerd.pid").expect();
    }
}
