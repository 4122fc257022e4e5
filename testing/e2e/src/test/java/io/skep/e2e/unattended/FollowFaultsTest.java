package io.skep.e2e.unattended;

import static io.skep.e2e.lab.LabSwarm.SOON;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SkepCli;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** Follows a repository over HTTPS and ssh, through bad commits, outages, lost permissions and a leader's death. */
@EnabledIfSystemProperty(
        named = "skep.unattended.faults",
        matches = "true",
        disabledReason = "bin/test --long unattended-faults runs it")
class FollowFaultsTest {
    private static final String SHOP = "https://shop.home";

    /** Each host has it, and its name leads to no registry outside the lab. */
    private static final String IMAGE = "localhost:5000/shop/web:1";

    private final Lab lab = new Lab("follow");
    private @Nullable Process server;

    @TempDir
    Path served;

    @AfterEach
    void close() throws InterruptedException {
        stopServer();
        lab.close();
    }

    @Test
    void deploysWithTheOwnersPermissions() throws Exception {
        ProxyLab cluster = new ProxyLab(lab, 1);
        LabHost manager = cluster.manager();
        LabHost worker = cluster.start(2);
        cluster.swarm().join(worker, "worker");
        startServer();
        manager.skep("access", "socket", "ci", "--role=operator", "--stack=shop")
                .expect();
        Path socket = manager.directory().resolve("data/sockets/ci/docker.sock");
        Files.writeString(served.resolve("env"), "\uFEFFGREETING=confidential\r\n");
        push("one-$GREETING", "");
        List<String> follow = List.of(
                "stack",
                "follow",
                "shop",
                "https://" + lab.gateway() + ":9443/shop",
                "--interval=24h",
                "--token-file=" + served.resolve("token"),
                "--ca-cert=" + served.resolve("ca.pem"),
                "--env-file=" + served.resolve("env"));
        manager.skep("access", "grant", "socket:ci", "operator", "--stack=shop", "--allow=name:shop")
                .expect();
        System.out.println(SkepCli.run(Shell.COMMAND_TIMEOUT, Map.of("DOCKER_HOST", "unix://" + socket), follow)
                .expect());
        cluster.awaitResponse(worker.address(), SHOP, "one-confidential");
        assertThat(stack(manager) + Files.readString(manager.log()))
                .doesNotContain(
                        "confidential",
                        Files.readString(served.resolve("token")).strip());

        String applied = push("two", "");
        String webhook = SHOP + stack(manager).text("WebhookPath");
        cluster.awaitResponse(worker.address(), webhook + "x", "no stack has this webhook token", "-d{}");
        // Now and then, the manager responds before the worker has ended its request.
        for (int request = 0; request < 200; request++) {
            assertThat(cluster.curl(worker.address(), webhook + "x", "-d{}").expect())
                    .contains("no stack has this webhook token");
        }
        Files.write(served.resolve("payload"), new byte[1 << 20]);
        assertThat(cluster.curl(
                                worker.address(),
                                webhook,
                                "--data-binary",
                                "@" + served.resolve("payload"),
                                "-w%{http_code}")
                        .expect())
                .endsWith("202");
        awaitApplied(manager, applied);
        cluster.awaitResponse(worker.address(), SHOP, "two");

        push("three", "cap_add: [NET_ADMIN]");
        assertThat(manager.skep("stack", "sync", "shop").expectFailure()).contains("access denied: socket:ci");
        manager.skep("stack", "sync", "shop").expectFailure();
        push("four; exit 1", "");
        System.out.println(manager.skep("stack", "sync", "shop").expectFailure());
        assertThat(states(manager)).containsExactly("failed", "failed", "succeeded", "succeeded");
        assertThat(stack(manager).text("AppliedCommit")).isEqualTo(applied);
        assertThat(stack(manager).strings("Drift")).isEmpty();
        cluster.awaitResponse(worker.address(), SHOP, "two");

        manager.docker("service", "update", "-d", "--replicas=2", "--env-add=A=1", "shop_web")
                .expect();
        System.out.println(manager.skep("stack", "following", "shop").expect() + "\n"
                + manager.skep("status").out());
        assertThat(stack(manager).strings("Drift"))
                .containsExactly("service shop_web: replicas 1 -> 2, environment changed");
        push("two", "");
        manager.skep("stack", "sync", "shop").expect();
        manager.docker("service", "rm", "shop_web").expect();
        assertThat(stack(manager).strings("Drift")).containsExactly("service shop_web: removed");
        manager.skep("stack", "sync", "--force", "shop").expect();
        assertThat(manager.skep("stack", "following").expect()).containsPattern("shop +deployed +[0-9a-f]{7} +no");

        stopServer();
        manager.skep("stack", "sync", "shop").expectFailure();
        assertThat(manager.skep("status").out()).contains("failed to read repository");
        manager.skep("access", "revoke", "socket:ci").expect();
        assertThat(manager.skep("stack", "sync", "shop").expectFailure()).contains("suspended");
        manager.skep("stack", "unfollow", "shop").expect();
        cluster.awaitResponse(worker.address(), SHOP, "two");
        assertThat(manager.directory().resolve("data/checkouts")).isEmptyDirectory();
    }

