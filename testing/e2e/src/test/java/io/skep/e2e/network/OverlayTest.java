package io.skep.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests a stack on two Skep nodes and a Docker Engine that share its overlay network. */
class OverlayTest {
    private static final String STACK = """
            services:
              web:
                image: bb:1
                command: >
                  sh -c 'nc -ll -p 7 -e sh -c "hostname; exec cat" &
                  mkdir -p /tmp/www; hostname >/tmp/www/index.html; exec httpd -f -p 80 -h /tmp/www'
                deploy: {mode: global}
                ports: ["8090:80", "8091:7"]
              client:
                image: bb:1
                command: sleep 100000
                deploy: {mode: global, endpoint_mode: dnsrr}
            """;

    /**
     * Takes a directory, a port and addresses. Connects to each address, and sends lines until the connection closes.
     */
    private static final String TALK = """
            folder=$0 port=$1; shift; mkdir -p $folder
            for address; do
              connection=$folder/$((i += 1))
              (while echo more; do busybox usleep 100000; done | busybox nc $address $port >$connection
               echo over >>$connection) </dev/null >/dev/null 2>&1 &
            done
            """;

    private final Lab lab = new Lab("ovlay");

    @AfterEach
    void close() {
        lab.close();
    }

    /** Returns the output of a shell command in a service's container on that host. */
    private static String in(LabHost host, String service, String command) {
        List<String> containers =
                host.docker("ps", "-q", "--filter", "name=" + service).lines();
        return host.docker("exec", containers.getFirst(), "sh", "-c", command).out();
    }

    private static SortedSet<String> addresses(LabHost host, String name) {
        TreeSet<String> addresses = new TreeSet<>();
        for (String line : in(host, "shop_client", "nslookup " + name).lines().toList()) {
            if (line.startsWith("Address: ")) {
                addresses.add(line.substring("Address: ".length()).strip());
            }
        }
        return addresses;
    }

    private static String ask(LabHost host, String address) {
        return in(host, "shop_client", "printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 5 " + address + " 80 | tail -n 1")
                .strip();
    }

    private static String published(LabHost at) {
        return get(at.address() + ":8090");
    }

    private static String get(String address) {
        return Shell.run("curl", "-s", "-m", "5", "http://" + address + "/")
                .out()
                .strip();
    }

    /** The setup of a DNS server for a LAN: tasks get LAN addresses, from a separate range on each node. */
    private void serveAtAddressesOfTheLan(List<LabHost> hosts) {
        LabHost first = hosts.getFirst();
        for (LabHost host : hosts) {
            String[] here = {
                "network",
                "create",
                "-d",
                "macvlan",
                "--config-only",
                "-o",
                "parent=eth0",
                "--subnet",
                lab.net() + ".0/24",
                "--gateway",
                lab.gateway(),
                "--ip-range",
                ofLan(host) + "/28",
                "here"
            };
            host.docker(here).expect();
        }
        first.docker("network", "create", "-d", "macvlan", "--scope", "swarm", "--config-from", "here", "house")
                .expect();
        String serve = "mkdir -p /tmp/www; hostname >/tmp/www/index.html; exec httpd -f -p 80 -h /tmp/www";
        String[] service = {
            "service",
            "create",
            "-d",
            "--no-resolve-image",
            "--mode",
            "global",
            "--network",
            "house",
            "--stop-signal",
            "KILL",
            "--name",
            "dns",
            "bb:1",
            "sh",
            "-c",
            serve
        };
        first.docker(service).expect();
        for (LabHost host : hosts) {
            Await.until(
                    "a task of " + host.name() + " answers at " + ofLan(host),
                    LabSwarm.SOON,
                    () -> !get(ofLan(host)).isEmpty(),
                    () -> first.docker("service", "ps", "--no-trunc", "dns").out());
        }
        Await.untilEquals(
                "nodes of both kinds tell the names of their tasks",
                LabSwarm.SOON,
                (long) hosts.size(),
                () -> in(first, "dns", "nslookup tasks.dns")
                        .lines()
                        .filter(line -> line.startsWith("Address: " + lab.net()))
                        .count());
        first.docker("service", "rm", "dns").expect();
    }

