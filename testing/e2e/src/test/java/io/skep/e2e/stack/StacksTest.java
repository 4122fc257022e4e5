package io.skep.e2e.stack;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Runs typical home lab stacks together on three nodes. The stacks in {@code resources/stacks} are written as they
 * would be for Docker. Their programs are small, but use the same cluster features as the real ones.
 */
public class StacksTest {
    private static final Path STACKS =
            Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/resources/stacks");
    private static final List<String> ALL = List.of("proxy", "dns", "forge", "vote", "monitor");
    private static final List<String> PROGRAMS =
            List.of("/usr/bin/perl", "/usr/lib/git-core/git-daemon", "/usr/bin/git", "/usr/bin/docker-registry");

    private final Lab lab = new Lab("stack");
    private final LabSwarm swarm = new LabSwarm(lab);

    @AfterEach
    public void close() {
        lab.close();
    }

    private interface Step {
        void run(int index) throws Exception;
    }

    /** Runs several instances of a step concurrently. */
    private static void atOnce(int count, Step step) throws Exception {
        try (ExecutorService each = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Future<?>> all = new ArrayList<>();
            for (int i = 0; i < count; i++) {
                int index = i;
                all.add(each.submit(() -> {
                    step.run(index);
                    return true;
                }));
            }
            for (Future<?> one : all) {
                one.get();
            }
        }
    }

    private Path image() {

        String modules = Shell.run("perl", "-MSocket", "-e", "print $INC{'Socket.pm'} =~ s{/Socket.pm}{}r")
                .expect();
        return lab.image(
                "home:1", Stream.concat(PROGRAMS.stream(), Stream.of(modules)).toList());
    }

    public static void deploy(LabHost at, String stack) {
        String file = STACKS.resolve(stack).resolve("stack.yml").toString();
        at.docker("stack", "deploy", "--resolve-image", "never", "-c", file, stack)
                .expect();
    }

    private static String page(LabHost at, int port, String name) {
        return Shell.run("curl", "-s", "-m", "5", "-H", "Host: " + name, "http://" + at.address() + ":" + port + "/")
                .out();
    }

    private static void awaitPage(LabHost at, int port, String name, String... parts) {
        Await.untilContains(() -> page(at, port, name), parts);
    }

    /** Requests each published service through one node, wherever its tasks run. */
    private void awaitAnswers(LabHost by, List<LabHost> hosts) {
        String[] agents = hosts.stream().map(host -> host.name() + " has ").toArray(String[]::new);
        awaitPage(by, 80, "monitor.home", agents);
        awaitPage(by, 9090, "any", agents);
        awaitPage(by, 80, "ci.home", "built for the hive");
        awaitPage(by, 8081, "any", "voted for");
        awaitPage(by, 8082, "any", "bees");
        Await.untilContains(
                () -> Shell.run("busybox", "nslookup", "-type=a", "printer.home", by.address())
                        .out(),
                "192.168.1.20");
        Await.untilContains(
                () -> Shell.run("git", "ls-remote", "git://" + by.address() + "/app")
                        .out(),
                "refs/heads/main");
    }

    /** Pushes a repository through one node, for the CI server to build. */
    private void push(LabHost by) throws IOException {
        Path work = Files.createDirectories(lab.state().resolve("app"));
        Files.writeString(work.resolve("build.sh"), "echo built for the hive");
        commitAndPush(work, "git://" + by.address() + "/app");
    }

    public static void commitAndPush(Path work, String repository) {
        String git = "cd \"$0\" && git init -q -b main && git add . "
                + "&& git -c user.name=bee -c user.email=bee@hive.home commit -q -m Begin && git push -q \"$1\" main";
        Shell.run("sh", "-c", git, work.toString(), repository).expect();
    }

