package io.skep.e2e.container;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests which OCI runtime runs the containers of a host with the default configuration, and what the user is told. */
class DefaultRuntimeTest {
    private static final String WITHOUT_SECRETS = """
            #!/bin/sh
            ! grep -qs /run/secrets/ config.json || { echo cannot mount secrets >&2; exit 1; }
            exec /usr/bin/crun "$@"
            """;

    private static final String REASON = "runtime crun failed its check: a test container failed: cannot mount secrets";

    private final Lab lab = new Lab("oci");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost host = lab.add(1);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void usesCrunUntilItFailsAndThenRunc() throws IOException {
        host.startWithContainers();
        host.load(lab.image());
        swarm.init(host);
        host.docker(
                        "secret",
                        "create",
                        "word",
                        Files.writeString(host.directory().resolve("word"), "hush")
                                .toString())
                .expect();
        String first = runTask("first");
        assertThat(runtimeOf(first)).isEqualTo("crun");
        assertThat(info()).startsWith("crun ").doesNotContain("runtime");
        assertThat(doctor()).containsPattern("OK +runtime +crun ran a test container");

        Path faulty = Files.writeString(host.directory().resolve("crun"), WITHOUT_SECRETS);
        String flag = "--add-runtime=crun=" + Files.setAttribute(faulty, "unix:mode", 0700);
        host.stop();
        host.startWithContainers(flag);
        assertThat(runtimeOf(runTask("second"))).isEqualTo("runc");
        assertThat(host.docker("exec", first, "cat", "/run/secrets/word").expect())
                .isEqualTo("hush");
        assertThat(info()).startsWith("runc ").contains("WARNING: " + REASON + "; new containers use runc");
        assertThat(host.log()).content().contains(REASON);
        assertThat(doctor(flag)).containsPattern("WARN +runtime +" + REASON + "; skepd uses runc");
        assertThat(doctor(flag, "--default-runtime=crun")).containsPattern("FAIL +runtime +" + REASON);
    }

    private String runTask(String service) {
        swarm.createService(host, service, "--secret=word", "--init", "--limit-memory=64m");
        swarm.awaitRunning(host, service, 1);
        String container = host.docker("ps", "-q", "--no-trunc", "--filter=name=" + service)
                .expect();
        assertThat(host.docker("exec", container, "cat", "/run/secrets/word").expect())
                .isEqualTo("hush");
        return container;
    }

    /** Does not ask the daemon: the two runtimes name their state files differently. */
    private String runtimeOf(String container) {
        List<String> state =
                host.exec("ls", "/run/containerd/runc/skep/" + container).lines();
        return state.contains("status") ? "crun" : state.contains("state.json") ? "runc" : state.toString();
    }

    private String info() {
        return host.docker("info", "--format", "{{.DefaultRuntime}} {{.Warnings}}")
                .expect();
    }

    private String doctor(String... flags) {
        List<String> command = new ArrayList<>(List.of(System.getProperty("skep.home") + "/bin/skep", "doctor"));
        command.addAll(List.of(flags));
        Shell.Result result = host.exec(command.toArray(String[]::new));
        return result.out() + result.err();
    }
}