    private void anInternalNetworkLeadsToItsContainersAlone(LabHost first, LabHost second) {
        first.docker("network", "create", "-d", "overlay", "--attachable", "--internal", "inner")
                .expect();
        first.docker("run", "-d", "--name", "shut", "--network", "inner", "bb:1")
                .expect();
        second.docker("network", "connect", "--alias", "late", "inner", "one").expect();
        Await.until(
                "a container that was connected later answers",
                LabSwarm.SOON,
                () -> in(first, "shut", "ping -c 1 -W 2 late").contains("bytes from"),
                () -> in(first, "shut", "nslookup late"));
        String outside = "ping -c 1 -W 2 " + lab.gateway() + " 2>&1";
        assertThat(in(first, "shut", outside)).contains("unreachable");
        assertThat(in(second, "one", outside)).contains("bytes from");
        second.docker("network", "disconnect", "inner", "one").expect();
        first.docker("rm", "-f", "shut").expect();
    }

    /** Gives a host an address in a second network, and lets overlays reach it only there, at port 7789. */
    private static String dataPath(LabHost host) {
        String address = "10.96.1." + host.number();
        host.exec("ip", "address", "add", address + "/24", "dev", "eth0").expect();
        String rules = "udp dport 4789 drop; ip daddr != " + address + " udp dport 7789 drop;";
        host.exec("nft", "table ip test { chain in { type filter hook input priority -10; " + rules + " }; }")
                .expect();
        return address;
    }

    private String ofLan(LabHost host) {
        return lab.net() + "." + 64 * host.number();
    }

    /** Killing a daemon breaks no connection, and the restarted daemon adopts the running containers. */
    private void connectionsOutliveDaemons(LabHost first, LabHost second, LabHost guest) {
        first.docker("swarm", "update", "--dispatcher-heartbeat", "60s").expect();
        Path directory = lab.state().resolve("talk");
        for (LabHost host : List.of(first, second)) {
            // Two connections per task: one to its own address, and one through the round-robin VIP.
            List<String> talk =
                    new ArrayList<>(List.of("exec", "-d", client(host), "sh", "-c", TALK, "/tmp/talk", "7"));
            talk.addAll(addresses(host, "tasks.web"));
            talk.addAll(Collections.nCopies(3, addresses(host, "web").first()));
            host.docker(talk.toArray(String[]::new)).expect();
            String at = host.address();
            guest.exec("sh", "-c", TALK, directory.resolve(host.name()).toString(), "8091", at, at, at)
                    .expect();
        }
        for (LabHost host : List.of(second, first)) {
            awaitTalk(List.of(first, second), directory);
            String task = addresses(host, "tasks.web").first();
            rotateKeys(first);
            host.kill();
            if (host != first) {
                // The node receives the new keys after its restart.
                rotateKeys(first);
            }
            host.restart();
            Await.untilEquals(
                    "all tasks are known again",
                    LabSwarm.SOON,
                    3,
                    () -> addresses(host, "tasks.web").size());
            assertThat(ask(host, task)).isNotEmpty();
        }
        awaitTalk(List.of(first, second), directory);
        assertThat(addresses(guest, "tasks.web")).hasSize(3);
    }

