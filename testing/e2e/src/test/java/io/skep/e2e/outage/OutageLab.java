package io.skep.e2e.outage;

import io.skep.apitypes.finding.StatusEntry;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.status.StatusReport;
import io.skep.apitypes.usage.AppAvailability;
import io.skep.apitypes.usage.AvailabilityReport;
import io.skep.common.json.JsonView;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.HttpsConnection;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;

/**
 * A manager and two workers with the proxy and a backup repository, and a fourth host with the LAN's DNS server and
 * devices. Every fault stays in the namespaces and on the disks of these hosts.
 */
final class OutageLab {
    final Lab lab;
    final LabHost manager;

    /** The worker that runs most apps, and gets the faults. */
    final LabHost victim;

    final LabHost bystander;
    final LabHost lanHost;
    final SSLContext tls;

    private final AtomicInteger nextPort = new AtomicInteger(8000);

    OutageLab(Lab lab) throws IOException {
        this.lab = lab;
        manager = lab.add(1);
        victim = lab.add(2, "--disk", "2g");
        bystander = lab.add(3);
        lanHost = lab.add(4);
        Files.createDirectories(modes());
        List.of(1, 2).forEach(each -> run(lanHost, "ip address add " + resolver(each) + "/24 dev eth0"));
        run(
                lanHost,
                "dnsmasq --conf-file=/dev/null --no-resolv --no-hosts --address=/#/ --host-record=api.example,"
                        + lanHost.address());
        String path = "PATH=" + slowRestic() + ":" + System.getenv("PATH");
        nodes().forEach(node -> useResolver(node, resolver(1)));
        nodes().parallelStream().forEach(node -> {
            node.startWithContainers(node == victim ? List.of("env", path) : List.of(), "--lan-domain=home");
            node.load(lab.image());
        });
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        manager.acceptMissingSafeguards();
        swarm.join(victim, "worker");
        swarm.join(bystander, "worker");
        skep("proxy", "up", "--lan-domain=home");
        skep("net", "create", "inner");
        Path password = Files.writeString(lab.state().resolve("password"), "correct horse battery");
        skep(
                "backup",
                "configure",
                "--repository=" + lab.state() + "/repository",
                "--password-file=" + password,
                "--every=0");
        tls = HttpsConnection.trusting(Files.writeString(
                lab.state().resolve("proxy-ca.pem"),
                Await.untilPrints(() -> manager.skep("proxy", "ca"), "BEGIN CERTIFICATE")));
    }

    /** Returns a directory with a restic that uploads 64 KiB a second. */
    private Path slowRestic() throws IOException {
        Path directory = Files.createDirectories(lab.state().resolve("slow"));
        Path script = Files.writeString(
                directory.resolve("restic"),
                "#!/bin/sh\nexec " + SearchPath.find("restic").orElseThrow() + " --limit-upload=64 \"$@\"\n");
        Shell.run("chmod", "+x", script.toString()).expect();
        return directory;
    }

    List<LabHost> nodes() {
        return List.of(manager, victim, bystander);
    }

    /** Returns the directory with the behaviour of each app. */
    Path modes() {
        return lab.state().resolve("modes");
    }

    /** Returns the first of three ports that are free on all hosts. */
    int allocatePorts() {
        return nextPort.getAndAdd(3);
    }

    /** Returns the first or second address of the DNS server. */
    String resolver(int number) {
        return lab.net() + ".5" + number;
    }

    static void useResolver(LabHost node, String address) {
        // Where the machine's file is a link, the host has none of its own yet.
        run(
                node,
                "own=" + node.directory() + "/etc-resolv.conf; echo nameserver " + address + " >$own\n"
                        + "[ $own -ef /etc/resolv.conf ] || { target=$(readlink -m /etc/resolv.conf)\n"
                        + "case $target in /run/*) install -D /dev/null $target; esac; mount --bind $own $target; }");
    }

    String skep(String... arguments) {
        return manager.skep(arguments).expect();
    }

    static String run(LabHost host, String script) {
        return host.exec("sh", "-ec", script).expect();
    }

    /** Returns the command that adds an nftables table with one chain. */
    static String filter(String table, String hook, String rules) {
        return "nft 'table inet " + table + " { chain rules { type filter hook " + hook + " priority -150; " + rules
                + "; }; }'";
    }

    static String removeFilter(String table) {
        return "nft delete table inet " + table;
    }

    AppAvailability availability(String app) {
        try {
            byte[] json = skep("status", "history", "--format=json", app).getBytes(StandardCharsets.UTF_8);
            return JsonDecoder.read(AvailabilityReport.class, JsonView.read(json))
                    .apps()
                    .getFirst();
        } catch (IOException e) {
            throw new AssertionError("skep status history printed no report", e);
        }
    }

    /** Returns the warnings and critical findings of {@code skep status}. */
    List<StatusEntry> findings() {
        Shell.Result status = manager.skep("status", "--format=json");
        try {
            return JsonDecoder.read(
                            StatusReport.class, JsonView.read(status.out().getBytes(StandardCharsets.UTF_8)))
                    .findings();
        } catch (IOException e) {
            throw new AssertionError("skep status failed: " + status.err(), e);
        }
    }
}
