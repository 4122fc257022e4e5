package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.cli.Main;
import io.skep.cli.command.CommandContext;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SkepCli;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** {@code skep logs} and {@code skep why} with a Skep manager, a Skep worker and a Docker Engine worker. */
class KeptLogsTest {
    @Test
    void searchesAndFollowsCurrentAndRemovedTasks() throws Exception {
        try (Lab lab = new Lab("keptlogs")) {
            LabSwarm swarm = new LabSwarm(lab);
            LabHost manager = lab.add(1);
            LabHost worker = lab.add(2);
            LabHost docker = lab.add(3);
            manager.startWithContainers();
            worker.startWithContainers();
            docker.start(EngineKind.DOCKER);
            lab.hosts().forEach(host -> host.load(lab.image()));
            // The worker keeps its task only if it is back before it counts as down.
            swarm.init(manager, "--task-history-limit=2", "--dispatcher-heartbeat=60s");
            swarm.join(worker, "worker");
            swarm.join(docker, "worker");

            create(manager, "shop_web", manager);
            swarm.awaitRunning(manager, "shop_web", 1);
            StringWriter followed = new StringWriter();
            Thread follower = follow(manager, followed);
            try {
                say(manager, "shop_web", "one");
                Await.untilContains(followed::toString, "web.1 | one");
                create(manager, "shop_db", worker);
                create(manager, "shop_old", docker);
                swarm.awaitRunning(manager, "shop_db", 1);
                swarm.awaitRunning(manager, "shop_old", 1);
                say(worker, "shop_db", "two");
                say(docker, "shop_old", "three");
                say(manager, "shop_web", "\\033[31mFour\\033[0m\\033[2J");
                Await.untilContains(followed::toString, "two", "three", "Four");
                searches(manager, docker);

                worker.stop();
                Shell.Result partial = manager.skep("logs", "shop");
                assertThat(partial.status()).isOne();
                assertThat(partial.out()).contains("one").doesNotContain("two");
                assertThat(partial.err()).contains("logs may be missing from node " + worker.name());
                worker.restart();
                say(worker, "shop_db", "five");
                Await.untilContains(followed::toString, "five");
                assertThat(followed.toString().lines().filter(line -> line.contains(" | ")))
                        .hasSize(5);
            } finally {
                follower.interrupt();
            }

            explainsACrashLoop(manager);
            manager.docker("service", "rm", "shop_web", "shop_db", "shop_old", "bank_app")
                    .expect();
            for (LabHost host : List.of(manager, worker)) {
                Await.untilPrintsOnly(() -> host.docker("ps", "-aq"), "");
            }
            assertThat(manager.skep("logs", "-p", "shop", "db", "--since=3d").lines())
                    .containsExactly("db.1 | two", "db.1 | five");
            authorizesByTheRecordedStack(manager);
        }
    }

    private static void searches(LabHost manager, LabHost docker) {
        assertThat(manager.skep("logs", "-p", "shop").lines())
                .containsExactly("web.1 | one", "db.1  | two", "old.1 | three", "web.1 | Four\\u001b[2J");
        assertThat(manager.skep("logs", "shop", "-n1", "--no-log-prefix").expect())
                .startsWith("two\nthree\nFour");
        Shell.Result found = manager.skep("logs", "shop", "-i", "--grep=THR", "--grep=one");
        assertThat(found.lines()).containsExactly("shop_web.1 | one", "shop_old.1 | three");
        assertThat(found.err()).contains(docker.name() + " runs Docker Engine");
        assertThat(manager.skep("logs", "db", "--index=1", "-t").expect()).matches("shop_db.1 \\| 20\\S+Z two");
        assertThat(manager.skep("logs", "shop", "-f", "--until=1h").expect()).isEmpty();
        assertThat(manager.skep("logs", "shop_wep").expectFailure()).contains("did you mean shop_web?");
    }

    private static void explainsACrashLoop(LabHost manager) {
        create(
                manager,
                "bank_app",
                manager,
                "mkdir /data/lock 2>/dev/null && echo disk full && exit 7; echo stale lock; exit 1");
        Await.untilPrints(() -> manager.skep("logs", "bank_app", "--no-log-prefix"), "stale lock\n".repeat(3));
        Await.untilPrintsOnly(() -> manager.docker("ps", "-aq", "--filter=exited=7"), "");
        assertThat(manager.skep("why", "bank_app").expect())
                .containsSubsequence(
                        "First failure of bank_app.1",
                        "exit code 7",
                        "| disk full",
                        "Last failure",
                        "exit code 1",
                        "| stale lock");
    }

    private static void authorizesByTheRecordedStack(LabHost manager) {
        manager.skep("access", "socket", "anna", "--role=viewer", "--stack=shop")
                .expect();
        Map<String, String> anna = Map.of(
                "DOCKER_HOST",
                "unix://" + manager.docker("info", "-f", "{{.DockerRootDir}}").expect() + "/sockets/anna/docker.sock");
        Function<String, Shell.Result> logs = name -> SkepCli.run(LabSwarm.SOON, anna, List.of("logs", name));
        assertThat(logs.apply("shop").expect()).contains("one", "five");
        assertThat(logs.apply("bank").expectFailure()).contains("no such");
        assertThat(logs.apply("--proxy").expectFailure()).contains("requires the admin role");
        assertThat(manager.skep("logs", "bank").expect()).contains("disk full");
        assertThat(manager.skep("access", "log", "--user=socket:anna").expect()).contains("/skep/logs", "shop");
    }

    private static Thread follow(LabHost manager, StringWriter output) {
        PrintWriter out = new PrintWriter(output);
        CommandContext context = new CommandContext(out, out, Map.of(), InstantSource.system(), _ -> new char[0]);
        return Thread.startVirtualThread(
                () -> Main.run(context, "--host=" + manager.socket(), "logs", "-f", "-p", "shop"));
    }

    private static void create(LabHost manager, String name, LabHost node) {
        create(manager, name, node, "exec sleep 3600");
    }

    private static void create(LabHost manager, String name, LabHost node, String script) {
        manager.docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--name=" + name,
                        "--label=com.docker.stack.namespace=" + name.substring(0, name.indexOf('_')),
                        "--constraint=node.hostname==" + node.name(),
                        "--mount=source=" + name + ",target=/data",
                        "--restart-delay=500ms",
                        "--stop-grace-period=1s",
                        "bb:1",
                        "sh",
                        "-c",
                        script)
                .expect();
    }

    private static void say(LabHost host, String service, String line) {
        host.docker(
                        "exec",
                        host.docker("ps", "-q", "--filter=name=" + service).expect(),
                        "sh",
                        "-c",
                        "printf '" + line + "\\n' >/proc/1/fd/1")
                .expect();
    }
}
