package io.skep.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.SocketApi;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Creates and removes services with networks and ports, and checks that no kernel state leaks. */
class NetworkChurnTest {
    private static final int SERVICES = Integer.getInteger("skep.soak.services", 40);
    private static final int AT_ONCE = 20;
    private static final int FIRST_PORT = 20_000;

    /** Prints each network namespace of a host with its links, addresses, routes, neighbours, rules and open ports. */
    private static final String INVENTORY = """
        for namespace in /proc/1/ns/net $(awk '$3 == "nsfs" && $2 ~ /^.run.skep/ {print $2}' /proc/mounts); do
          nsenter --net=$namespace sh -c 'ip -br link | cut -d" " -f1; ip -4 -br address; ip -4 route show table all; ip rule
            ip neighbour show nud permanent; bridge fdb | grep dst; nft -s list ruleset; ss -Hlntu | tr -s " " | cut -d" " -f1,5' |
            sed "s|^|$namespace: |"
        done
        """;

    private final Lab lab = new Lab("churn");
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void removedServicesLeaveNoKernelState() throws IOException {
        for (LabHost host : lab.hosts()) {
            host.startWithContainers();
            host.load(lab.image());
        }
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        swarm.join(worker, "worker");
        manager.docker("network", "create", "-d", "overlay", "lasting").expect();
        // Its containers get rules for each new service, and keep the network and the routing mesh on both nodes.
        swarm.createService(
                manager, "stays", "--mode=global", "--network=lasting", "--endpoint-mode=vip", "--publish=8080:80");
        swarm.awaitRunning(manager, "stays", 2);
        lab.hosts().forEach(host -> assertThat(host.networkDifferences()).isEmpty());
        List<String> before = inventory();
        assertThat(before).anyMatch(line -> line.contains("overlay-")).anyMatch(line -> line.contains("8080"));

        for (int first = FIRST_PORT; first < FIRST_PORT + SERVICES; first += AT_ONCE) {
            comeAndGo(first, Math.min(first + AT_ONCE, FIRST_PORT + SERVICES));
        }

        Await.until("all is as before", LabSwarm.SOON, () -> inventory().equals(before), () -> {
            List<String> now = inventory();
            return "left " + without(now, before) + ", lost " + without(before, now);
        });
    }

    private static List<String> without(List<String> lines, List<String> others) {
        List<String> rest = new ArrayList<>(lines);
        others.forEach(rest::remove);
        return rest;
    }

    private List<String> inventory() {
        return lab.hosts().stream()
                .flatMap(host -> host.exec("sh", "-c", INVENTORY).lines().stream()
                        .map(line -> host.name() + " " + withSortedTasks(line)))
                .sorted()
                .toList();
    }

    /** The order of a service's backends depends on the order in which their gossip arrived. */
    private static String withSortedTasks(String line) {
        return line.contains("numgen")
                ? Stream.of(line.split("[ ,]+", -1)).sorted().collect(Collectors.joining(" "))
                : line;
    }

    /**
     * Creates and removes a batch of services. The next batch overlaps the removal, so addresses are reused at once.
     */
    private void comeAndGo(int firstPort, int endPort) throws IOException {
        String network = "n" + firstPort;
        manager.docker("network", "create", "-d", "overlay", network).expect();
        for (int port = firstPort; port < endPort; port++) {
            send("POST", "/services/create", service(port, network));
        }
        for (int port = firstPort; port < endPort; port++) {
            for (LabHost host : lab.hosts()) {
                String url = "http://" + host.address() + ":" + port;
                Await.untilEquals(
                        url + " answers",
                        LabSwarm.SOON,
                        port + "\n",
                        () -> Shell.run("curl", "-s", "-m", "2", url).out());
            }
        }
        for (int port = firstPort; port < endPort; port++) {
            send("DELETE", "/services/s" + port, "");
        }
        send("DELETE", "/networks/" + network, "");
    }

    private static String service(int port, String network) {
        return """
        {"Name": "s%1$d", "EndpointSpec": {"Ports": [{"TargetPort": 80, "PublishedPort": %1$d}]},
         "TaskTemplate": {"Networks": [{"Target": "lasting"}, {"Target": "%2$s"}],
          "ContainerSpec": {"Image": "bb:1", "StopSignal": "SIGKILL",
           "Command": ["sh", "-c", "echo %1$d >/www/index.html; exec httpd -f -h /www"]}}}""".formatted(port, network);
    }

    private void send(String method, String path, String body) throws IOException {
        SocketApi.Response answer = manager.api().send(method, path, body, Shell.COMMAND_TIMEOUT);
        assertThat(answer.status()).as(answer.body()).isBetween(200, 204);
    }
}
