package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.ApiVersion;
import io.skep.common.label.SkepLabel;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.HttpLoad;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.store.FeatureLevel;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/** Rolling upgrades of three managers under traffic, from the last release and from feature levels 6, 5 and 2. */
@Order(2)
class UpgradeTest {
    private static final String SERVER =
            "mkdir /www; hostname >/www/name; httpd -f -p 80 -h /www & trap 'kill $!; exit 0' TERM; wait";
    private static final String ALL_RUNNING = "web: 3/3 tasks running";
    private static final String[] PIN_VOLUMES = {"volume", "policy", "pinned"};
    private static final String[] NEW_GRANT = {
        "access", "grant", "anna", "operator", "--stack", "shop", "--allow", "ulimit:rtprio"
    };

    private final Lab lab = new Lab("upgr");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final Set<LabHost> upgraded = ConcurrentHashMap.newKeySet();

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void fromTheLastRelease() throws Exception {
        EarlierRelease release = EarlierRelease.V0_5_0;
        String[] usesLevelEight =
                "service create -d --no-resolve-image --replicas=0 --label=io.skep.compose.restart=always bb:1"
                        .split(" ");
        upgradeUnderTraffic(release, () -> {
            assertThat(release.skep(lab.host(3), "stack", "history", "app").expect())
                    .contains("succeeded");
            assertThat(lab.host(1).docker(usesLevelEight).expectFailure())
                    .contains(
                            "needs feature level 8 on all managers", lab.host(3).name());
        });
        awaitCurrentLevel(lab.host(1));
        assertThat(levelInUse(lab.host(1))).as("a downgrade is still possible").isEqualTo("7\n");
        assertThat(get(lab.host(1), "/skep/data")).contains("notes_app", "wiki_app");
        assertThat(get(lab.host(3), "/skep/stacks/app/source")).contains("compose.yaml");

        lab.host(1).docker(usesLevelEight).expect();
        Await.untilEquals("the level in use is stored", LabSwarm.SOON, "8\n", () -> levelInUse(lab.host(1)));
    }

    @Test
    void fromLevelSix() throws Exception {
        upgradeUnderTraffic(EarlierRelease.V0_4_0, () -> {
            assertThat(EarlierRelease.V0_4_0
                            .skep(lab.host(3), "stack", "history", "app")
                            .expect())
                    .contains("succeeded");
            assertThat(lab.host(1)
                            .skep("service", "update", "-d", "--label-add=io.skep.data.mounts=/data", "wiki_app")
                            .expectFailure())
                    .contains("needs feature level 7");
            assertThat(lab.host(1).skep("stack", "protect", "wiki", "-y").expectFailure())
                    .contains("needs feature level 7");
        });
        awaitCurrentLevel(lab.host(1));
        assertThat(levelInUse(lab.host(1))).as("a downgrade is still possible").isEqualTo("6\n");
        assertThat(get(lab.host(1), "/skep/data")).contains("notes_app", "wiki_app");
    }

    @Test
    void fromLevelFive() throws Exception {
        upgradeUnderTraffic(
                EarlierRelease.V0_3_0,
                () -> assertThat(lab.host(2)
                                .skep("volume", "rename", "data", "other")
                                .expectFailure())
                        .contains("needs feature level 6", "upgrade Skep on upgr3 (level 5)"));
        theFirstRemovalRecordsTheDataOfAllStacks(lab.host(1));
    }

