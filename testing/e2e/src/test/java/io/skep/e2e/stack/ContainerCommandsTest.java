package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Tests {@code skep exec}, {@code run}, {@code cp} and {@code forward} as processes, for tasks on a worker. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ContainerCommandsTest {
    private static final String COMPOSE = """
            x-idle: &idle
              image: bb:1
              init: true
              command: sleep 9999
              deploy: {placement: {constraints: [node.role==worker]}}
            services:
              web:
                <<: *idle
                container_name: storefront
                hostname: counter
                command: httpd -f -p 127.0.0.1:80 -h /data
                environment: {COLOUR: red, SIZE: large}
                volumes: ['data:/data', /cache]
                secrets: [token]
                depends_on: [db]
              fresh: {<<: *idle, scale: 0, volumes: ['fresh:/data']}
              db: {<<: *idle, environment: [PGDATA=/rows], volumes: ['rows:/rows']}
              pool: {<<: *idle, volumes: ['pool:/rows']}
              sidecar: {<<: *idle, network_mode: 'service:web', container_name: helper}
            volumes:
              data:
              fresh:
              rows:
              pool: {labels: {io.skep.volume: shared}}
            secrets: {token: {file: token}}
            """;

    private final Lab lab = new Lab("verbs");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final Path project = lab.state().resolve("shop");

    @BeforeAll
    void deploy() throws IOException {
        List<String> offline = List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1");
        worker.exec("sh", "-c", "mkdir /run/shared && mount -t tmpfs shared /run/shared")
                .expect();
        manager.startWithContainers(offline);
        worker.startWithContainers(offline, "--shared-volume-root=/run/shared");
        lab.hosts().forEach(host -> host.load(lab.image()));
        swarm.init(manager);
        swarm.join(worker, "worker");
        Files.writeString(Files.createDirectory(project).resolve("compose.yaml"), COMPOSE);
        sh("echo sesame >token; head -c 3000000 /dev/urandom >random; skep stack deploy --resolve-image never")
                .expect();
        tmux("new-session", "-d", "-x", "100", "-y", "30", "bash", "--norc");
    }

    @AfterAll
    void close() {
        sh("tmux -S tmux.sock kill-server");
        lab.close();
    }

    @Test
    void passesStreamsAndExitCodes() {
        for (String verb : List.of("exec", "run --rm")) {
            Shell.Result result = sh(
                    "skep " + verb + " -T -e 'COLOUR={{blue}}' -u 7 -w /data web sh -c"
                            + " 'cat; echo $COLOUR $SIZE $(id -u) $PWD $(cat /run/secrets/token) $0 $1 >&2; exit 42' @token --help <random >copy");
            assertThat(result.err()).isEqualTo("{{blue}} large 7 /data sesame @token --help\n");
            assertThat(result.status()).isEqualTo(42);
            sh("cmp random copy").expect();
        }
        // The other family of commands, on the same stack.
        String web = sh("skep compose ps -q web").expect();
        assertThat(sh("skep compose down sidecar; skep compose up -d; skep compose exec sidecar echo up </dev/null")
                        .expect())
                .isEqualTo("up");
        assertThat(sh("skep compose ps -q web").expect()).isNotEmpty().isEqualTo(web);
        awaitNoRuns();
    }

    @Test
    void keepsConcurrentStreamsApart() {
        sh("skep exec web sh -c 'cat >/both; cat /both >&2 & cat /both; wait' <random >out 2>err; cmp random out; cmp random err")
                .expect();
    }

    @Test
    void reportsWhatEndsACommandEarly() {
        assertThat(sh("skep exec web yes | head -1").status()).isEqualTo(141);
        assertThat(sh("skep exec web echo dump >/dev/full").expectFailure()).contains("No space left");
        assertThat(sh("skep exec web head -c 1000000 </dev/zero | wc -c").expect())
                .isEqualTo("1000000");
        Shell.Result missing = sh("skep run web nothing");
        assertThat(missing.err()).contains("nothing");
        assertThat(missing.status()).isEqualTo(127);
    }

    @Test
    void passesTerminalsAndSignals() {
        for (String verb : List.of("exec", "run")) {
            tmux("resize-window", "-x", "100", "-y", "30");
            type(
                    "clear; was=$(stty -g); skep " + verb
                            + " web sh -c 'stty size; exec sh'; echo code=$? $(stty -g | grep -cxF $was)",
                    "30 100",
                    "~ #");
            tmux("resize-window", "-x", "120", "-y", "40");
            type("while sleep 0.2; do stty size; done", "40 120");
            tmux("send-keys", "C-c");
            Await.until("the prompt is back", LabSwarm.SOON, () -> screen().endsWith("~ #"), this::screen);
            type("exit 3", "code=3 1");

            type(
                    "clear; skep " + verb
                            + " -T web sh -c 'trap \"exit 9\" INT; echo up-$SIZE; while :; do sleep 0.1; done'; echo code=$?",
                    "up-large");
            tmux("send-keys", "C-c");
            Await.untilContains(this::screen, "code=9");
        }
    }

    @Test
    void aRunIsNoReplicaAndEndsWithItsClient() {
        String tasks = manager.skep("stack", "ps", "shop").expect();
        String volumes = worker.docker("volume", "ls", "-q").expect();
        String lookup =
                "for name in web counter storefront tasks.shop_web; do nslookup -type=a $name. | grep ^Address; done";
        String addresses = manager.docker(
                        "exec", "shop_web.1", "sh", "-c", "touch /data/named /cache/anonymous; " + lookup)
                .expect();
        sh("skep run web sh -c '" + lookup
                        + "; ls /data/named /cache/anonymous; sleep 9999' >run.log 2>&1 & echo $! >run.pid")
                .expect();
        try {
            Await.untilPrintsOnly(() -> sh("grep -v ^Address run.log"), "/cache/anonymous\n/data/named");
            String own = sh("docker -H " + worker.socket() + " exec " + runs() + " hostname -i")
                    .expect();
            assertThat(sh("grep ^Address run.log").lines())
                    .hasSameSizeAs(addresses.lines().toList())
                    .noneMatch(line -> line.endsWith(own));
            assertThat(manager.docker("exec", "shop_web.1", "sh", "-c", lookup).expect())
                    .isEqualTo(addresses);
            assertThat(manager.skep("stack", "ps", "shop").expect()).isEqualTo(tasks);
            assertThat(manager.skep("status").out()).doesNotContain("shop_web.run");
            assertThat(manager.networkDifferences()).isEmpty();
        } finally {
            sh("kill -KILL $(cat run.pid)");
        }
        awaitNoRuns();
        assertThat(worker.docker("volume", "ls", "-q").expect()).isEqualTo(volumes);
    }

    @Test
    void aRunWritesOnlyWhileTheOneWriterIsStopped() {
        assertThat(sh("skep run db touch /rows/new & skep run pool touch /rows/new || wait $!")
                        .expectFailure())
                .contains("Read-only file system", "skep stop shop_db", "skep stop shop_pool");
        manager.skep("stop", "shop_db", "shop_pool").expect();
        assertThat(manager.skep("exec", "db", "true").expectFailure()).contains("shop_db is stopped");
        assertThat(manager.skep("cp", project + "/token", "pool:/rows").expectFailure())
                .contains("no longer has volume");
        manager.skep("cp", project + "/token", "db:/rows").expect();
        sh("skep run db mv /rows/token /rows/new; skep run --entrypoint 'tee /rows/new' pool <token")
                .expect();
        // It starts db, on which web depends.
        assertThat(sh("skep run web echo done").expect()).isEqualTo("done");
        manager.skep("start", "shop_pool").expect();
        for (String task : List.of("shop_db.1", "shop_pool.1")) {
            assertThat(manager.docker("exec", task, "cat", "/rows/new").expect())
                    .isEqualTo("sesame");
        }
    }

    @Test
    void reachesServicesThatAreNotUp() {
        manager.docker(
                        "service",
                        "create",
                        "-d",
                        "--no-resolve-image",
                        "--name=crashing",
                        "--mount=src=trace,dst=/trace",
                        "--constraint=node.role==worker",
                        "bb:1",
                        "sh",
                        "-c",
                        "echo crashed >/trace/last; exit 1")
                .expect();
        swarm.createService(
                manager,
                "starting",
                "--constraint=node.role==worker",
                "--health-cmd=test -e /ready",
                "--health-interval=1s",
                "--health-retries=999");
        swarm.awaitTaskError(manager, "crashing", "non-zero exit");
        assertThat(sh("skep run crashing cat /trace/last").expect()).isEqualTo("crashed");
        Await.untilSucceeds(() -> manager.skep("exec", "-d", "starting", "touch", "/ready"));
        swarm.awaitRunning(manager, "starting", 1);
        manager.docker("service", "rm", "crashing", "starting").expect();
        sh("skep run fresh touch /data/set-up").expect();
        assertThat(manager.skep("volume", "ls").expect()).containsPattern("shop_fresh +pinned +" + worker.name());
    }

    @Test
    void copiesFilesAndForwardsPorts() {
        sh("mkdir -p tree/empty back; cp random 'tree/a b'; chmod 750 'tree/a b'; ln -s 'a b' tree/link")
                .expect();
        copy(project + "/tree", "storefront:/data");
        copy(project + "/tree/.", "shop_web.1:/data/flat");
        copy(project + "/token", "shop_web:/data/renamed");
        copy("web:/data/tree", project + "/back");
        copy("web:/data/flat/.", project + "/flat");
        manager.skep("-f", project + "/compose.yaml", "cp", "-L", "web:/data/tree/link", project + "/followed")
                .expect();
        sh("for copy in back/tree flat; do diff -r --no-dereference tree $copy; done; cmp random followed")
                .expect();
        assertThat(sh("stat -c %a 'flat/a b'").expect()).isEqualTo("750");
        assertThat(manager.skep("cp", project + "/random", "web:/missing/").expectFailure())
                .contains("/missing");
        assertThat(manager.skep("-p", "shop", "cp", "wbe:/data", ".").expectFailure())
                .contains("did you mean web?");
        assertThat(manager.skep("-p", "blog", "cp", "db:/rows", ".").expectFailure())
                .contains("blog is not deployed");
        assertThat(sh("skep run helper wget -qO- 127.0.0.1/renamed").expect()).isEqualTo("sesame");

        sh("skep forward web 0:80 0:81 >forward.log 2>&1 & echo $! >forward.pid")
                .expect();
        try {
            Await.untilPrints(() -> sh("cat forward.log"), "to port 81 of shop_web.1");
            List<String> addresses = sh("cut -d' ' -f2 forward.log").lines();
            String download = "curl -fsS --noproxy '*' " + addresses.getFirst() + "/flat/link | cmp random";
            sh(download).expect();
            sh("curl --noproxy '*' " + addresses.getLast()).expectFailure();
            Await.untilPrints(() -> sh("cat forward.log"), "nothing accepts connections on port 81/tcp");
            manager.skep("restart", "shop_web").expect();
            swarm.awaitRunning(manager, "shop_sidecar", 1);
            Await.untilSucceeds(() -> sh(download));
        } finally {
            sh("kill $(cat forward.pid)");
        }
    }

    @Test
    @EnabledIfSystemProperty(named = "skep.exec.long", matches = "true")
    void pipesTwoGibibytesInBothDirections() {
        sh("""
                mkfifo sent
                md5sum <sent >sent.sum &
                head -c 2G /dev/urandom | tee sent | skep exec -T web cat | md5sum >received.sum
                wait
                cmp sent.sum received.sum
                """).expect();
    }

    @Test
    @EnabledIfSystemProperty(named = "skep.exec.long", matches = "true")
    void removesTheRunOfASilentClientOnly() {
        sh("skep run web sh -c 'echo up; sleep 9999' >silent.log 2>&1 & echo $! >silent.pid")
                .expect();
        Await.untilPrints(() -> sh("cat silent.log"), "up");
        try {
            sh("kill -STOP $(cat silent.pid); skep run web sleep 70").expect();
            awaitNoRuns();
        } finally {
            sh("kill -CONT $(cat silent.pid)");
        }
        Await.untilPrints(() -> sh("cat silent.log"), "its client was silent");
    }

    @Test
    @EnabledIfSystemProperty(named = "skep.exec.long", matches = "true")
    void explainsTheLimitsOfDockerEngineWorkers() {
        LabHost docker = lab.add(3);
        docker.start(EngineKind.DOCKER);
        docker.load(lab.image());
        swarm.join(docker, "worker");
        swarm.createService(
                manager, "old", "--constraint=node.hostname==" + docker.name(), "--mount=src=old,dst=/data");
        swarm.awaitRunning(manager, "old", 1);
        for (String command : List.of("exec old true", "run old true", "cp old:/data .", "forward old 80")) {
            assertThat(manager.skep(command.split(" ", -1)).expectFailure())
                    .contains(docker.name() + ", which runs Docker Engine");
        }
        manager.docker("service", "rm", "old").expect();
        manager.docker("node", "update", "--availability=drain", docker.name()).expect();
    }

    @Test
    @EnabledIfSystemProperty(named = "skep.exec.long", matches = "true")
    void aSafeUpdateWaitsForARun() {
        sh("""
                echo 'services: {app: {image: "bb:${TAG:-1}", init: true, command: sleep 999, volumes: [/data]}}' >safe.yaml
                skep stack deploy safe -c safe.yaml --resolve-image never
                skep -p safe run app sh -c 'mkfifo /data/go; echo up; cat /data/go' >safe.log 2>&1 &
                """).expect();
        Await.untilPrints(() -> sh("cat safe.log"), "up");
        sh("TAG=2 skep stack deploy safe -c safe.yaml --resolve-image never --safe --detach")
                .expect();
        Await.untilContains(() -> manager.skep("status").out(), "the update is waiting for");
        sh("skep -p safe run app sh -c 'echo finished >/data/go'").expect();
        Await.untilPrints(() -> sh("cat safe.log"), "finished");
        Await.untilSucceeds(() -> sh("skep stack history safe | grep '^2 .*succeeded'"));
        manager.skep("stack", "rm", "safe").expect();
    }

    private void copy(String source, String destination) {
        manager.skep("cp", source, destination).expect();
    }

    private String runs() {
        return worker.docker("ps", "-aq", "--filter=name=[.]run[.]").expect();
    }

    private void awaitNoRuns() {
        Await.untilEquals("no run is left", LabSwarm.SOON, "", this::runs);
    }

    private void type(String line, String... expected) {
        tmux("send-keys", line, "Enter");
        Await.untilContains(this::screen, expected);
    }

    private String screen() {
        return tmux("capture-pane", "-pJ");
    }

    private String tmux(String... arguments) {
        return sh("tmux -f /dev/null -S tmux.sock \"$@\"", arguments).expect();
    }

    private Shell.Result sh(String script, String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                "env", "--default-signal", "-C", project.toString(), "bash", "-o", "pipefail", "-ec", script, "bash"));
        command.addAll(List.of(arguments));
        return Shell.run(
                Duration.ofMinutes(Boolean.getBoolean("skep.exec.long") ? 15 : 2),
                Map.of(
                        "DOCKER_HOST",
                        manager.socket(),
                        "HISTFILE",
                        "/dev/null",
                        "PATH",
                        System.getProperty("skep.home") + "/bin:" + System.getenv("PATH")),
                command);
    }
}
