package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Upgrades a node whose services and containers have ended in various ways, and checks that none of them starts. */
class IdleUpgradeTest {
    private static final String SERVICES = """
    x-app: &app {image: 'bb:1', init: true}
    services:
      setup: {<<: *app, command: 'true'}
      everywhere: {<<: *app, command: 'true', deploy: {mode: global}}
      once: {<<: *app, command: 'true', restart: 'no', deploy: {replicas: 2}}
      job: {<<: *app, command: 'true', deploy: {mode: replicated-job, restart_policy: {condition: none}}}
      stopped: {<<: *app, command: sleep 1000, restart: always, volumes: [/data]}
      none: {<<: *app, command: sleep 1000, deploy: {replicas: 0}}
      server: {<<: *app, command: sleep 1000, volumes: [/data]}
    """;

    @Test
    void anUpgradeStartsNothing() throws IOException {
        EarlierRelease release = EarlierRelease.LAST;
        try (Lab lab = new Lab("idle")) {
            LabHost host = lab.add(1);
            LabSwarm swarm = new LabSwarm(lab);
            host.startRelease(release.skepd());
            host.load(lab.image());
            swarm.init(host);
            Path file = Files.writeString(lab.state().resolve("compose.yaml"), SERVICES);
            release.skep(host, "stack", "deploy", "--resolve-image=never", "-c", file.toString(), "idle")
                    .expect();
            release.skep(host, "stop", "idle_stopped").expect();
            create(host, "failed", "--restart-condition=none");
            create(host, "spent", "--restart-max-attempts=1", "--restart-delay=1ms");
            host.docker("run", "-d", "--init", "--name=plain", "--restart=unless-stopped", "bb:1", "sleep", "1000")
                    .expect();
            host.docker("stop", "plain").expect();
            Await.untilEquals(
                    "the failures of two services",
                    LabSwarm.SOON,
                    3L,
                    () -> host.docker("service", "ps", "--format={{.CurrentState}}", "failed", "spent").lines().stream()
                            .filter(state -> state.startsWith("Failed"))
                            .count());
            List<String> before = tasks(host);
            String running = host.docker("ps", "-q").expect();

            host.stop();
            host.startRelease(EngineKind.skepd());
            // The new leader has gone through all services by the time that it has run a task.
            Await.untilSucceeds(() -> host.docker("node", "ls"));
            create(host, "later", "--restart-condition=none");
            swarm.awaitTaskError(host, "later", "non-zero exit");

            assertThat(tasks(host))
                    .filteredOn(task -> !task.startsWith("later"))
                    .isEqualTo(before);
            assertThat(host.docker("ps", "-q").expect()).isEqualTo(running);
        }
    }

    private static void create(LabHost host, String name, String... flags) {
        List<String> command = new ArrayList<>(List.of("service", "create", "-d", "--no-resolve-image"));
        command.addAll(List.of(flags));
        command.addAll(List.of("--name", name, "bb:1", "false"));
        host.docker(command.toArray(String[]::new)).expect();
    }

    private static List<String> tasks(LabHost host) {
        return host.docker("node", "ps", "--format={{.Name}} {{.ID}}", "self").lines().stream()
                .map(line -> line.replace("\\_", "").strip())
                .sorted()
                .toList();
    }
}
