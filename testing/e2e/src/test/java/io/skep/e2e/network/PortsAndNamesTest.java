package io.skep.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests bound ports, aliases and a task's own names on two Skep nodes and a third engine that knows none of them.
 *
 * <p>That engine is the installed Docker. {@code -Dskep.peer=newer} selects the newer Docker.
 */
class PortsAndNamesTest {
    private static final int CURL_REFUSED = 7;
    private static final String PEER = System.getProperty("skep.peer", "");

    /** Serves its version, unless that is "broken". */
    private static final String SERVER = """
            mkdir /www
            echo "$VERSION" >/www/index.html
            [ "$VERSION" = broken ] || httpd -p 80 -h /www
            trap 'exit 0' TERM
            sleep 3600 &
            wait
            """;

    private final Lab lab = new Lab("pnames");
    private final LabSwarm swarm = new LabSwarm(lab);

    @AfterEach
    void close() {
        lab.close();
    }

    private LabHost manager() {
        return lab.host(1);
    }

    private LabHost worker() {
        return lab.host(2);
    }

    private LabHost peer() {
        return lab.host(3);
    }

    @Test
    void portsStayOnTheirAddressAndNamesResolve() {
        form();
        String lan = manager().address();
        create(
                "storage",
                worker(),
                "--network=net",
                "--label=io.skep.ports=127.0.0.1:8080:80,[::1]:8080:80," + lan + ":8081:80",
                "--label=io.skep.aliases=First.internal",
                health("storage", "tasks.storage", "first.internal", "storage.net"));
        create("ring", worker(), "--network=net", "--endpoint-mode=dnsrr", "--replicas=2", health("ring"));
        create("alone", worker(), health("alone"));
        create("open", worker(), "--publish=8090:80", health("open", "tasks.open"));
        create("near", manager(), "--network=net");
        create("far", peer(), "--network=net", "--label=io.skep.aliases=Far.internal");
        for (String service : List.of("storage", "alone", "open", "near", "far")) {
            swarm.awaitRunning(manager(), service, 1);
        }
        swarm.awaitRunning(manager(), "ring", 2);

        boundPortsAreClosedToTheLan();
        ipv6ClientsGetNoFurtherThanIpv4Ones();
        aliasesChangeWithoutARestart();
        aHealthCheckTestsItsOwnTask();
        anAddressThatNoNodeHasIsReported();
        allSurvivesARestart();
    }

    private void form() {
        for (int i = 1; i <= 2; i++) {
            lab.add(i).startWithContainers();
        }
        LabHost peer = PEER.equals("newer") ? lab.addNewerDocker(3) : lab.add(3);
        peer.start(EngineKind.DOCKER);
        lab.hosts().forEach(host -> host.load(lab.image()));
        swarm.init(manager());
        swarm.join(worker(), "worker");
        swarm.join(peer, "worker");
        manager().docker("network", "create", "--driver=overlay", "net").expect();
    }

    private void boundPortsAreClosedToTheLan() {
        awaitBoundPorts("v1");
        // Without IPVS a Docker Engine opens no ingress port, so this checks what it has learned from gossip.
        Await.untilContains(this::ingressOfPeer, "Publish: 8090", "storage");
        assertThat(ingressOfPeer()).doesNotContain("Publish: 8080", "Publish: 8081");
        assertThat(get(peer(), "127.0.0.1:8080")).contains("refused");
        for (LabHost host : lab.hosts()) {
            LabHost client = host == worker() ? peer() : worker();
            assertThat(get(client, host.address() + ":8080")).contains("refused");
            if (host != manager()) {
                assertThat(get(client, host.address() + ":8081")).contains("refused");
            }
        }
    }