    /** @param whileMixed runs when only the third manager still has the release */
    private void upgradeUnderTraffic(EarlierRelease release, Runnable whileMixed) throws Exception {
        form(release.skepd());
        LabHost first = lab.host(1);
        LabHost second = lab.host(2);
        LabHost third = lab.host(3);
        first.skep(PIN_VOLUMES).expect();
        swarm.createService(first, "store", "--mount", "src=data,dst=/data");
        swarm.awaitRunning(first, "store", 1);
        first.docker("exec", "store.1", "sh", "-c", "echo row >/data/rows").expect();
        List<String> containers = containers("store");
        deployByDocker(first, "notes");

        try (HttpLoad load = new HttpLoad(lab.hosts())) {
            upgrade(second);
            useFeatures("a", second, first, ALL_RUNNING);
            upgrade(first);
            deployProject(first).expect();
            swarm.awaitLogs(third, "app_job", "shipped");
            deployByDocker(first, "wiki");
            whileMixed.run();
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
                .containsExactly("secret-a");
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

    private void theFirstRemovalRecordsTheDataOfAllStacks(LabHost manager) {
        awaitCurrentLevel(manager);
        assertThat(levelInUse(manager)).as("a downgrade is still possible").isEqualTo("5\n");
        assertThat(get(manager, "/skep/data")).contains("notes_app", "wiki_app");

        manager.docker("service", "rm", "notes_app").expect();
        Await.untilEquals("the level in use is stored", LabSwarm.SOON, "6\n", () -> levelInUse(manager));
        assertThat(get(manager, "/skep/data")).contains("notes_app", "wiki_app");
        assertThat(manager.skep("status").out()).contains("which was /data of notes_app");
    }

    private static String levelInUse(LabHost manager) {
        return Shell.run("cat", manager.directory() + "/data/swarm/raft/feature-level")
                .out();
    }

    private static void awaitCurrentLevel(LabHost manager) {
        Await.untilEquals(
                "the managers know each other's feature level",
                LabSwarm.SOON,
                "{\"Level\":" + FeatureLevel.CURRENT + "}",
                () -> get(manager, "/skep/features"));
    }

    private List<String> containers(String service) {
        return lab.hosts().stream()
                .flatMap(host -> host.docker("ps", "-q", "--filter=name=" + service).lines().stream())
                .toList();
    }

    @Test
    void stacksOfLevelFiveKeepTheirTasksTheirRollbackRecordAndTheirCopy() throws Exception {
        EarlierRelease released = EarlierRelease.V0_3_0;
        LabHost manager = lab.add(1);
        manager.startRelease(released.skepd());
        manager.load(lab.image());
        swarm.init(manager, "--dispatcher-heartbeat", "30s");
        for (String version : List.of("1", "2")) {
            released.skep(manager, deployment("plain", version)).expect();
            released.skep(manager, deployment("safe", version, "--safe")).expect();
        }
        assertThat(manager.docker("config", "ls").expect()).contains("plain_skep-rollback-");
        aNewClientReturnsPastTwoFailures(manager);
        manager.docker("exec", "safe_app.1", "sh", "-c", "echo newer >>/data/rows")
                .expect();
        List<String> containers = containers("_app");

        upgrade(manager);
        awaitCurrentLevel(manager);
        assertThat(manager.skep(deployment("plain", "2")).expect()).contains("Stack plain is up to date.");
        assertThat(manager.skep(deployment("safe", "2", "--safe")).expect()).contains("Stack safe is up to date.");
        assertThat(released.skep(manager, deployment("plain", "2")).expect()).contains("Stack plain is up to date.");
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

    private void aNewClientReturnsPastTwoFailures(LabHost manager) throws IOException {
        manager.skep(deployment("newer", "1")).expect();
        manager.skep(deployment("newer", "2")).expect();
        for (String version : List.of("bad3", "bad4")) {
            assertThat(manager.skep(deployment("newer", version, "--no-rollback"))
                            .expectFailure())
                    .contains("newer_app did not come up");
        }
        manager.skep("stack", "rollback", "newer").expect();
        assertThat(contents(manager, "newer")).startsWith("2", "token-2", "word-2");
        manager.skep(deployment("newer", "5", "--safe", "--detach")).expect();
        assertThat(manager.docker("config", "ls", "-q", "-f", "label=" + SkepLabel.DEPLOY_UNFINISHED.key())
                        .expect())
                .as("the next deploy begins a new record")
                .isEmpty();
        Await.untilSucceeds(() -> manager.skep("stack", "rm", "newer"));
        Await.untilEquals("its containers", LabSwarm.SOON, List.of(), () -> containers("newer_app"));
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
                    command: sh -c '[ $${VERSION#bad} = $$VERSION ] || exit; echo $$VERSION >>/data/rows; touch /ready; exec sleep 3600'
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

    @Test
    void fromLevelTwoWithEachFeatureGated() throws Exception {
        String released = EarlierRelease.V0_1_0_LEVEL_2.skepd();
        form(released);
        LabHost first = lab.host(1);
        LabHost second = lab.host(2);
        LabHost third = lab.host(3);

        // The release has a bug that ConntrackTest pins: it may drop a connection that reuses a client port.
        try (HttpLoad load = new HttpLoad(lab.hosts(), host -> !upgraded.contains(host))) {
            upgrade(second);
            useFeatures("a", second, first, "web: all 3 tasks run");
            assertThat(second.skep(NEW_GRANT).expectFailure())
                    .contains("needs feature level 3", "upgrade Skep on upgr1 (level 2), upgr3 (level 2)");

            // The first manager led; now either release may.
            upgrade(first);
            useFeatures("b", third, first, ALL_RUNNING);
            assertThat(first.skep(NEW_GRANT).expectFailure()).contains("upgrade Skep on upgr3 (level 2)");
            assertThat(first.skep(PIN_VOLUMES).expectFailure())
                    .contains("pinning volumes needs feature level 4", "upgrade Skep on upgr3 (level 2)");
            for (String kind : List.of("pinned", "shared")) {
                assertThat(createWithVolume(first, kind).expectFailure())
                        .contains("the volume label io.skep.volume needs feature level 4");
            }
            assertThat(configureBackups(first).expectFailure()).contains("a backup repository needs feature level 4");
            assertThat(useServiceFeatures(first))
                    .allSatisfy(result -> assertThat(result.expectFailure()).contains("needs feature level 4"));
            assertThat(createJobWithLabel(first, "io.skep.network-mode=none").expectFailure())
                    .contains("the label io.skep.network-mode needs feature level 5");
            assertThat(first.skep("address", "set", lab.net() + ".200").expectFailure())
                    .contains("a floating address needs feature level 5");
            assertThat(deployProject(first).expectFailure()).contains("failed to ship ./conf", "feature level 5");

            upgrade(third);
            load.stopAndJoin();
            assertThat(load.failures).isEmpty();
            assertThat(load.answered).hasValueGreaterThan(100);
        }
        assertThat(third.docker("secret", "ls", "--format", "{{.Name}}").lines())
                .containsExactlyInAnyOrder("secret-a", "secret-b");

        // No feature of the new level is in use yet.
        replace(third, released);
        replace(third, EngineKind.skepd());
        awaitCurrentLevel(first);

        first.skep(NEW_GRANT).expect();
        first.skep(PIN_VOLUMES).expect();
        swarm.createService(first, "store", "--mount", "src=data,dst=/data");
        swarm.awaitRunning(third, "store", 1);
        createWithVolume(first, "shared").expect();
        configureBackups(first).expect();
        assertThat(third.skep("volume", "ls").expect())
                .containsPattern("data +pinned +upgr[123] +current")
                .containsPattern("shared +shared +- +unassigned");
        assertThat(third.skep("backup", "status").expect()).contains(lab.state() + "/repository");
        useServiceFeatures(first).forEach(Shell.Result::expect);
        assertThat(third.skep("secret", "versions", "secret-a").expect()).containsPattern("(?m)^2 ");
        assertThat(third.skep("job", "ls").expect()).contains("0 0 29 2 *");
        deployProject(first).expect();
        assertThat(third.docker("service", "logs", "--raw", "app_job").expect()).isEqualTo("shipped");
        downgradesAreRefused(third, released);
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

    /** Rotates a secret, sets a node policy, and creates a service with each kind of label. */
    private List<Shell.Result> useServiceFeatures(LabHost manager) throws IOException {
        Path content = Files.writeString(lab.state().resolve("rotated"), "second version");
        return List.of(
                manager.skep("secret", "rotate", "--detach", "secret-a", content.toString()),
                manager.skep("node", "policy", "--remove-down-after=36h"),
                createJobWithLabel(manager, "io.skep.schedule=0 0 29 2 *"),
                createJobWithLabel(manager, "io.skep.depends-on=web"),
                createJobWithLabel(manager, "io.skep.shm-size=1m"));
    }

    private static Shell.Result createJobWithLabel(LabHost manager, String label) {
        return manager.docker(
                "service",
                "create",
                "--detach",
                "--no-resolve-image",
                "--mode=replicated-job",
                "--label",
                label,
                "bb:1",
                "true");
    }

    private static Shell.Result createWithVolume(LabHost manager, String kind) {
        String mount = "--mount=src=" + kind + ",dst=/data,volume-label=io.skep.volume=" + kind;
        return manager.docker("service", "create", "--detach", "--no-resolve-image", mount, "bb:1");
    }

    private Shell.Result configureBackups(LabHost manager) throws IOException {
        Path password = Files.writeString(lab.state().resolve("password"), "correct horse battery");
        return manager.skep(
                "backup",
                "configure",
                "--repository=" + lab.state() + "/repository",
                "--password-file=" + password,
                "--every=0");
    }

    private void form(String skepd) {
        for (int i = 1; i <= 3; i++) {
            LabHost host = lab.add(i);
            host.startRelease(skepd);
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
        replace(host, EngineKind.skepd());
        upgraded.add(host);
    }

    private void replace(LabHost host, String skepd) {
        host.stop();
        host.startRelease(skepd);
        Await.untilEquals(
                host.name() + " is a manager again",
                LabSwarm.SOON,
                "active true",
                () -> host.docker("info", "-f", "{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}")
                        .expect());
        swarm.assertAllReady(host);
    }

    /**
     * Uses each feature through one manager, and checks its effect through a manager of the other release.
     *
     * @param allRunning what {@code skep why web} prints in the other manager's release
     */
    private void useFeatures(String round, LabHost one, LabHost other, String allRunning) throws IOException {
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
        assertThat(other.skep("why", "web").expect()).isEqualTo(allRunning);
        for (int slot = 1; slot <= 3; slot++) {
            assertThat(one.docker("exec", "web." + slot, "echo", round).expect())
                    .isEqualTo(round);
            for (LabHost host : upgraded) {
                assertThat(get(host, "/v" + ApiVersion.NEWEST + "/containers/web." + slot + "/json"))
                        .as("a request in the newest API version reaches a node of any release")
                        .contains("\"Running\":true");
            }
        }
    }

    private void downgradesAreRefused(LabHost host, String released) throws IOException {
        Path level = host.directory().resolve("data/swarm/raft/feature-level");
        Await.untilEquals("the level in use is stored", LabSwarm.SOON, "7\n", () -> levelInUse(host));
        host.stop();
        Files.writeString(level, "99\n");
        assertThat(host.exec(EngineKind.skepd(), "--data-root", host.directory() + "/data")
                        .expectFailure())
                .contains("the cluster uses feature level 99");
        Files.writeString(level, "7\n");

        host.startRelease(released);
        Await.until(
                "the old release stops at the log",
                LabSwarm.SOON,
                () -> Shell.run(
                                        "grep",
                                        "-q",
                                        "this version does not know",
                                        host.log().toString())
                                .status()
                        == 0,
                host::diagnostics);
        replace(host, EngineKind.skepd());
        assertThat(host.skep("access", "ls").expect()).contains("ulimit:rtprio");
    }
}
