package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.ProvisionedLab;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * The scenarios of {@code skep cluster} that are too long for every test run. {@code bin/trial cluster-faults} runs
 * them.
 */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.cluster.faults",
        matches = "true",
        disabledReason = "bin/test --long cluster-faults runs it")
final class ClusterFaultsTest {
    private static final String KEY_AND_FIRST_BACKUP =
            "-i .skep/clusters/home/backup-key.txt $(ls .skep/clusters/home/backups/*.age | head -n 1)";

    /** Returns a copy of the current packages, which a later build does not delete. */
    private static Path packages(DebianLab lab) {
        lab.shell("mkdir current; cp " + DebianLab.packages() + "/*.deb current")
                .expect();
        return lab.laptop().resolve("current");
    }

    /** Returns a Debian package that is the current one after some lines of bash have changed its tree. */
    private static Path variant(DebianLab lab, String name, String change) {
        lab.shell("""
                mkdir %1$s
                deb=$(basename current/*.deb)
                dpkg-deb -R current/$deb tree
                (cd tree; %2$s)
                dpkg-deb -Znone --build tree %1$s/$deb
                rm -r tree
                """.formatted(name, change)).expect();
        return lab.laptop().resolve(name);
    }

    private static List<String> onEach(List<DebianHost> hosts, String lines) {
        return hosts.stream().map(host -> host.shell(lines).expect()).toList();
    }

    private static List<String> containers(List<DebianHost> hosts) {
        return hosts.stream()
                .map(host -> host.dockerAsRoot("ps", "-q", "--no-trunc", "--filter=name=^web", "--filter=name=^db")
                        .expect())
                .toList();
    }