    private void ipv6ClientsGetNoFurtherThanIpv4Ones() {
        String server =
                "mkdir /cgi-bin; printf '#!/bin/sh\\necho; echo $REMOTE_ADDR' >/cgi-bin/who; chmod +x /cgi-bin/who; exec httpd -f -p 0.0.0.0:80 -h /";
        manager()
                .docker(
                        "service",
                        "create",
                        "--quiet",
                        "--no-resolve-image",
                        "--name=who",
                        "--stop-signal=KILL",
                        "--update-monitor=1ms",
                        "--constraint=node.hostname==" + worker().name(),
                        "--publish=8091:80",
                        "--label=io.skep.ports=0.0.0.0:8092:80,[::]:8093:80",
                        "bb:1",
                        "sh",
                        "-c",
                        server)
                .expect();
        // The task is on the second node, so the first one forwards its clients.
        for (LabHost host : lab.hosts()) {
            for (String prefix : host == peer() ? List.of("2001:db8:1::", "2001:db8:2::") : List.of("2001:db8:1::")) {
                host.exec("ip", "address", "add", prefix + host.number() + "/64", "dev", "eth0", "nodad")
                        .expect();
            }
        }
        for (LabHost host : List.of(manager(), worker())) {
            host.exec("ip", "route", "add", "2001:db8:2::/64", "dev", "eth0").expect();
            String node = "[2001:db8:1::" + host.number() + "]";
            Await.untilPrintsOnly(() -> who("2001:db8:2::3", node + ":8091"), "240.0.0.6");
            assertThat(who("2001:db8:2::3", node + ":8093").expect()).isEqualTo("240.0.0.6");
            assertThat(who("2001:db8:1::3", node + ":8091").expect()).matches("(10|172)\\.[0-9.]+");
            assertThat(who(peer().address(), host.address() + ":8092").expect()).isEqualTo(peer().address());
            assertThat(who("2001:db8:1::3", node + ":8092").status()).isEqualTo(CURL_REFUSED);
            assertThat(who(peer().address(), host.address() + ":8093").status()).isEqualTo(CURL_REFUSED);
        }
        manager().docker("service", "rm", "who").expect();
    }

    private Shell.Result who(String source, String server) {
        return peer().exec(
                        "curl",
                        "-sS",
                        "--noproxy",
                        "*",
                        "--max-time",
                        "5",
                        "--interface",
                        source,
                        "http://" + server + "/cgi-bin/who");
    }

    private String ingressOfPeer() {
        return peer().docker("network", "inspect", "--verbose", "ingress").expect();
    }

    private void awaitBoundPorts(String version) {
        for (LabHost host : List.of(manager(), worker())) {
            Await.untilEquals("the response", LabSwarm.SOON, version, () -> get(host, "127.0.0.1:8080"));
            Await.untilEquals("the response", LabSwarm.SOON, version, () -> get(host, "[::1]:8080"));
        }
        Await.untilEquals(
                "the response",
                LabSwarm.SOON,
                version,
                () -> get(peer(), manager().address() + ":8081"));
    }

    private void aliasesChangeWithoutARestart() {
        awaitAlias("first.internal", "storage");
        awaitAlias("far.internal", "far");
        String containers = worker().docker("ps", "--quiet").expect();
        update("storage", "--label-add=io.skep.aliases=First.internal,second");
        update("ring", "--label-add=io.skep.aliases=circle");
        awaitAlias("second", "storage");
        awaitAlias("tasks.second", "tasks.storage");
        awaitAlias("circle", "ring");
        update("far", "--label-add=io.skep.aliases=Far.internal,later");
        Await.untilEquals(
                "the response", LabSwarm.SOON, "v1", () -> text(inClient(manager(), "wget", "-qO-", "http://later/")));
        update("storage", "--label-add=io.skep.aliases=First.internal");
        for (LabHost host : List.of(manager(), peer())) {
            Await.untilEquals("the alias is gone", LabSwarm.SOON, "", () -> resolve(host, "second"));
        }
        awaitAlias("first.internal", "storage");
        assertThat(worker().docker("ps", "--quiet").expect()).isEqualTo(containers);
    }

    private void aHealthCheckTestsItsOwnTask() {
        update("storage", "--env-add=VERSION=broken", "--update-order=start-first", "--update-failure-action=rollback");
        update("ring", "--env-add=VERSION=v2", "--update-order=start-first", "--update-parallelism=2");
        swarm.awaitUpdate(manager(), "storage", "rollback_completed");
        swarm.awaitUpdate(manager(), "ring", "completed");
        update("storage", "--env-add=VERSION=v2");
        awaitBoundPorts("v2");
    }

