package io.skep.e2e.container;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests Skep on a host with only cgroup v2. If this machine uses cgroup v1, the test host has no controllers, like a
 * single-board computer whose kernel disables them, and the warnings are tested instead.
 */
@Order(Integer.MAX_VALUE)
class CgroupV2Test {
    private static final String ONLY_UNIFIED =
            "umount -R /sys/fs/cgroup; mount -t cgroup2 cgroup2 /sys/fs/cgroup; exec \"$@\"";

    private final Lab lab = new Lab("unicg");

    @AfterEach
    void close() {
        lab.close();
    }

    @ParameterizedTest
    @ValueSource(strings = {"runc", "crun"})
    void appliesAvailableResourceLimits(String runtime) {
        // With cgroup v2, Debian 12's crun needs CAP_SYS_RESOURCE, which a test machine may lack.
        LabHost host = runtime.equals("crun") ? lab.addNewerDebian(1) : lab.add(1);
        host.startWithContainers(List.of("bash", "-c", ONLY_UNIFIED, "bash"), "--default-runtime=" + runtime);
        host.load(lab.image());
        assertThat(host.docker("info", "--format", "{{.CgroupVersion}} {{.DefaultRuntime}}")
                        .expect())
                .isEqualTo("2 " + runtime);
        assertThat(host.docker("info", "--format", "{{.Warnings}}").expect()).doesNotContain("failed its check");

        Shell.Result run = host.docker(
                "run",
                "-d",
                "--name=web",
                "-p=8080:80",
                "-m=64m",
                "--cpus=0.5",
                "--pids-limit=50",
                "bb:1",
                "sh",
                "-c",
                "echo hello >/www/index.html; exec httpd -f -p 80 -h /www");
        String id = run.expect();
        Await.untilEquals(
                "the published port is answered",
                LabSwarm.SOON,
                "hello",
                () -> Shell.run("curl", "-s", "-m", "2", "http://" + host.address() + ":8080/")
                        .out()
                        .strip());
        assertThat(host.docker("exec", "web", "cat", "/proc/self/cgroup").lines())
                .contains("0::/");
        String limits = host.docker("exec", "web", "sh", "-c", "cd /sys/fs/cgroup; cat memory.max cpu.max pids.max")
                .out();
        if (host.docker("info", "--format", "{{.MemoryLimit}}").expect().equals("true")) {
            assertThat(limits).isEqualTo("67108864\n50000 100000\n50\n");
        } else {
            assertThat(run.err().lines().filter(line -> line.contains("discarded")))
                    .hasSize(3);
            assertThat(host.docker("info").err() + host.docker("info").out())
                    .contains("WARNING: No memory limit support", "WARNING: No cpu shares support");
        }
        assertThat(host.docker("stats", "--no-stream", "--format", "{{.ID}} {{.NetIO}}", "web")
                        .expect())
                .startsWith(id.substring(0, 12))
                .doesNotContain(" 0B / 0B");
    }
}
