package io.skep.e2e.container;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares what a process sees in a Docker Swarm task and in a Skep task, on the same containerd and runtime. The
 * probe, the cases and the stated differences are in {@code src/test/data/process}. {@code bin/trial process-compare}
 * runs them with AppArmor and cgroup v2.
 */
class ProcessViewTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(5);
    private static final String TOOL =
            Path.of(System.getProperty("skep.home"), "testing/lib/process-view").toString();

    /** Under nohup, runc passes the ignored SIGHUP on to some containers of either engine. */
    private static final String DEFAULT_HANGUP = "--default-signal=HUP";

    private final Lab lab = new Lab("pview");

    @AfterEach
    void close() {
        lab.close();
    }

    @ParameterizedTest
    @ValueSource(strings = {"runc", "crun"})
    void aProcessSeesTheSameAsInDocker(String runtime) {
        LabHost docker = lab.addNewerDocker(1);
        LabHost skep = lab.addNewerDebian(2);
        String[] flags = {"--add-runtime=crun=/usr/bin/crun", "--default-runtime=" + runtime};

        CompletableFuture<String> expected = CompletableFuture.supplyAsync(() -> {
            docker.start(List.of("env", DEFAULT_HANGUP), EngineKind.DOCKER, flags);
            return record(docker);
        });
        // Socket activation sets LISTEN_FDS. If crun inherits it, each container gets a descriptor of the shim.
        skep.startWithContainers(
                List.of("env", DEFAULT_HANGUP, "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1", "LISTEN_FDS=1"), flags);
        String actual = record(skep);

        Shell.run(TOOL, "compare", expected.join(), actual).expect();
        assertThat(Path.of(actual))
                .content()
                .contains(
                        "files can run /mnt/config.sh: yes",
                        "no-new-privileges can signal a child: yes",
                        "stop-signal stopped by: USR1");
    }

    private String record(LabHost host) {
        new LabSwarm(lab).init(host);
        String file = host.directory().resolve("facts").toString();
        Shell.run(
                        TIMEOUT,
                        Map.of(),
                        List.of(
                                TOOL,
                                "record",
                                host.directory().resolve("docker.sock").toString(),
                                file))
                .expect();
        return file;
    }
}