    /** Rotates the network encryption keys; gossip must keep working. */
    private static void rotateKeys(LabHost manager) {
        try {
            assertThat(manager.api()
                            .send("POST", "/skep/network/rotate-keys", "{}", Shell.COMMAND_TIMEOUT)
                            .status())
                    .isEqualTo(200);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String client(LabHost host) {
        return host.docker("ps", "-q", "--filter", "name=shop_client").lines().getFirst();
    }

    private static void awaitTalk(List<LabHost> hosts, Path directory) {
        String heard = "cd $0 && for each in *; do echo $(head -n 1 $each) $(grep -c more $each); done";
        for (LabHost host : hosts) {
            awaitMore(() -> host.docker("exec", client(host), "sh", "-c", heard, "/tmp/talk")
                    .lines());
            String outside = directory.resolve(host.name()).toString();
            awaitMore(() -> Shell.run("sh", "-c", heard, outside).lines());
        }
    }

    /**
     * Waits until each connection has received more data.
     *
     * @param heard one line per connection, with the server's name and the number of responses
     */
    private static void awaitMore(Supplier<List<String>> heard) {
        List<String> before = heard.get();
        Await.until(
                "all connections go on",
                LabSwarm.SOON,
                () -> {
                    List<String> now = heard.get();
                    return now.stream()
                                            .map(line -> line.split(" ", 2)[0])
                                            .distinct()
                                            .count()
                                    == 3
                            && now.stream().noneMatch(before::contains);
                },
                () -> before + " and then " + heard.get());
    }

    @Test
    void containersOfSkepAndDockerShareAStack() throws IOException {
        LabHost first = lab.add(1);
        LabHost second = lab.add(2);
        LabHost guest = lab.add(3);
        first.startWithContainers();
        second.startWithContainers();
        guest.start(EngineKind.DOCKER);
        LabSwarm swarm = new LabSwarm(lab);
        List<LabHost> hosts = List.of(first, second, guest);
        swarm.init(first, "--data-path-addr", dataPath(first), "--data-path-port", "7789");
        for (LabHost host : List.of(second, guest)) {
            host.docker(
                            "swarm",
                            "join",
                            "--token",
                            swarm.token("worker"),
                            "--advertise-addr",
                            host.address(),
                            "--data-path-addr",
                            dataPath(host),
                            first.address())
                    .expect();
        }
        hosts.forEach(host -> host.load(lab.image()));

        Path file = Files.writeString(lab.state().resolve("stack.yml"), STACK);
        first.docker("stack", "deploy", "--detach=true", "--resolve-image", "never", "-c", file.toString(), "shop")
                .expect();
        swarm.awaitRunning(first, "shop_web", 3);
        swarm.awaitRunning(first, "shop_client", 3);

        for (LabHost host : hosts) {
            Await.untilEquals(
                    "all tasks are known at " + host.name(),
                    LabSwarm.SOON,
                    3,
                    () -> addresses(host, "tasks.web").size());
            TreeSet<String> answers = new TreeSet<>();
            addresses(host, "tasks.web").forEach(address -> answers.add(ask(host, address)));
            assertThat(answers).as("who answers %s", host.name()).hasSize(3).doesNotContain("");
        }
        for (LabHost host : List.of(first, second)) {
            String service = addresses(host, "web").first();
            assertThat(addresses(host, "tasks.web")).doesNotContain(service);
            TreeSet<String> behind = new TreeSet<>();
            TreeSet<String> outside = new TreeSet<>();
            for (int i = 0; i < 6; i++) {
                behind.add(ask(host, service));
                outside.add(published(host));
            }
            assertThat(behind).as("behind the service's address").hasSize(3).doesNotContain("");
            assertThat(outside).as("behind the published port").hasSize(3).doesNotContain("");
        }

        connectionsOutliveDaemons(first, second, guest);

        String[] lan = {
            "network", "create", "-d", "overlay", "--attachable", "--ipv6", "--subnet", "fd00:96::/64", "lan"
        };
        first.docker(lan).expect();
        second.docker("run", "-d", "--name", "one", "--network", "lan", "bb:1", "sleep", "100000")
                .expect();
        first.docker("run", "-d", "--name", "two", "--network", "lan", "bb:1", "sleep", "100000")
                .expect();
        Await.untilContains(() -> in(first, "two", "nslookup one"), "Name:\tone");
        assertThat(in(first, "two", "ping -6 -c 1 -W 5 one")).contains("bytes from fd00:96::");
        guest.docker("run", "-d", "--name", "three", "--network", "lan", "bb:1", "sleep", "100000")
                .expect();
        Await.until(
                "a Docker Engine takes part in a network with IPv6",
                LabSwarm.SOON,
                () -> in(guest, "three", "ping -4 -c 1 -W 2 one").contains("bytes from 10."),
                () -> in(guest, "three", "nslookup one"));
        guest.docker("rm", "-f", "three").expect();
        anInternalNetworkLeadsToItsContainersAlone(first, second);
        second.docker("rm", "-f", "one").expect();
        first.docker("rm", "-f", "two").expect();

        serveAtAddressesOfTheLan(hosts);

        first.docker("network", "create", "-d", "overlay", "--attachable", "-o", "encrypted", "secret")
                .expect();
        Shell.Result inSecret = first.docker("run", "--rm", "--network", "secret", "bb:1", "true");
        assertThat(inSecret.status() == 0 || inSecret.err().contains("the kernel of this node has no ESP"))
                .as(inSecret.err())
                .isTrue();

        first.docker("stack", "rm", "shop").expect();
        for (LabHost host : List.of(first, second)) {
            Await.untilEquals(
                    "nothing is left at " + host.name(),
                    LabSwarm.SOON,
                    "",
                    () -> host.exec("sh", "-c", "ls /run/skep/cluster-networks | grep overlay- || true")
                            .out()
                            .strip());
        }
    }
}
