package io.skep.provision.apply;

import static io.skep.provision.apply.ProofWaiter.require;

import io.skep.apitypes.proxy.ProxyDetails;
import io.skep.provision.apply.ProofReport.Check;
import io.skep.provision.host.SkepHost;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;

/** The checks of one node against all test tasks. Not thread-safe. */
final class NodeProof {
    /** IPv4, and TCP with timestamps. */
    private static final int HEADER_BYTES = 52;

    private static final int TRANSFER_BYTES_MAX = 64 << 20;
    private static final int TRANSFER_BYTES_MIN = 8 << 10;

    @FunctionalInterface
    private interface Step {
        void run() throws IOException;
    }

    private final ProbeTask own;
    private final String name;
    private final List<ProbeTask> tasks;
    private final ProofWaiter waiter;
    private final ProofReport report;

    /** The tested MTU, by the index of each task whose full packets arrive. */
    private final Map<Integer, Long> mtus = new HashMap<>();

    /** The time that is left for retries. All checks share it, so that one cause is waited for once. */
    private Duration patience;

    NodeProof(ProbeTask own, List<ProbeTask> tasks, ProofWaiter waiter, ProofReport report) {
        this.own = own;
        this.name = own.node().name();
        this.tasks = tasks;
        this.waiter = waiter;
        this.report = report;
        this.patience = waiter.timeout().dividedBy(3);
    }

    /** Returns a service's HTTPS name, if the private CA certifies it. Any other name could start an ACME order. */
    static Optional<String> routeName(ProxyDetails proxy, String service) {
        // Two labels, so that no wildcard of the owner's matches.
        return proxy.enabled() && !proxy.lanDomain().isEmpty()
                ? Optional.of("test." + service + "." + proxy.lanDomain())
                : Optional.empty();
    }

    private boolean check(Check check, Step step) throws InterruptedIOException {
        long start = System.nanoTime();
        AtomicLong lastAttempt = new AtomicLong(start);
        try {
            var _ = waiter.retry(patience, () -> {
                lastAttempt.set(System.nanoTime());
                step.run();
                return true;
            });
            report.pass(name, check);
            return true;
        } catch (IOException e) {
            waiter.checkCanceled();
            report.fail(name, check, String.valueOf(e.getMessage()));
            return false;
        } finally {
            patience = patience.minusNanos(lastAttempt.get() - start);
        }
    }

    /** Returns whether the task responds, which the checks of names, the overlay network and the volume need. */
    boolean checkPorts() throws IOException {
        if (!check(Check.PORTS, () -> own.ask("name"))) {
            return false;
        }
        if (own.hasLocalMesh()) {
            for (ProbeTask task : tasks) {
                check(Check.PORTS, () -> task.ask(own.node(), own.node().ownAddress(), "name"));
            }
        } else if (!own.node().isWindows()) {
            report.skip(name, Check.PORTS, "Docker needs IPVS (module ip_vs); its task responds through other nodes");
            return true;
        }
        ProbeHost neighbor = tasks.get((tasks.indexOf(own) + 1) % tasks.size()).entry();
        if (!neighbor.equals(own.node())) {
            check(Check.PORTS, () -> own.ask(neighbor, own.node().advertised(), "name"));
        }
        return true;
    }

    void checkNetwork() throws IOException {
        if (tasks.size() == 1) {
            report.skip(name, Check.OVERLAY, "no other node runs a test task");
        }
        for (ProbeTask task : tasks) {
            check(Check.NAMES, () -> {
                resolve(
                        "tasks." + task.service(),
                        task.address(),
                        "the task on " + task.node().name());
                resolve(
                        task.service(),
                        task.virtualIp(),
                        "the service on " + task.node().name());
            });
            if (!task.equals(own)) {
                check(Check.OVERLAY, () -> receiveFrom(task));
            }
        }
    }

    private void resolve(String dnsName, String expected, String what) throws IOException {
        String found = own.ask("resolve " + dnsName).word(0);
        require(
                !found.isEmpty(),
                "the name of " + what + " does not resolve; allow 7946/tcp and 7946/udp between the nodes");
        require(
                found.equals(expected),
                "the name of " + what + " resolves to " + found + ", not to " + expected + "; run skep net check");
    }