    @Test
    void homeLabStacksRunTogether() throws Exception {
        Path image = image();
        List<LabHost> hosts = List.of(lab.add(1), lab.add(2), lab.add(3));
        atOnce(3, i -> {
            hosts.get(i).startWithContainers("-H", "unix:///var/run/docker.sock");
            hosts.get(i).load(image);
        });
        LabHost first = hosts.get(0);
        LabHost second = hosts.get(1);
        LabHost third = hosts.get(2);
        swarm.init(first);
        swarm.join(second, "manager");
        swarm.join(third, "manager");
        first.docker("node", "update", "--label-add", "git=yes", "--label-add", "ci=yes", first.name())
                .expect();
        first.docker("node", "update", "--label-add", "votes=yes", second.name())
                .expect();
        first.docker("node", "update", "--label-add", "registry=yes", third.name())
                .expect();
        first.docker("network", "create", "-d", "overlay", "--attachable", "edge")
                .expect();
        Path names =
                Files.writeString(lab.state().resolve("names"), "hive.home 192.168.1.10\nprinter.home 192.168.1.20\n");
        first.docker("config", "create", "home-names", names.toString()).expect();

        atOnce(ALL.size(), i -> deploy(hosts.get(i % 3), ALL.get(i)));
        Await.until(
                "the git server answers",
                LabSwarm.SOON,
                () -> Shell.run("git", "ls-remote", "git://" + second.address() + "/app")
                                .status()
                        == 0,
                () -> first.docker("service", "ls").out());
        push(second);
        String vote = "http://" + first.address() + ":8081/?bees";
        Await.until(
                "a vote is taken",
                LabSwarm.SOON,
                () -> Shell.run("curl", "-s", "-m", "5", vote).out().contains("voted for bees"),
                () -> first.docker("service", "ls").out());
        atOnce(3, i -> awaitAnswers(hosts.get(i), hosts));

        // Every node reaches the registry on loopback, although it runs on the third node.
        for (LabHost host : hosts) {
            Await.untilContains(
                    () -> host.exec("curl", "-s", "-m", "5", "http://127.0.0.1:5000/v2/")
                            .out(),
                    "{}");
        }
        first.docker("tag", "home:1", "127.0.0.1:5000/home:1").expect();
        first.docker("push", "-q", "127.0.0.1:5000/home:1").expect();
        second.docker("pull", "-q", "127.0.0.1:5000/home:1").expect();

        third.disconnect();
        third.powerOff();
        List<LabHost> left = List.of(first, second);
        atOnce(2, i -> awaitAnswers(left.get(i), left));
        third.powerOn();
        third.reconnect();
        third.restart();
        atOnce(3, i -> awaitAnswers(hosts.get(i), hosts));
        Await.until(
                "the registry has kept its images",
                LabSwarm.SOON,
                () -> page(second, 5000, "any").isEmpty()
                        && Shell.run("curl", "-s", "http://" + second.address() + ":5000/v2/_catalog")
                                .out()
                                .contains("\"home\""),
                () -> first.docker("service", "ps", "--no-trunc", "forge_registry")
                        .out());

        // Users often redeploy a stack right after removing it.
        first.docker("stack", "rm", "vote").expect();
        deploy(second, "vote");
        awaitPage(third, 8082, "any", "bees");

        first.docker(concat("stack", "rm", ALL)).expect();
        first.docker("network", "rm", "edge").expect();
        first.docker("config", "rm", "home-names").expect();
        for (LabHost host : hosts) {
            Await.untilEquals("nothing is left at " + host.name(), LabSwarm.SOON, "", () -> leftAt(host));
        }
    }

    private static String[] concat(String one, String two, List<String> more) {
        List<String> all = new ArrayList<>(List.of(one, two));
        all.addAll(more);
        return all.toArray(String[]::new);
    }

    /** Returns the containers, networks, open ports and objects of stacks that a host has. */
    private static String leftAt(LabHost host) {
        return host.docker("ps", "-aq").out()
                + host.docker("network", "ls", "-q", "-f", "driver=overlay", "-f", "name=_")
                        .out()
                + host.docker("config", "ls", "-q").out()
                + host.exec(
                                "sh",
                                "-c",
                                "ls /run/skep/cluster-networks | grep ^overlay-; ss -Hlntu | grep -E ':(53|80|5000|808.|9090|9418) '")
                        .out();
    }
}
