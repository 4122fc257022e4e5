package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.ApiVersion;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.HttpLoad;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/** Upgrades from the last release: of three managers under traffic, and of stacks with a history. */
@Order(2)
class UpgradeTest {
    private static final String SERVER =
            "mkdir /www; hostname >/www/name; httpd -f -p 80 -h /www & trap 'kill $!; exit 0' TERM; wait";
    private static final EarlierRelease RELEASE = EarlierRelease.LAST;

    private final Lab lab = new Lab("upgr");
    private final LabSwarm swarm = new LabSwarm(lab);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void threeManagersLoseNoRequestAndWorkWhileMixed() throws Exception {
        form();
        LabHost first = lab.host(1);
        LabHost second = lab.host(2);
        LabHost third = lab.host(3);
        RELEASE.skep(first, "volume", "policy", "pinned").expect();
        swarm.createService(first, "store", "--mount", "src=data,dst=/data");
        swarm.awaitRunning(first, "store", 1);
        first.docker("exec", "store.1", "sh", "-c", "echo row >/data/rows").expect();
        List<String> containers = containers("store");
        deployByDocker(first, "notes");

        try (HttpLoad load = new HttpLoad(lab.hosts())) {
            upgrade(second);
            useFeatures("a", second, first);

            // The first manager led; now either release may.
            upgrade(first);
            useFeatures("b", third, first);
            deployProject(first).expect();
            swarm.awaitLogs(third, "app_job", "shipped");
            deployByDocker(first, "wiki");
            assertThat(RELEASE.skep(third, "stack", "history", "app").expect()).contains("succeeded");

            upgrade(third);
            load.stopAndJoin();
            assertThat(load.failures).isEmpty();
            assertThat(load.answered).hasValueGreaterThan(100);
        }

        assertThat(containers("store")).hasSize(1).isEqualTo(containers);
        assertThat(third.docker("exec", "store.1", "cat", "/data/rows").expect())
                .isEqualTo("row");
        assertThat(third.skep("volume", "ls").expect()).containsPattern("data +pinned +upgr[123] +current");
        assertThat(third.docker("secret", "ls", "--format", "{{.Name}}").lines())
                .containsExactlyInAnyOrder("secret-a", "secret-b");
        assertThat(get(first, "/skep/data")).contains("notes_app", "wiki_app");
        assertThat(get(third, "/skep/stacks/app/source")).contains("compose.yaml");
        theDataOfANewerReleaseIsRefused(third);
    }

    private void deployByDocker(LabHost manager, String stack) throws IOException {
        Path file = Files.writeString(lab.state().resolve(stack + ".yaml"), """
                version: "3.8"
                services:
                  app: {image: "bb:1", command: sleep 3600, stop_grace_period: 100ms, volumes: ["%s:/data"]}
                """.formatted(
                        Files.createDirectory(lab.state().resolve(stack))));
        manager.docker("stack", "deploy", "--detach", "--resolve-image=never", "-c", file.toString(), stack)
                .expect();
        swarm.awaitRunning(manager, stack + "_app", 1);
    }

    private List<String> containers(String service) {
        return lab.hosts().stream()
                .flatMap(host -> host.docker("ps", "-q", "--filter=name=" + service).lines().stream())
                .toList();
    }

