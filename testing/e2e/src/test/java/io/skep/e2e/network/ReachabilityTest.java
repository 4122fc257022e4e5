package io.skep.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.SharedHosts;
import io.skep.e2e.lab.Shell;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A node repairs the steps to its tasks that Skep owns, and the managers report the others. */
@Order(SharedHosts.ORDER)
class ReachabilityTest {
    private static final String SERVE = "echo hello >/tmp/name; httpd -p 80 -h /tmp; ";
    private static final String IDLE = "trap 'exit 0' TERM; sleep 3600 & wait";

    @RegisterExtension
    private final SharedHosts shared = new SharedHosts();

    private LabHost manager;
    private LabHost worker;

    @BeforeEach
    void form() {
        // So that the worker keeps its tasks, however long its daemon takes to restart.
        shared.managerAndWorker("--dispatcher-heartbeat", "60s");
        manager = shared.lab().host(1);
        worker = shared.lab().host(2);
        manager.docker("network", "create", "--driver=overlay", "shop").expect();
    }

    private void create(String name, String script, String... flags) {
        List<String> command = new ArrayList<>(List.of(
                "service",
                "create",
                "--detach",
                "--no-resolve-image",
                "--constraint=node.role==worker",
                "--name",
                name));
        command.addAll(List.of(flags));
        command.addAll(List.of("bb:1", "sh", "-c", script));
        manager.docker(command.toArray(String[]::new)).expect();
    }

    private String container(String service) {
        return Await.untilMatches(
                "service " + service + " has a container",
                LabSwarm.SOON,
                () -> worker.docker("ps", "-q", "--filter=label=com.docker.swarm.service.name=" + service)
                        .expect()
                        .strip(),
                id -> !id.isEmpty());
    }

    private String pid(String container) {
        return worker.docker("inspect", "--format={{.State.Pid}}", container)
                .expect()
                .strip();
    }

    private void inNamespace(String container, String script) {
        worker.exec("nsenter", "--net=/proc/" + pid(container) + "/ns/net", "sh", "-c", script)
                .expect();
    }

    private void awaitPort(LabHost host, int port) {
        String url = "http://" + host.address() + ":" + port + "/name";
        Await.untilPrints(() -> Shell.run("curl", "-s", "--max-time", "1", "--noproxy", "*", url), "hello");
    }

    private void awaitName(String client, String name) {
        Await.untilPrints(
                () -> worker.docker(
                        "exec",
                        client,
                        "busybox",
                        "timeout",
                        "1",
                        "busybox",
                        "wget",
                        "-qO-",
                        "http://" + name + "/name"),
                "hello");
    }

    private void awaitWebAndChecked(String client) {
        awaitPort(manager, 8080);
        awaitPort(manager, 8081);
        awaitName(client, "web");
        awaitName(client, "checked");
    }

    private void awaitQuiet() {
        Await.untilPrints(() -> manager.skep("status"), "Nothing needs attention");
    }

    @Test
    void outagesAreRepairedOrReported() {
        create("web", SERVE + IDLE, "--network=shop", "--publish=8080:80");
        create(
                "checked",
                SERVE + IDLE,
                "--network=shop",
                "--publish=8081:80",
                "--health-cmd=true",
                "--health-interval=1s");
        create("closing", SERVE + IDLE, "--publish=8082:80");
        create("misdirected", SERVE + IDLE, "--publish=8085:81");
        create("paused", SERVE + IDLE, "--publish=8083:80");
        create("unused", IDLE, "--network=shop", "--publish=8084:80", "--publish=8084:53/udp");
        List.of(8080, 8081, 8082, 8083).forEach(port -> awaitPort(manager, port));
        String web = container("web");
        String checked = container("checked");
        String client = container("unused");
        String paused = container("paused");
        String closing = container("closing");

        worker.docker("pause", paused).expect();

        worker.docker("restart", web, checked).expect();
        awaitWebAndChecked(client);
        Await.untilPrints(
                () -> manager.docker("inspect", "--format=pid {{.Status.ContainerStatus.PID}}.", taskOf("web")),
                "pid " + pid(web) + ".");

        // An unpublished port is reported later than a published one, so by now the node has seen "closing" listen.
        Await.untilPrints(
                () -> manager.skep("why", "misdirected"), "listens on 80/tcp, but no published port leads there");
        worker.docker("exec", closing, "busybox", "killall", "httpd").expect();

        worker.docker("network", "disconnect", "shop", web).expect();
        worker.docker("network", "disconnect", "ingress", web).expect();
        inNamespace(checked, "for i in 0 1 2; do ip address flush dev eth$i; ip link set eth$i down; done");
        inNamespace(client, "nft flush ruleset");
        awaitWebAndChecked(client);
        assertThat(worker.networkDifferences()).isEmpty();

        String status = Await.untilPrints(
                () -> manager.skep("status"),
                "CRITICAL  service closing: 1/1 tasks running, but none is reachable",
                "but has closed port 80/tcp; it listens on no port",
                "but is paused; it listens on 80/tcp",
                "docker unpause " + paused);
        assertThat(status).doesNotContain("service web", "service checked", "service unused", "service misdirected");

        worker.docker("unpause", paused).expect();
        worker.docker("exec", closing, "sh", "-c", SERVE + "true").expect();
        awaitQuiet();
        assertThat(List.of(container("web"), container("checked"), container("paused"), container("closing")))
                .as("no task was replaced")
                .containsExactly(web, checked, paused, closing);
    }

    private String taskOf(String service) {
        return manager.docker("service", "ps", "-q", "--filter=desired-state=running", service)
                .expect()
                .strip();
    }

    @Test
    void tasksSurviveTheOwnersOtherCommandsAndARestartOfTheDaemon() {
        create("vpn", IDLE, "--network=shop", "--publish=8090:80", "--restart-delay=100ms");
        create("sidecar", SERVE + IDLE, "--label=io.skep.network-mode=service:vpn", "--restart-delay=100ms");
        create("direct", SERVE + IDLE, "--publish=mode=host,published=8091,target=80", "--restart-delay=100ms");
        create("stopped", SERVE + IDLE, "--network=shop");
        awaitPort(manager, 8090);
        awaitPort(worker, 8091);
        String vpn = container("vpn");
        String stopped = container("stopped");
        worker.docker("kill", "--signal=STOP", stopped).expect();

        worker.docker("rename", vpn, "renamed").expect();
        worker.docker("restart", vpn).expect();
        awaitPort(manager, 8090);
        worker.docker("network", "disconnect", "bridge", container("direct")).expect();
        awaitPort(worker, 8091);

        String ended = container("direct");
        worker.docker("stop", ended).expect();
        assertThat(worker.docker("start", ended).expectFailure()).contains("its task has ended", "skep restart direct");
        awaitPort(worker, 8091);

        Await.untilPrints(() -> manager.skep("status"), "has its main process stopped by a signal");
        worker.stop();
        worker.restart();
        worker.docker("kill", "--signal=CONT", stopped).expect();
        worker.docker("restart", stopped).expect();
        awaitName(vpn, "stopped");
        awaitPort(manager, 8090);
        awaitQuiet();
        assertThat(container("vpn")).isEqualTo(vpn);
    }
}