    private void anAddressThatNoNodeHasIsReported() {
        String problem = "port 192.0.2.7:8080/tcp of service lost is not published: no ready node reports the address";
        assertThat(create("lost", manager(), "--label=io.skep.ports=192.0.2.7:8080:80")
                        .err())
                .contains(problem);
        swarm.awaitRunning(manager(), "lost", 1);
        assertThat(manager().skep("why", "lost").out().replaceAll("\\s+", " ")).contains(problem);
        worker().exec("ip", "address", "add", "192.0.2.7/32", "dev", "lo").expect();
        Await.untilEquals("the response", LabSwarm.SOON, "v1", () -> get(worker(), "192.0.2.7:8080"));
        Await.untilMatches(
                "the address is no longer reported",
                LabSwarm.SOON,
                () -> manager().skep("why", "lost").out(),
                output -> !output.contains("192.0.2.7"));
    }

    private void allSurvivesARestart() {
        worker().kill();
        assertThat(get(manager(), "127.0.0.1:8080")).isEqualTo("v2");
        assertThat(get(worker(), "127.0.0.1:8080")).isEqualTo("v2");
        worker().restart();
        awaitBoundPorts("v2");
        worker().exec("nft", "flush", "ruleset").expect();
        awaitBoundPorts("v2");
        awaitAlias("first.internal", "storage");
        lab.hosts().forEach(host -> assertThat(host.networkDifferences()).isEmpty());
    }

    private static String health(String... names) {
        return "--health-cmd=for name in " + String.join(" ", names)
                + "; do wget -q -O /dev/null http://$name/ || exit 1; done";
    }

    private Shell.Result create(String name, LabHost host, String... flags) {
        List<String> command = new ArrayList<>(List.of("service", "create", "--detach", "--no-resolve-image"));
        command.addAll(List.of("--name=" + name, "--constraint=node.hostname==" + host.name(), "--env=VERSION=v1"));
        command.addAll(List.of("--health-interval=1s", "--update-monitor=1s", "--rollback-monitor=1s"));
        command.addAll(List.of(flags));
        command.addAll(List.of("bb:1", "sh", "-c", SERVER));
        Shell.Result result = manager().docker(command.toArray(String[]::new));
        result.expect();
        return result;
    }

    private void update(String service, String... flags) {
        List<String> command = new ArrayList<>(List.of("service", "update", "--detach", "--no-resolve-image"));
        command.addAll(List.of(flags));
        command.add(service);
        manager().docker(command.toArray(String[]::new)).expect();
    }

    /** Waits until an alias resolves like a name, for the clients on a Skep node and on the peer. */
    private void awaitAlias(String alias, String name) {
        for (LabHost host : List.of(manager(), peer())) {
            Await.untilMatches(
                    alias + " resolves like " + name,
                    LabSwarm.SOON,
                    () -> resolve(host, alias),
                    addresses -> !addresses.isEmpty() && addresses.equals(resolve(host, name)));
        }
        Await.untilMatches(
                alias + " responds",
                LabSwarm.SOON,
                () -> text(inClient(manager(), "wget", "-qO-", "http://" + alias + "/")),
                page -> page.startsWith("v"));
    }

    private String resolve(LabHost host, String name) {
        return inClient(host, "nslookup", "-type=a", name + ".")
                .out()
                .lines()
                .filter(line -> line.startsWith("Address: "))
                .sorted()
                .collect(Collectors.joining(", "));
    }

    private Shell.Result inClient(LabHost host, String... command) {
        String container = host.docker("ps", "--quiet", "--filter=name=" + (host == peer() ? "far" : "near"))
                .expect();
        return host.docker(
                Stream.concat(Stream.of("exec", container), Stream.of(command)).toArray(String[]::new));
    }

    private static String get(LabHost from, String address) {
        return text(from.exec("curl", "-vsg", "--noproxy", "*", "--max-time", "3", "http://" + address + "/"));
    }

    private static String text(Shell.Result result) {
        return (result.status() == 0 ? result.out() : result.err()).strip();
    }
}
