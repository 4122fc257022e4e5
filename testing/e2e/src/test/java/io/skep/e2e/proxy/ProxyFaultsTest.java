package io.skep.e2e.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.StringValue;
import io.grpc.CallOptions;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.TlsChannelCredentials;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Takes the proxy through faults and its less common uses, and prints its memory and the time to add a route. */
@EnabledIfSystemProperty(
        named = "skep.proxy.faults",
        matches = "true",
        disabledReason = "bin/test --long proxy-faults runs it")
class ProxyFaultsTest {
    private static final String WEB = "https://web.home";
    private static final String FORBIDDEN = "403 Forbidden";

    private final Lab lab = new Lab("proxyf");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void servesThroughFaults() throws IOException {
        ProxyLab cluster = new ProxyLab(lab, 3);
        String floating = lab.net() + ".200";
        cluster.manager().skep("address", "set", floating).expect();
        cluster.createCheckedApp("web", "web.home", "--mode=global");
        cluster.swarm().awaitRunning(cluster.manager(), "web", 3);
        cluster.awaitResponse(floating, WEB, "app: web");
        LabHost holder = lab.hosts().stream()
                .filter(host -> host.exec("ip", "address").expect().contains(floating + "/"))
                .findFirst()
                .orElseThrow();
        List<LabHost> others =
                lab.hosts().stream().filter(host -> host != holder).toList();
        LabHost survivor = others.getFirst();
        cluster.createApp("chat", "chat.home", "--constraint=node.hostname==" + survivor.name());
        cluster.awaitResponse(floating, "https://chat.home", "app: chat");
        cluster.awaitResponse(survivor.address(), "https://chat.home", "app: chat");

        try (HttpsLoad load = new HttpsLoad(cluster, "web.home", floating, survivor.address());
                ProxyConnection direct =
                        new ProxyConnection(cluster, survivor.address(), "chat.home").upgradeToWebSocket()) {
            try (ProxyConnection remote = new ProxyConnection(cluster, floating, "chat.home").upgradeToWebSocket()) {
                cluster.createApp("more", "a.home,b.home", "--replicas=0");
                cluster.awaitResponse(floating, "https://b.home", "503");
                cluster.rollOut("web", "--env-add=APP=web2");
                assertThat(load.takeFailures()).as("new routes and an update").isEmpty();

                // As in an upgrade. Otherwise a restart that takes over 4 s replaces the node's tasks.
                survivor.docker("swarm", "update", "--dispatcher-heartbeat=30s").expect();
                String pid = ProxyLab.haproxyPids(survivor);
                survivor.kill();
                survivor.restart();
                cluster.swarm().assertAllReady(survivor);
                assertThat(survivor.networkDifferences()).isEmpty();
                assertThat(load.takeFailures()).as("a restart").isEmpty();
                assertThat(ProxyLab.haproxyPids(survivor)).isEqualTo(pid);
                remote.assertEchoes();
                survivor.docker("swarm", "update", "--dispatcher-heartbeat=5s").expect();
            }

            holder.disconnect();
            timed("recovery from the holder's loss", () -> cluster.awaitResponse(floating, WEB, "app: web2", "-m1"));
            System.out.println("proxy: requests lost with the holder: " + load.takeFailures());
            direct.assertEchoes();

            others.getLast().disconnect();
            System.out.println("proxy: requests lost with the second node: " + load.takeFailures());
            survivor.docker("node", "ls").expectFailure();
            assertThat(load.takeFailures()).as("no quorum").isEmpty();
            direct.assertEchoes();
        }

        survivor.kill();
        survivor.exec("kill", "-KILL", ProxyLab.haproxyPids(survivor)).expect();
        survivor.restart();
        cluster.awaitResponse(floating, WEB, "app: web2", "-m2");
        holder.reconnect();
        others.getLast().reconnect();
        cluster.swarm().assertAllReady(survivor);
    }