    private void receiveFrom(ProbeTask source) throws IOException {
        long mtu = own.ask("mtu").number(0);
        require(mtu > HEADER_BYTES, "the test task cannot read its MTU");
        // Exactly one segment: virtual links pass the batches of a larger transfer regardless of their MTU.
        long bytes = mtu - HEADER_BYTES;
        require(own.fetch(own.entry(), source, bytes).number(1) == bytes, largePacketsLost(source, mtu));
        if (own.hasLocalMesh()) {
            require(
                    own.ask("fetch " + source.service() + " 0").number(0) == source.index(),
                    "the virtual IP of the service on " + source.node().name()
                            + " does not respond; run skep net check");
        }
        mtus.put(source.index(), mtu);
    }

    private static String largePacketsLost(ProbeTask source, long mtu) {
        return "small packets from " + source.node().name() + " arrive, but those of " + mtu
                + " bytes do not; set both hosts' MTU to what the network between them carries";
    }

    /** Measures the link from a task, if it has passed {@link #checkNetwork}. */
    void measureLink(ProbeTask source) throws IOException {
        Long mtu = mtus.get(source.index());
        if (mtu != null) {
            check(Check.OVERLAY, () -> {
                ProbeTask.Answer answer = own.fetch(own.entry(), source, TRANSFER_BYTES_MAX);
                require(answer.number(1) >= TRANSFER_BYTES_MIN && answer.number(2) > 0, largePacketsLost(source, mtu));
                report.add(new ProofReport.Link(
                        source.node().name(), name, mtu, Math.round(answer.number(1) * 8e9 / answer.number(2))));
            });
        }
    }

    void checkVolume() throws IOException {
        check(Check.VOLUME, () -> {
            report.setSyncTime(name, own.writeVolume());
            own.verifyVolume();
        });
    }

    /** Requests each task's route from this node's proxy, and verifies its certificate against {@code authority}. */
    void checkProxy(ProxyDetails proxy, ProofWaiter.Attempt<String> authority) throws IOException {
        if (!proxy.enabled()) {
            report.skip(name, Check.PROXY, "the proxy is off");
            return;
        }
        if (!(own.node().driver() instanceof SkepHost host)) {
            report.skip(name, Check.PROXY, "a Docker Engine runs no proxy");
            return;
        }
        String address = own.node().ownAddress();
        int port = proxy.httpPort();
        if (!check(
                Check.PROXY,
                () -> require(
                        host.request(address, port, "GET / HTTP/1.0\r\nHost: skep.invalid\r\n\r")
                                .matches("(?s)HTTP/1\\.. 308.*"),
                        "the proxy does not respond on port " + port + "; see skep proxy status"))) {
            return;
        }
        String endpoint = (address.contains(":") ? "[" + address + "]" : address) + ":" + proxy.httpsPort();
        for (ProbeTask task : tasks) {
            Optional<String> route = routeName(proxy, task.service());
            if (route.isEmpty()) {
                report.skip(name, Check.PROXY, "the proxy responds, but a test route needs a LAN domain");
            } else {
                check(
                        Check.PROXY,
                        () -> requestRoute(
                                host, task, Map.of("NAME", route.get(), "ENDPOINT", endpoint, "CA", authority.run())));
            }
        }
    }

    private void requestRoute(SkepHost host, ProbeTask task, Map<String, String> variables) throws IOException {
        List<String> lines = host.shell()
                .run(ProbeSpec.script("https.sh"), variables, Duration.ofMinutes(1))
                .lines()
                .toList();
        if (lines.contains("no-openssl")) {
            report.skip(name, Check.PROXY, "the proxy responds, but a test route needs openssl on the host");
            return;
        }
        require(
                lines.contains("task " + task.index()),
                "HTTPS does not reach the task on " + task.node().name() + " ("
                        + (lines.isEmpty() ? "no response" : lines.getFirst()) + "); see skep proxy status");
    }
}
