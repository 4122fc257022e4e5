package io.skep.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Outages that no HTTP request explains are repaired or named. The faults overlap, to share their waiting time. */
class EnvironmentFaultsTest {
    private static final String WEB =
            "echo hello >/tmp/name; httpd -p 80 -h /tmp; trap 'exit 0' TERM; sleep 3600 & wait";
    private static final String LISTEN = "socket S,2,1,0; bind S,pack('Snx12',2,80); listen S,50; ";

    private final Lab lab = new Lab("envir");
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final LabHost router = lab.add(3);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void faultsAreRepairedOrNamed() {
        startDnsmasq(router);
        useResolver(router);
        manager.startWithContainers();
        worker.startWithContainers();
        worker.load(lab.image("perl:1", List.of("/usr/bin/perl")));
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        swarm.join(worker, "worker");
        manager.docker("network", "create", "--driver=overlay", "shop").expect();
        create("onhost --network=host", "sleep", "3600");
        create("client --network=shop --publish=8080:80", "sh", "-c", WEB);
        create("deadlocked --publish=8081:80", "/usr/bin/perl", "-e", LISTEN + "sleep");
        create("deaf --publish=8082:80", "/usr/bin/perl", "-e", LISTEN + "accept $all[$n++],S while 1");
        create("slow --publish=8083:80", "/usr/bin/perl", "-e", LISTEN + "while (accept C,S) { sleep 25; close C }");
        aServiceGetsItsAddressBack();

        Await.untilPrints(() -> worker.exec("cat", router.directory() + "/queries"), "skep-probe");
        sh(router, "kill $(cat /run/dnsmasq.pid)");
        for (int port : List.of(8081, 8082, 8083)) {
            for (int client = 0; client < 4; client++) {
                Await.untilContains(
                        () -> curl(port, "--write-out", "sent %{num_connects}").out(), "sent 1");
            }
        }
        sh(worker, """
                ip route replace default via %s
                ip link add wg0 up type bridge
                ip route add default dev wg0 table 51820
                ip rule add not fwmark 51820 table 51820
                ip rule add table main suppress_prefixlength 0
                nft add table ip path
                nft 'add chain ip path in { type filter hook prerouting priority -500; }'
                nft add rule ip path in udp dport 4789 ip length gt 1400 drop
                """.formatted(router.address()));
        Await.untilPrints(() -> curl(8080), "hello");
        List<String> expected = List.of(
                "CRITICAL  service deadlocked",
                "whose queue does not advance",
                "CRITICAL  service deaf",
                "does not read their requests",
                "DNS servers (" + router.address() + ") no longer resolve names",
                "(table 51820: default dev wg0) takes the replies",
                "drops large packets");
        String status = Await.untilMatches(
                "the status has " + expected,
                Duration.ofMinutes(3),
                () -> manager.skep("status").out(),
                text -> expected.stream().allMatch(text::contains));
        assertThat(status).doesNotContain("service slow", "service client");

        sh(worker, "ip link delete wg0; nft delete table ip path");
        startDnsmasq(manager);
        useResolver(manager);
        Await.untilPrints(() -> exec("onhost", "nslookup", "-type=a", "www.example.org"), "192.0.2.2");
        manager.docker("service", "rm", "deadlocked", "deaf").expect();
        Await.untilPrints(() -> manager.skep("status"), "Nothing needs attention");
    }

    private void aServiceGetsItsAddressBack() {
        create("app --network=shop", "sh", "-c", WEB);
        Await.untilPrints(() -> fetch("app"), "hello");
        String address = manager.docker("service", "inspect", "--format={{(index .Endpoint.VirtualIPs 0).Addr}}", "app")
                .expect();
        manager.docker("service", "rm", "app").expect();
        create("app --network=shop", "sh", "-c", WEB.replace("hello", "again"));
        Await.untilPrints(() -> fetch(address.substring(0, address.indexOf('/'))), "again");
    }

    private void create(String nameAndFlags, String... command) {
        String create = "service create --detach --no-resolve-image --stop-signal=KILL --constraint=node.role==worker"
                + " --name " + nameAndFlags + " perl:1";
        manager.docker(concat(create, command)).expect();
    }

    private Shell.Result exec(String service, String... command) {
        String id = worker.docker("ps", "-q", "--filter=label=com.docker.swarm.service.name=" + service)
                .expect()
                .strip();
        return worker.docker(concat("exec " + id + " busybox timeout 2 busybox", command));
    }

    private Shell.Result fetch(String host) {
        return exec("client", "wget", "-qO-", "http://" + host + "/name");
    }

    private Shell.Result curl(int port, String... flags) {
        return router.exec(
                concat("curl -s --max-time 0.5 --noproxy * http://" + manager.address() + ":" + port + "/name", flags));
    }

    private static String[] concat(String words, String... more) {
        return Stream.concat(Stream.of(words.split(" ", -1)), Stream.of(more)).toArray(String[]::new);
    }

    private void useResolver(LabHost server) {
        sh(worker, "echo nameserver " + server.address() + " >" + worker.directory() + "/etc-resolv.conf");
    }

    private static void startDnsmasq(LabHost host) {
        sh(
                host,
                "dnsmasq --conf-file=/dev/null --no-resolv --pid-file=/run/dnsmasq.pid --address=/example.org/192.0.2.2"
                        + " --log-queries --log-facility=" + host.directory() + "/queries");
    }

    private static void sh(LabHost host, String script) {
        host.exec("sh", "-ec", script).expect();
    }
}