    @Test
    void reachesTasksThatTheLanCannot() {
        ProxyLab cluster = new ProxyLab(lab, 1);
        LabHost manager = cluster.manager();
        List<LabHost> workers = List.of(lab.add(2), lab.addNewerDocker(3));
        for (LabHost worker : workers) {
            // As after a boot. Before version 28, Docker filters forwarded packets only if it enabled forwarding
            // itself.
            worker.exec("sysctl", "net.ipv4.ip_forward=0").expect();
            worker.start(EngineKind.DOCKER);
            worker.load(lab.image());
            cluster.swarm().join(worker, "worker");
        }
        createHttpd(
                manager,
                "web",
                "--mode=global",
                "--label=io.skep.proxy.host=web.home",
                "--label=io.skep.proxy.port=3000");
        for (LabHost host : lab.hosts()) {
            cluster.awaitResponse(manager.address(), WEB, host.name(), WEB, WEB);
        }

        LabHost neighbour = lab.add(4);
        for (LabHost host : lab.hosts().subList(0, 3)) {
            String container = host.docker("ps", "-q").expect();
            List<String> addresses = new ArrayList<>(List.of(host.address()));
            for (String line :
                    host.docker("exec", container, "ip", "-o", "-4", "address").lines()) {
                String address = line.replaceFirst(".* inet ([0-9.]+)/.*", "$1");
                if (!address.startsWith("127.")) {
                    neighbour
                            .exec("ip", "route", "replace", address, "via", host.address())
                            .expect();
                    addresses.add(address);
                }
            }
            for (String address : addresses) {
                neighbour
                        .exec("curl", "-sSm1", "--noproxy", "*", address + ":3000")
                        .expectFailure();
            }
        }
        workers.forEach(worker ->
                assertThat(worker.exec("iptables", "-t", "nat", "-S").expect()).doesNotContain("DNAT"));

        try (HttpsLoad load = new HttpsLoad(cluster, "web.home", manager.address())) {
            cluster.rollOut("web", "--publish-add=8080:3000");
            assertThat(load.takeFailures()).isEmpty();
        }
        for (LabHost host : lab.hosts()) {
            if (host != neighbour) {
                cluster.awaitResponse(manager.address(), WEB, host.name(), WEB, WEB);
            }
        }
    }

    @Test
    void servesAllClientsOnOneNode() throws Exception {
        ProxyLab cluster = new ProxyLab(lab, 1);
        LabHost node = cluster.manager();
        node.exec("ip", "address", "add", "2001:db8:1::1/64", "dev", "eth0", "nodad")
                .expect();
        cluster.createApp("web", "web.home");
        cluster.awaitResponse(node.address(), WEB, "app: web");
        printMemory(node, "one route");

        grpc(cluster);
        Path large = lab.state().resolve("large");
        Shell.run("truncate", "-s4100M", large.toString()).expect();
        List<String> upload = List.of(cluster.curlCommand(node.address(), WEB, "-m600", "-T" + large));
        timed(
                "upload of 4 GiB",
                () -> assertThat(Shell.run(Duration.ofMinutes(10), Map.of(), upload)
                                .expect())
                        .contains("bytes: " + (4100L << 20)));
        lanOnly(cluster);

        node.exec("nft", "flush", "ruleset").expect();
        cluster.awaitResponse(node.address(), WEB, "app: web");
        ownProxy(cluster);
        manyRoutes(cluster);

        Shell.run("kill", "-PWR", lab.hosts("pid", "1")).expect();
        Await.untilEquals("skepd has stopped", LabSwarm.SOON, false, node::isRunning);
        assertThat(ProxyLab.haproxyPids(node)).isEmpty();
        node.restart();
        cluster.awaitResponse(node.address(), WEB, "app: web");
        node.docker("swarm", "leave", "--force").expect();
        Await.untilEquals("HAProxy has stopped", LabSwarm.SOON, "", () -> ProxyLab.haproxyPids(node));
    }

    /** Streams in both directions, through a path of a name that another service has too. */
    private static void grpc(ProxyLab cluster) throws Exception {
        String address = cluster.manager().address();
        cluster.createCheckedApp(
                "echo", "web.home", "--label=io.skep.proxy.port=50051", "--label=io.skep.proxy.path=/test.Echo");
        cluster.swarm().awaitRunning(cluster.manager(), "echo", 1);
        MethodDescriptor.Marshaller<StringValue> marshaller = ProtoUtils.marshaller(StringValue.getDefaultInstance());
        MethodDescriptor<StringValue, StringValue> method = MethodDescriptor.newBuilder(marshaller, marshaller)
                .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
                .setFullMethodName("test.Echo/Stream")
                .build();
        ManagedChannel channel = Grpc.newChannelBuilderForAddress(
                        address,
                        443,
                        TlsChannelCredentials.newBuilder()
                                .trustManager(cluster.rootCertificate().toFile())
                                .build())
                .overrideAuthority("web.home")
                .build();
        try {
            BlockingClientCall<StringValue, StringValue> call = ClientCalls.blockingBidiStreamingCall(
                    channel, method, CallOptions.DEFAULT.withDeadlineAfter(LabSwarm.SOON));
            for (String text : List.of("one", "two")) {
                assertThat(call.write(StringValue.of(text))).isTrue();
                assertThat(call.read()).isEqualTo(StringValue.of(text));
            }
            call.halfClose();
            assertThat(call.read()).isNull();
        } finally {
            channel.shutdownNow();
        }
    }