    @Test
    void stacksKeepTheirTasksTheirHistoryAndTheirCopy() throws Exception {
        LabHost manager = lab.add(1);
        manager.startRelease(RELEASE.skepd());
        manager.load(lab.image());
        swarm.init(manager, "--dispatcher-heartbeat", "30s");
        for (String version : List.of("1", "2")) {
            RELEASE.skep(manager, deployment("plain", version)).expect();
            RELEASE.skep(manager, deployment("safe", version, "--safe")).expect();
        }
        manager.docker("exec", "safe_app.1", "sh", "-c", "echo newer >>/data/rows")
                .expect();
        List<String> containers = containers("_app");

        upgrade(manager);
        assertThat(manager.skep(deployment("plain", "2")).expect()).contains("Stack plain is up to date.");
        assertThat(manager.skep(deployment("safe", "2", "--safe")).expect()).contains("Stack safe is up to date.");
        assertThat(RELEASE.skep(manager, deployment("plain", "2")).expect()).contains("Stack plain is up to date.");
        assertThat(containers("_app")).hasSize(2).isEqualTo(containers);

        manager.skep("stack", "rollback", "plain").expect();
        assertThat(contents(manager, "plain")).containsExactly("1", "token-1", "word-1", "1", "2", "1");

        assertThat(manager.skep("stack", "history", "safe").expect())
                .containsPattern("safe.before-2 .* skep stack rollback safe --to 1 --data");
        manager.skep("stack", "rollback", "safe", "--data").expect();
        assertThat(contents(manager, "safe")).containsExactly("1", "token-1", "word-1", "1", "1");
        String replaced = manager.docker("volume", "ls", "-q", "--filter=name=safe_data.replaced-")
                .expect();
        assertThat(manager.docker(
                                "run", "--rm", "--network=none", "-v", replaced + ":/data", "bb:1", "cat", "/data/rows")
                        .lines())
                .containsExactly("1", "2", "newer");
    }

    /** Writes a version of a project whose every start adds a row, and returns the arguments that deploy it. */
    private String[] deployment(String stack, String version, String... flags) throws IOException {
        Path directory = lab.state().resolve(stack);
        Files.writeString(Files.createDirectories(directory.resolve("conf")).resolve("word"), "word-" + version + "\n");
        Files.writeString(Files.createDirectories(directory.resolve("settings")).resolve("app.ini"), "a=1\n");
        Files.writeString(directory.resolve("token"), "token-" + version + "\n");
        Path file = Files.writeString(directory.resolve("compose.yaml"), """
                services:
                  app:
                    image: bb:1
                    command: sh -c 'echo $$VERSION >>/data/rows; touch /ready; exec sleep 3600'
                    environment: {VERSION: "%s"}
                    healthcheck: {test: test -e /ready, interval: 500ms, retries: 20}
                    secrets: [token]
                    volumes: ["data:/data", "./conf:/conf:ro", "./settings:/settings"]
                    stop_grace_period: 100ms
                    deploy: {update_config: {monitor: 500ms}, restart_policy: {delay: 500ms}}
                volumes: {data: {}}
                secrets: {token: {file: ./token}}
                """.formatted(version));
        return Stream.concat(
                        Stream.of("stack", "deploy", "--resolve-image=never", "-c", file.toString()), Stream.of(flags))
                .toArray(String[]::new);
    }

    /** Returns the version of a stack's spec, of its secret and of its shipped file, and then its rows. */
    private static List<String> contents(LabHost manager, String stack) {
        return manager.docker(
                        "exec",
                        stack + "_app.1",
                        "sh",
                        "-c",
                        "echo $VERSION; cat /run/secrets/token /conf/word /data/rows")
                .lines();
    }

    private Shell.Result deployProject(LabHost manager) throws IOException {
        Files.writeString(
                Files.createDirectories(lab.state().resolve("app/conf")).resolve("word"), "shipped\n");
        Path file = Files.writeString(lab.state().resolve("app/compose.yaml"), """
                services:
                  job: {image: "bb:1", command: cat /conf/word, volumes: ["./conf:/conf:ro"], deploy: {mode: replicated-job}}
                """);
        return manager.skep("stack", "deploy", "--resolve-image=never", "-c", file.toString());
    }