    @Test
    void continuesOnTheNextLeader() throws Exception {
        ProxyLab cluster = new ProxyLab(lab, 3);
        LabHost leader = cluster.swarm().leader(cluster.manager());
        LabHost other = cluster.swarm().otherManager(leader);
        startServer();
        push("one", "");
        other.skep(
                        "stack",
                        "follow",
                        "shop",
                        "ssh://root@" + lab.gateway() + ":9022" + served.resolve("shop"),
                        "--interval=5s",
                        "--ssh-key=" + served.resolve("key"),
                        "--ssh-known-hosts=" + served.resolve("known_hosts"))
                .expect();
        String commit = push("two", "");
        Await.untilEquals("the deployment", SOON, List.of("running", "succeeded"), () -> states(other));
        leader.kill();
        leader.restart();
        cluster.swarm().assertAllReady(other);
        awaitApplied(other, commit);
        assertThat(states(other)).containsExactly("succeeded", "succeeded");
        cluster.awaitResponse(other.address(), SHOP, "two");
    }

    private static void awaitApplied(LabHost via, String commit) {
        Await.until(
                "commit " + commit,
                SOON.multipliedBy(3),
                () -> stack(via).text("AppliedCommit").equals(commit),
                () -> stack(via).toString());
    }

    private static List<String> states(LabHost via) {
        return stack(via).list("Deployments").stream()
                .map(each -> each.text("State"))
                .toList();
    }

    private static JsonView stack(LabHost via) {
        try {
            return JsonView.read(via.skep("stack", "following", "shop", "--format=json")
                    .expect()
                    .getBytes(UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Commits a service that serves a text, and returns the commit. */
    private String push(String text, String option) throws IOException {
        Path repository = Files.createDirectories(served.resolve("shop"));
        Files.writeString(repository.resolve("compose.yaml"), """
                services:
                  web:
                    image: %s
                    command: [sh, -c, "mkdir /srv; >/srv/index.html echo %s; exec httpd -f -h /srv"]
                    stop_signal: SIGKILL
                    deploy: {labels: {io.skep.proxy.host: shop.home, io.skep.proxy.port: "80"}}
                    %s
                """.formatted(IMAGE, text, option));
        return Shell.run(
                        "sh",
                        "-ec",
                        "cd $0; git init -q; git add .; git -c user.name=test -c user.email=test@example.org commit -qm \"$1\"; git rev-parse HEAD",
                        repository.toString(),
                        text)
                .expect()
                .strip();
    }

    private void startServer() throws IOException {
        lab.hosts().forEach(host -> host.docker("tag", "bb:1", IMAGE).expect());
        server = new ProcessBuilder(
                        System.getProperty("skep.home") + "/testing/lib/git-server",
                        served.toString(),
                        lab.gateway(),
                        Path.of(System.getProperty("skep.newer.docker"))
                                .resolveSibling("sshd")
                                .toString())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        assertThat(server.inputReader(UTF_8).readLine()).isEqualTo("ready");
    }

    private void stopServer() throws InterruptedException {
        if (server != null) {
            server.destroy();
            server.waitFor();
        }
    }
}