    private void lanOnly(ProxyLab cluster) {
        LabHost node = cluster.manager();
        LabHost client = lab.add(2);
        client.exec("ip", "address", "add", "2001:db8:1::2/64", "dev", "eth0", "nodad")
                .expect();
        for (String outside : List.of("203.0.113.2", "2001:db8:2::2")) {
            client.exec("ip", "address", "add", outside, "dev", "eth0", "nodad").expect();
            node.exec("ip", "route", "add", outside, "dev", "eth0").expect();
            Await.untilPrints(() -> requestFrom(cluster, client, outside), FORBIDDEN);
        }
        Await.untilPrints(() -> requestFrom(cluster, client, "2001:db8:1::2"), "x-forwarded-for: 2001:db8:1::2");
        node.skep("proxy", "up", "--lan-subnet=203.0.113.0/24", "--yes").expect();
        assertThat(requestFrom(cluster, client, "203.0.113.2").out()).contains("app: web");
        assertThat(requestFrom(cluster, client, "2001:db8:2::2").out()).startsWith(FORBIDDEN);
        node.docker("service", "update", "-d", "--label-add=io.skep.proxy.access=public", "web")
                .expect();
        Await.untilPrints(() -> requestFrom(cluster, client, "2001:db8:2::2"), "app: web");
    }

    private static Shell.Result requestFrom(ProxyLab cluster, LabHost client, String source) {
        String target =
                source.contains(":") ? "[2001:db8:1::1]" : cluster.manager().address();
        return client.exec(cluster.curlCommand(target, WEB, "--interface", source, "-HX-Forwarded-For: 192.168.1.2"));
    }

    /** With the proxy off, a stack such as Traefik's gets its ports; a container that has one is reported. */
    private static void ownProxy(ProxyLab cluster) {
        LabHost node = cluster.manager();
        node.skep("proxy", "down").expect();
        createHttpd(node, "own", "--publish=80:3000", "--publish=443:3000");
        cluster.awaitResponse(node.address(), "http://web.home", node.name());
        cluster.awaitResponse(node.address(), "http://web.home:443", node.name());
        node.docker("service", "rm", "own").expect();
        Await.untilEquals(
                "port 443 is free",
                LabSwarm.SOON,
                "",
                () -> node.exec("ss", "-Hltn", "sport = 443").expect());

        node.docker("run", "-d", "--name=own", "-p443:80", "bb:1", "sleep", "3600")
                .expect();
        Shell.Result up = node.skep("proxy", "up");
        up.expect();
        assertThat(up.err()).contains("WARNING: the change is pending on " + node.name(), "port 443 is in use");
        Await.untilPrints(() -> node.skep("proxy", "status"), "port 443 is in use");
        node.docker("rm", "-f", "own").expect();
        cluster.awaitResponse(node.address(), WEB, "app: web");
    }

    private static void manyRoutes(ProxyLab cluster) {
        LabHost node = cluster.manager();
        for (int first = 0; first < 1000; first += 100) {
            String names = IntStream.range(first, first + 100)
                    .mapToObj(i -> "n" + i + ".home")
                    .collect(Collectors.joining(","));
            cluster.createApp("many" + first, names, "--replicas=0");
        }
        cluster.awaitResponse(node.address(), "https://n999.home", "503");
        for (String name : List.of("x.home", "y.home", "z.home")) {
            timed("new route among 1,000", () -> {
                node.docker("service", "update", "-d", "--label-add=io.skep.proxy.host=web.home," + name, "web")
                        .expect();
                cluster.awaitResponse(node.address(), "https://" + name, "app: web");
            });
        }
        printMemory(node, "1,000 routes");
    }

    /** Creates a service that responds with the name of its node, and needs nothing but the image. */
    private static void createHttpd(LabHost via, String name, String... flags) {
        List<String> command = new ArrayList<>(List.of(
                "service", "create", "-d", "--no-resolve-image", "--name=" + name, "--env=NODE={{.Node.Hostname}}"));
        command.addAll(List.of(flags));
        command.addAll(List.of(
                "bb:1", "sh", "-c", "echo $NODE >/tmp/index.html; httpd -f -p 3000 -h /tmp & trap exit TERM; wait"));
        via.docker(command.toArray(String[]::new)).expect();
    }

    private static void printMemory(LabHost node, String when) {
        String file = "/proc/" + ProxyLab.haproxyPids(node) + "/smaps_rollup";
        System.out.println("proxy: HAProxy with " + when + ": "
                + node.exec("grep", "^[PR]ss:", file).lines());
    }

    private static void timed(String what, Runnable work) {
        long start = System.nanoTime();
        work.run();
        System.out.println("proxy: " + what + ": " + TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start) + " ms");
    }
}
