package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** An owner without a laptop types everything on the first node, as a user whose sudo needs a password. */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.cluster.faults",
        matches = "true",
        disabledReason = "bin/test --long cluster-faults runs it")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class OwnHostFaultsTest {
    private static final Duration BOOT_TIMEOUT = Duration.ofMinutes(3);
    private static final String NODES = "{{.Hostname}} {{.Status}} {{.Availability}} {{.ManagerStatus}}";

    private final DebianLab lab = new DebianLab("own");
    private final List<DebianHost> hosts = new ArrayList<>();

    OwnHostFaultsTest() throws IOException {}

    @BeforeAll
    void boot() {
        lab.allowReboots();
        hosts.addAll(lab.addBare(1, 2, 3));
        lab.shell("cp %1$s/skep-client-linux-*.tar.gz %1$s/*.deb .ssh/known_hosts %2$s"
                        .formatted(DebianLab.packages(), own().directory()))
                .expect();
        own().shell("""
                rm ~pi/.ssh/authorized_keys
                echo pi:honey | chpasswd
                sed -i 's/NOPASSWD: //' /etc/sudoers.d/pi
                install -m 600 key ~pi/.ssh/id_ed25519
                mv known_hosts ~pi/.ssh
                mv *.deb ~pi
                tar -C ~pi -xf skep-client-linux-*.tar.gz
                chown -R pi ~pi
                """).expect();
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    @Order(1)
    void installsWithoutSsh() throws IOException {
        type("skep cluster init localhost").expect();
        assertThat(type("cat cluster.yaml").expect()).contains("address: " + own().address());
        assertThat(type("skep cluster apply").expect()).contains("without ssh", "is ready");
        assertThat(type("skep status").expect()).contains("1/1 ready");
        Await.untilPrintsOnly(() -> own().shell("pgrep -cx sudo || true"), "0");

        own().dockerAsRoot("load", "-i", lab.image().toString()).expect();
        assertThat(type("""
                mkdir -p site/data; cd site; echo kept >data/file
                echo 'services: {web: {image: "bb:1", pull_policy: never, restart: always, init: true, command: sleep 9999, volumes: [./data:/data]}}' >compose.yaml
                skep compose up -d
                skep compose exec web cp /data/file /data/copy
                cat data/copy
                """).expect()).isEqualTo("kept");
    }

    @Test
    @Order(2)
    void refusesAnotherDataRoot() throws IOException {
        assertThat(
                        type("{ cat cluster.yaml; echo 'daemon: {data-root: /var/lib/docker}'; } >moved.yaml; skep cluster apply -f moved.yaml")
                                .expectFailure())
                .contains("data-root cannot change", "nothing was changed");
    }

    @Test
    @Order(3)
    void addsHosts() throws IOException {
        String witness = hosts.getLast().address();
        type("skep cluster add --role witness " + witness).expect();
        assertThat(type("skep cluster add --role worker " + witness).expectFailure())
                .contains("as a witness");
        type("skep cluster add --role manager " + hosts.get(1).address()).expect();
    }

    @Test
    @Order(4)
    void aWitnessPassesTheLeadershipOn() throws IOException {
        String witness = hosts.getLast().address();
        assertThat(type("skep cluster add " + witness).expect()).contains("No changes.");
        assertThat(type("skep cluster init -f again.yaml localhost " + witness + "; cat again.yaml")
                        .expect())
                .contains("role: witness");
        assertThat(hosts.getLast().dockerAsRoot("pull", "bb:1").expectFailure()).contains("no container engine");
        type("skep status ack --for=1d no_backup; skep status ack --for=1d no_channel; skep status")
                .expect();

        // The second manager misses an entry, so only the witness can succeed the first.
        hosts.get(1).shell("systemctl stop skepd.socket skepd").expect();
        type("skep net create missed").expect();
        own().shell("systemctl stop skepd.socket skepd").expect();
        hosts.get(1).shell("systemctl start skepd").expect();
        Await.untilPrints(this::nodes, "own2 Ready Active Leader");
        assertThat(hosts.getLast().shell("journalctl -u skepd").expect()).contains("because this node is a witness");
        own().shell("systemctl start skepd").expect();
        Await.untilPrints(this::nodes, "own1 Ready Active Reachable");
    }

    @Test
    @Order(5)
    void rebootsItsOwnHostLast() throws IOException {
        assertThat(type("skep cluster reboot --yes --timeout 3m own1 own2").out())
                .containsSubsequence(hosts.get(1).address() + ": rebooted", "on which this command runs");

        Await.untilMatches(
                "the app runs after the reboot",
                BOOT_TIMEOUT,
                () -> own().shell("wc -l <boots; skep exec site-web-1 cat /data/copy")
                        .out(),
                "2\nkept\n"::equals);
        assertThat(nodes().expect()).doesNotContain("Pause");
        assertThat(type("skep status --all").out()).contains("3/3 ready").doesNotContain("reboot of the hosts");
    }

    @Test
    @Order(6)
    void returnsFromAShutdownInAnyOrder() throws IOException {
        hosts.get(1).dockerAsRoot("load", "-i", lab.image().toString()).expect();
        type("""
                mkdir -p shop/log; cd shop
                cat >compose.yaml <<'END'
                x-app: &app {image: "bb:1", pull_policy: never, volumes: [./log:/log]}
                services:
                  db: {<<: *app, command: [sh, -c, "trap 'echo db >>/log/stops; exit' TERM; sleep 9999 & wait"]}
                  web: {<<: *app, depends_on: [db], command: [sh, -c, "trap 'sleep 3; echo web >>/log/stops; exit' TERM; sleep 9999 & wait"]}
                END
                skep compose up -d
                cd ../site; skep compose stop
                """).expect();
        own().dockerAsRoot(
                        "service",
                        "create",
                        "--quiet",
                        "--no-resolve-image",
                        "--init",
                        "--name",
                        "spread",
                        "--replicas",
                        "2",
                        "bb:1",
                        "sleep",
                        "9999")
                .expect();
        String before = tasks().expect();
        assertThat(before).contains("own1 Running", "own2 Running");
        hosts.forEach(host -> host.shell("touch unplugged").expect());

        assertThat(type("cd /; skep cluster shutdown").out())
                .containsSubsequence(
                        "Stopping the apps", "Powering off " + hosts.get(1).address(), "on which this command runs")
                .doesNotContain("warning");

        switchOn(hosts.getLast());
        switchOn(hosts.get(1));
        Await.untilMatches(
                "the second host runs its task",
                BOOT_TIMEOUT,
                () -> tasks().out(),
                tasks -> tasks.contains("own2 Running"));
        Await.untilPrints(this::nodes, "own1 Unknown");
        assertThat(hosts.getLast().shell("skep status").out()).contains("waits for own1");
        switchOn(own());
        Await.untilMatches(
                "all tasks are back on their nodes",
                BOOT_TIMEOUT,
                () -> tasks().out().strip(),
                before::equals);
        assertThat(type("cat shop/log/stops").expect()).isEqualTo("web\ndb");
        Await.untilPrints(() -> own().shell("skep status"), "3/3 ready");
    }

    @Test
    @Order(7)
    void worksInAnyDirectory() throws IOException {
        assertThat(type("""
                cd /
                skep cluster status
                skep cluster plan
                skep cluster test
                """).expect()).contains("No changes.");
        assertThat(type("rm -r .skep .docker cluster.yaml; skep cluster connect localhost; cd /; skep cluster plan")
                        .expect())
                .contains("Connected to cluster", "No changes.");
    }

    private static void switchOn(DebianHost host) throws IOException {
        Files.delete(host.directory().resolve("unplugged"));
    }

    private Shell.Result tasks() {
        return lab.shell(
                lab.network().cli() + " -H ssh://root@" + hosts.getLast().address()
                        + " service ps -f desired-state=running --format '{{.Name}} {{.Node}} {{.CurrentState}}' spread shop_db shop_web site_web | cut -d ' ' -f 1-3 | sort");
    }

    private DebianHost own() {
        return hosts.getFirst();
    }

    private Shell.Result nodes() {
        return hosts.getLast().dockerAsRoot("node", "ls", "--format", NODES);
    }

    private Shell.Result type(String lines) throws IOException {
        Files.writeString(own().directory().resolve("typed"), lines);
        Shell.Result result = own().shell(
                        "runuser -u pi -- env -C ~pi HOME=/home/pi PATH=/home/pi/skep-client/bin:/usr/bin SKEP_SUDO_PASSWORD=honey bash -ec \"$(cat typed)\"");
        System.out.println("$ " + lines + "\n" + result.out() + result.err());
        return result;
    }
}