    private void form() {
        for (int i = 1; i <= 3; i++) {
            LabHost host = lab.add(i);
            host.startRelease(RELEASE.skepd());
            host.load(lab.image());
            if (i == 1) {
                // Other tests share the processors, and a restart must not count as a lost node.
                swarm.init(host, "--dispatcher-heartbeat", "30s");
            } else {
                swarm.join(host, "manager");
            }
        }
        LabHost first = lab.host(1);
        first.docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--name=web",
                        "--replicas=3",
                        "--publish=" + HttpLoad.PORT + ":80",
                        "--health-cmd=wget -q -O /dev/null http://127.0.0.1/name",
                        "--health-interval=1s",
                        "--update-order=start-first",
                        "--update-parallelism=0",
                        "--update-monitor=1s",
                        "bb:1",
                        "sh",
                        "-c",
                        SERVER)
                .expect();
        swarm.awaitRunning(first, "web", 3);
        lab.hosts().forEach(host -> HttpLoad.awaitServers(host, 3));
    }

    private static String get(LabHost manager, String path) {
        try {
            return manager.api().send("GET", path, "", LabSwarm.SOON).body().strip();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void upgrade(LabHost host) {
        host.stop();
        host.startWithContainers();
        Await.untilEquals(
                host.name() + " is a manager again",
                LabSwarm.SOON,
                "active true",
                () -> host.docker("info", "-f", "{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}")
                        .expect());
        swarm.assertAllReady(host);
    }

    /** Uses each feature through one manager, and checks its effect through a manager of the other release. */
    private void useFeatures(String round, LabHost one, LabHost other) throws IOException {
        Path context = Files.createDirectory(lab.state().resolve(round));
        Path data = Files.writeString(context.resolve("data"), round);
        Files.writeString(context.resolve("Dockerfile"), "FROM bb:1\nCOPY data /built\n");
        String image = "localhost:5000/app:" + round;
        one.skep("registry", "up").expect();
        one.docker("build", "-q", "-t", image, context.toString()).expect();
        Await.until(
                "the registry takes the image",
                LabSwarm.SOON,
                () -> one.docker("push", "-q", image).status() == 0,
                () -> one.docker("push", image).err());
        one.docker("secret", "create", "secret-" + round, data.toString()).expect();
        one.docker("config", "create", "config-" + round, data.toString()).expect();
        one.docker("network", "create", "-d", "overlay", "net-" + round).expect();
        one.docker("service", "update", "--detach", "--network-add=net-" + round, "web")
                .expect();
        one.skep("access", "grant", "viewer-" + round, "viewer").expect();
        one.skep("access", "enable").expect();
        one.skep("net", "rotate-keys").expect();
        Await.untilEquals(
                "the update has completed",
                LabSwarm.SOON,
                "completed",
                () -> other.docker("service", "inspect", "-f", "{{with .UpdateStatus}}{{.State}}{{end}}", "web")
                        .expect());

        other.docker(
                        "service",
                        "create",
                        "--quiet",
                        "--name=job-" + round,
                        "--mode=global-job",
                        "--restart-delay=1s",
                        "--network=net-" + round,
                        "--secret=source=secret-" + round + ",target=/secret",
                        "--config=source=config-" + round + ",target=/config",
                        image,
                        "sh",
                        "-c",
                        "timeout 5 wget -q -O /dev/null http://web/name && cat /built /secret /config && echo")
                .expect();
        assertThat(one.docker("service", "logs", "--raw", "job-" + round).lines())
                .filteredOn(round.repeat(3)::equals)
                .hasSize(3);
        assertThat(other.skep("access", "ls").expect()).contains("viewer-" + round);
        assertThat(other.skep("why", "web").expect()).isEqualTo("web: 3/3 tasks running");
        for (int slot = 1; slot <= 3; slot++) {
            assertThat(one.docker("exec", "web." + slot, "echo", round).expect())
                    .isEqualTo(round);
            for (LabHost host : List.of(one, other)) {
                assertThat(get(host, "/v" + ApiVersion.NEWEST + "/containers/web." + slot + "/json"))
                        .as("a request in the newest API version reaches a node of either release")
                        .contains("\"Running\":true");
            }
        }
    }

    private static void theDataOfANewerReleaseIsRefused(LabHost host) throws IOException {
        host.stop();
        Files.writeString(host.directory().resolve("data/swarm/raft/feature-level"), "99\n");
        assertThat(host.exec(EngineKind.skepd(), "--data-root", host.directory() + "/data")
                        .expectFailure())
                .contains("the cluster uses feature level 99");
    }
}