    private static String request(DebianHost host) {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(host.address(), 8080), 5000);
            socket.setSoTimeout(10_000);
            socket.getOutputStream().write("GET /name HTTP/1.0\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            String response = new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
            return response.contains("200 OK") ? "" : host.name() + ": " + response;
        } catch (IOException e) {
            return host.name() + ": " + e;
        }
    }

    @Test
    void upgradesTheLastReleaseUnderTrafficAndRollsBackAFailure() throws IOException {
        EarlierRelease earlier = EarlierRelease.LAST;
        try (DebianLab lab = new DebianLab("clu")) {
            ProvisionedLab laptop = new ProvisionedLab(lab);
            List<DebianHost> hosts = lab.addBare(1, 2, 3, 4);
            Path current = packages(lab);
            Path release = earlier.build();
            String oldSkep = release + "/bin/skep ";
            laptop.run(0, release + "/bin/package --fast --deb old/skep.tar.gz; rm old/skep.tar.gz");
            // The new daemon starts, opens the data, and then fails.
            Path broken = variant(
                    lab,
                    "broken",
                    "sed -i '/^ExecStart=/a ExecStartPost=/bin/false' usr/lib/systemd/system/skepd.service");
            laptop.run(
                    0,
                    oldSkep + "cluster init "
                            + String.join(
                                    " ", hosts.stream().map(DebianHost::name).toList()));
            laptop.run(0, oldSkep + "cluster apply --package old");
            hosts.forEach(host ->
                    host.dockerAsRoot("load", "-i", lab.image().toString()).expect());
            laptop.docker("service create --quiet --name web --mode global --no-resolve-image -p 8080:80 bb:1"
                    + " sh -c 'mkdir /www; hostname >/www/name; exec httpd -f -h /www'");
            laptop.docker("service create --quiet --name db --no-resolve-image --mount src=data,dst=/data bb:1"
                    + " sh -c 'echo started >>/data/rows; exec sleep 9999'");
            Await.until(
                    "the mesh serves web",
                    Duration.ofMinutes(1),
                    () -> hosts.stream().allMatch(host -> request(host).isEmpty()),
                    () -> "");
            String build = "cat /usr/lib/skep/program/current";
            List<String> containersBefore = containers(hosts);
            List<String> oldBuilds = onEach(hosts, build);
            assertThat(onEach(hosts, "skepd --version")).allMatch(version -> version.contains(earlier.version()));

            List<String> failures = new CopyOnWriteArrayList<>();
            AtomicInteger requests = new AtomicInteger();
            try (ScheduledExecutorService client = Executors.newSingleThreadScheduledExecutor()) {
                var _ = client.scheduleWithFixedDelay(
                        () -> {
                            String failure = request(hosts.get(requests.getAndIncrement() % hosts.size()));
                            if (!failure.isEmpty()) {
                                failures.add(Instant.now() + " " + failure);
                            }
                        },
                        0,
                        50,
                        TimeUnit.MILLISECONDS);

                laptop.docker("swarm update --autolock=true >/dev/null");
                String failed = laptop.apply(1, "--package " + broken);
                laptop.docker("swarm update --autolock=false");
                assertThat(failed).contains("the upgrade failed and was rolled back");
                assertThat(failed.lines().filter(line -> line.endsWith(": upgrading")))
                        .hasSize(1);
                assertThat(onEach(hosts, build)).isEqualTo(oldBuilds);
                String leader = laptop.run(0, "skep cluster status")
                        .lines()
                        .filter(line -> line.contains("leader"))
                        .findFirst()
                        .orElseThrow()
                        .split(" ", -1)[0];

                laptop.killApplyInInstallation(": upgrading", "--package " + current);
                Await.until(
                        "the interrupted installation has started the new daemon",
                        Duration.ofMinutes(3),
                        () ->
                                onEach(hosts, "curl -s --unix-socket /run/docker.sock http://host/version || true")
                                        .stream()
                                        .anyMatch(version -> version.contains("ApiVersion")
                                                && !version.contains("\"" + earlier.version() + "\"")),
                        () -> "");
                List<String> order = laptop.apply(0, "--package " + current)
                        .lines()
                        .filter(line -> line.endsWith(": upgraded"))
                        .map(line -> line.substring(0, line.indexOf(':')))
                        .toList();
                assertThat(order).hasSize(4).endsWith(leader, hosts.get(3).name());
            } finally {
                System.out.println(requests + " requests, " + failures.size() + " failed");
                failures.stream().limit(100).forEach(System.out::println);
            }

            assertThat(failures).isEmpty();
            assertThat(containers(hosts)).isEqualTo(containersBefore).doesNotContain("");
            assertThat(onEach(hosts, build)).doesNotContainAnyElementsOf(oldBuilds);
            assertThat(laptop.run(0, "skep backup ls " + KEY_AND_FIRST_BACKUP)).contains("web", "db");
            assertThat(laptop.docker("info --format '{{.Swarm.Cluster.Spec.Dispatcher.HeartbeatPeriod}}'"))
                    .isEqualTo("5s");
            assertThat(laptop.run(0, "skep volume policy --context home")).isEqualTo("pinned");
            assertThat(laptop.run(0, "skep volume ls --context home")).containsPattern("data +pinned +clu\\d +current");
            assertThat(laptop.docker("exec db.1 cat /data/rows")).isEqualTo("started");
            assertThat(laptop.run(0, "skep cluster plan --package " + current)).isEqualTo("No changes.");
            assertThat(laptop.run(0, oldSkep + "cluster status")).contains("leader");
        }
    }

    @Test
    void finishesAfterAKillInEachPhase() throws IOException {
        try (DebianLab lab = new DebianLab("clk")) {
            ProvisionedLab laptop = new ProvisionedLab(lab);
            List<DebianHost> hosts = new ArrayList<>(lab.addBare(1, 2));
            hosts.addAll(lab.addWithDocker(3));
            // Without --package, it installs itself on the hosts.
            laptop.installSkep("skep-*64.tar.gz");
            hosts.get(1).shell("ufw allow 22/tcp; ufw --force enable").expect();
            hosts.get(1)
                    .shell("echo pi:secret | chpasswd; sed -i s/NOPASSWD:// /etc/sudoers.d/pi")
                    .expect();
            String manager = "address: " + hosts.get(0).name() + ", role: manager";
            String docker = "address: " + hosts.get(2).address() + ", engine: docker";
            laptop.write("", manager, "address: pi@" + hosts.get(1).address());
            assertThat(laptop.run(1, "skep cluster status")).contains("--ask-sudo-password");
            assertThat(laptop.run(1, "SKEP_SUDO_PASSWORD=secret skep cluster status"))
                    .doesNotContain("unreachable");

            laptop.write("", manager, "address: " + hosts.get(1).address(), docker);
            hosts.get(2).shell("systemctl stop ssh").expect();
            laptop.killApplyAt(": opening the firewall", "");
            laptop.killApplyAt(": uploading", "");
            laptop.killApplyInInstallation(": installing Skep", "");
            laptop.killApplyAt(": creating the cluster", "");
            laptop.killApplyAt(": joining as a worker", "");
            assertThat(laptop.apply(1, "")).contains(hosts.get(2).address() + ": unreachable");
            assertThat(laptop.nodes()).hasSize(2);
            hosts.get(2).shell("systemctl start ssh").expect();
            laptop.killApplyAt(": configuring and starting the daemon", "");
            laptop.killApplyAt(": testing the routing mesh", "");
            laptop.apply(0, "");
            assertThat(laptop.nodes()).hasSize(3).allMatch(node -> node.contains("Ready"));
            assertThat(laptop.docker("service ls -q")).isEmpty();
            assertThat(laptop.run(0, "skep cluster plan")).isEqualTo("No changes.");
        }
    }

    @Test
    void followsEditsAndResets() throws IOException {
        try (DebianLab lab = new DebianLab("cle")) {
            ProvisionedLab laptop = new ProvisionedLab(lab);
            List<DebianHost> hosts = new ArrayList<>(lab.addBare(1, 2));
            hosts.addAll(lab.addWithDocker(3));
            lab.shell("cp " + DebianLab.packages() + "/*.deb .").expect();
            laptop.installSkep("skep-client.tar.gz");
            String manager = "address: " + hosts.get(0).name() + ", role: manager";
            laptop.write("", manager, "address: " + lab.net() + ".2", "address: " + lab.net() + ".3, engine: docker");
            laptop.apply(0, "");

            String certificate =
                    "cat /etc/skep/certs/server-cert.pem /etc/docker/certs/server-cert.pem 2>/dev/null || true";
            List<String> certificates = onEach(hosts, certificate);
            for (int i = 1; i <= 2; i++) {
                // Docker drops the overlay traffic of a node that sends from another address than it advertises.
                hosts.get(i)
                        .shell("ip address add %1$s/24 dev eth0; ip route replace %2$s.0/24 dev eth0 src %1$s"
                                .formatted(lab.net() + ".10" + (i + 1), lab.net()))
                        .expect();
            }
            laptop.write(
                    "backup: {repository: /srv/backups, keep-last: 5}",
                    manager,
                    "address: " + lab.net() + ".102",
                    "address: " + lab.net() + ".103, engine: docker");
            laptop.apply(0, "--renew-certificates");
            assertThat(onEach(hosts, certificate)).doesNotContainAnyElementsOf(certificates);
            assertThat(laptop.nodes()).hasSize(3);
            for (int i = 1; i <= 2; i++) {
                assertThat(laptop.run(
                                0,
                                lab.network().cli() + " --context home-"
                                        + hosts.get(i).name() + " info --format '{{.Swarm.NodeAddr}}'"))
                        .isEqualTo(lab.net() + ".10" + (i + 1));
            }
            assertThat(laptop.run(0, "skep backup status --context home")).contains("/srv/backups");
            assertThat(laptop.run(0, "skep cluster plan")).isEqualTo("No changes.");

            hosts.forEach(host -> host.dockerAsRoot("volume", "create", "data").expect());
            laptop.run(0, "skep cluster reset --yes --volumes");
            assertThat(hosts.get(2).dockerAsRoot("volume", "ls", "-q").expect()).isEmpty();
            assertThat(hosts.get(0)
                            .shell("test ! -e /usr/lib/skep -a ! -e /var/lib/skep/engine")
                            .status())
                    .isZero();
        }
    }

    /** The clone builds itself and all packages first. It has the last commit, not the working tree. */
    @Test
    void clonesAndRunsTheThreeCommands() throws IOException {
        try (DebianLab lab = new DebianLab("clg")) {
            ProvisionedLab laptop = new ProvisionedLab(lab);
            List<DebianHost> hosts = lab.addBare(1, 2);
            hosts.get(1)
                    .shell("echo pi:secret | chpasswd; sed -i s/NOPASSWD:// /etc/sudoers.d/pi")
                    .expect();
            laptop.run(
                    0,
                    "git clone file://%s skep; ln -s ../skep/bin/skep bin/".formatted(System.getProperty("skep.home")));
            String skep = "SKEP_SUDO_PASSWORD=secret skep cluster ";

            laptop.run(
                    0,
                    skep + "init " + hosts.get(0).name() + " pi@" + hosts.get(1).address());
            laptop.run(0, skep + "apply");

            assertThat(laptop.nodes()).containsExactly("clg1 Ready manager", "clg2 Ready");
        }
    }

    @Test
    void plansTenHostsWithoutChanges() throws IOException {
        try (DebianLab lab = new DebianLab("clp")) {
            ProvisionedLab laptop = new ProvisionedLab(lab);
            List<String> names = lab.addBare(IntStream.rangeClosed(1, 10).toArray()).stream()
                    .map(DebianHost::name)
                    .toList();
            String options = "--package " + packages(lab);
            laptop.run(0, "skep cluster init " + String.join(" ", names));
            laptop.apply(0, options);
            for (int round = 0; round < 5; round++) {
                String output =
                        laptop.run(0, "TIMEFORMAT='%R s; client CPU %U + %S s'; time skep cluster plan " + options);
                assertThat(output).startsWith("No changes.");
                System.out.println(
                        "plan for 10 hosts: " + output.lines().toList().getLast());
            }
        }
    }

    /** The hosts share this machine's CPUs, so a sleep simulates the installation time of a slow host. */
    @Test
    void measuresThreeAndTenHosts() throws IOException {
        for (int count : List.of(3, 10)) {
            try (DebianLab lab = new DebianLab("clt")) {
                ProvisionedLab laptop = new ProvisionedLab(lab);
                List<DebianHost> hosts =
                        lab.addBare(IntStream.rangeClosed(1, count).toArray());
                var _ = packages(lab);
                Path slow = variant(lab, "slow", "sed -i '1a sleep 60' DEBIAN/postinst");
                laptop.run(
                        0,
                        "skep cluster init "
                                + String.join(
                                        " ",
                                        hosts.stream().map(DebianHost::name).toList()));
                lab.shell("sed -i '1a echo \"$*\" >>$HOME/ssh.log' bin/ssh").expect();
                for (String run : List.of("from nothing", "without changes")) {
                    long start = System.nanoTime();
                    String output = laptop.apply(0, "--package " + slow);
                    double seconds = (System.nanoTime() - start) / 1e9;
                    assertThat(output.startsWith("No changes.")).isEqualTo(run.equals("without changes"));
                    String commands = lab.shell(
                                    "grep -o -- '-- clt[0-9]*' ssh.log | sort | uniq -c | awk '{ print $1 }' | sort -n | xargs; rm ssh.log")
                            .expect();
                    System.out.printf(
                            "%d hosts %s: %.1f s; ssh commands per host: %s%n", count, run, seconds, commands);
                }
                assertThat(laptop.nodes()).hasSize(count);
            }
        }
    }
}
