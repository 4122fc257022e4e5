package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** An owner without root or the docker CLI loses her laptop, connects a new one, and reboots all hosts from it. */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.cluster.faults",
        matches = "true",
        disabledReason = "bin/test --long cluster-faults runs it")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class RebootFaultsTest {
    private static final String BOOT_ID = "/proc/sys/kernel/random/boot_id";
    private static final String DAEMON_START = "systemctl show --value -p InvocationID skepd";

    /** Serves a package named tini, in place of Debian's mirror. */
    private static final String PUBLISH = """
            mkdir -p /srv/apt/tini/DEBIAN; cd /srv/apt
            printf 'Package: tini\\nVersion: %s\\nArchitecture: all\\nMaintainer: Skep\\nDescription: test\\n' >tini/DEBIAN/control
            dpkg-deb --build tini
            { cat tini/DEBIAN/control; echo Filename: ./tini.deb; echo Size: $(wc -c <tini.deb); echo SHA256: $(sha256sum tini.deb | cut -c -64); } >Packages
            echo 'deb [trusted=yes] file:/srv/apt ./' >/etc/apt/sources.list
            """;

    private static final String TINI_VERSION = "dpkg-query -Wf '${Version}' tini";

    private final DebianLab lab = new DebianLab("reb");
    private final List<DebianHost> hosts = new ArrayList<>();
    private final List<LaptopTerminal> laptops = new ArrayList<>();
    private final String address = lab.net() + ".200";

    RebootFaultsTest() throws IOException {}

    @BeforeAll
    void boot() throws IOException {
        lab.allowReboots();
        hosts.addAll(lab.addBare(1, 2, 3));
        onEach(
                "dpkg --purge --force-depends tini catatonit; echo 'APT::Install-Recommends \"false\";' >/etc/apt/apt.conf.d/99lean\n"
                        + PUBLISH.formatted(1));
        openLaptop("old");
    }

    @AfterAll
    void close() {
        laptops.forEach(LaptopTerminal::close);
        lab.close();
    }

    @Test
    @Order(1)
    void installsAfterProbingTheAddress() {
        run("skep cluster init pi@reb1 pi@reb2 pi@reb3");
        run("echo https://127.0.0.1:1/home >.alerts");
        run("printf '%s\\n' 'proxy: true' 'lan-domain: local' 'floating-address: "
                + lab.network().gateway()
                + "' 'notifications: {phone: {type: ntfy, url-file: .alerts, delay: 1h}}' >>cluster.yaml");
        assertThat(fail("skep cluster plan")).contains("is in use by the device with MAC address", "mDNS");

        run("sed -i 's/: local$/: home/; s/" + lab.network().gateway() + "/" + address + "/' cluster.yaml");
        run("skep cluster apply");

        assertThat(onEach(TINI_VERSION)).containsOnly("1");
    }

    @Test
    @Order(2)
    void aNewLaptopConnectsWithoutARestart() throws IOException {
        List<String> starts = onEach(DAEMON_START);
        laptops.removeLast().close();
        openLaptop("new");

        assertThat(run("skep cluster connect pi@reb2")).contains("Connected to cluster home");

        assertThat(run("skep cluster apply")).startsWith("No changes.");
        run("skep certs client bea");
        String asBea =
                "(cd .skep/clusters/home/certs/clients/bea; curl -sS -w ' %{http_code}' --cacert ca.pem --cert cert.pem --key key.pem https://"
                        + address + ":2376";
        assertThat(run(asBea + "/nodes -o /dev/null)")).endsWith("200");
        assertThat(run(asBea + "/skep/owner-files -o /dev/null)")).endsWith("404");
        assertThat(onEach(DAEMON_START)).isEqualTo(starts);
    }

    @Test
    @Order(3)
    void anInterruptedRebootLosesNoRequest() throws IOException {
        deploy();
        hosts.getFirst().dockerAsRoot("swarm", "update", "--autolock").expect();
        onEach("touch /run/reboot-required\n" + PUBLISH.formatted(2));
        Await.untilPrints(() -> laptops.getLast().run("skep status --all"), "skep cluster reboot reb1");
        List<String> boots = onEach("cat " + BOOT_ID);
        assertThat(fail("skep cluster reboot oak")).contains("choose from: reb1, reb2, reb3");
        // Each response takes 0.2 s, so every handover finds open requests. No client retries.
        run("for i in 1 2 3; do while [ ! -e stop ]; do " + request() + "; done >>responses 2>&1 & done");

        run("skep cluster reboot --upgrade --yes --timeout 4m >first 2>&1 </dev/null & pid=$!");
        run("tail -f --pid $pid first | { grep -m 2 ': rebooting' && kill -9 $pid; }; true");
        String first = run("cat first");
        String second = run("skep cluster reboot --yes --timeout 4m");
        run("touch stop; wait");

        assertThat(first)
                .containsSubsequence("reb2: site_db is down until the host is back", "upgrading packages")
                .doesNotContain("site_web is down", "complete");
        assertThat(second).contains("Finishing the interrupted reboot", "hosts left: 1 of 3", "complete");
        assertThat(run("sort responses | uniq -c")).matches("\\d{3,} hello");
        assertThat(onEach("cat " + BOOT_ID)).doesNotContainAnyElementsOf(boots);
        assertThat(onEach("wc -l <boots")).containsOnly("2");
        assertThat(onEach(TINI_VERSION)).containsOnly("2");
        assertThat(run("skep status ack --for=1d no_backup; skep status ack --for=1d no_channel; skep status"))
                .contains("3/3 ready")
                .doesNotContain("reboot");
        assertThat(run("skep status --format json")).containsPattern("\"Healthy\": ?2\\b");
        assertThat(hosts.getFirst()
                        .dockerAsRoot("node", "ls", "--format", "{{.Availability}}")
                        .lines())
                .containsOnly("Active");
    }

    @Test
    @Order(4)
    void refusesToBreakTheQuorum() {
        hosts.getLast().shell("systemctl stop skepd.socket skepd").expect();
        Await.untilPrints(() -> laptops.getLast().run("skep status || true"), "2/3 managers");

        assertThat(fail("skep cluster reboot --yes reb1")).contains("would break the quorum", "reb3");
        assertThat(onEach("wc -l <boots")).containsOnly("2");
    }

    @Test
    @Order(5)
    void unlocksOneOfTwoManagers() {
        hosts.getFirst().dockerAsRoot("node", "demote", "reb3").expect();
        Await.untilPrints(() -> laptops.getLast().run("skep status || true"), "2/2 managers");

        assertThat(run("skep cluster reboot --yes --timeout 4m reb1"))
                .contains("with fewer than three managers", "reb1: rebooted");
        assertThat(onEach("wc -l <boots")).containsExactly("3", "2", "2");
    }

    private void deploy() throws IOException {
        hosts.forEach(
                host -> host.dockerAsRoot("load", "-i", lab.image().toString()).expect());
        Files.writeString(lab.laptop().resolve("new/compose.yaml"), """
                name: site
                services:
                  web:
                    image: bb:1
                    command:
                      - sh
                      - -c
                      - |
                        mkdir /www/cgi-bin; cd /www
                        printf '#!/bin/sh\\nsleep 0.2; printf "Content-Length: 6\\r\\n\\r\\nhello\\n"' >cgi-bin/page
                        chmod +x cgi-bin/page; exec httpd -f
                    stop_grace_period: 1s
                    deploy: {replicas: 2, labels: [io.skep.proxy.host=site.home, io.skep.proxy.port=80]}
                  db:
                    image: bb:1
                    stop_grace_period: 1s
                    volumes: [data:/data]
                    deploy: {placement: {constraints: [node.hostname==reb2]}}
                volumes: {data: {}}
                """);
        run("skep stack deploy --resolve-image never");
        run("skep proxy ca >root.pem");
        Await.untilPrints(() -> laptops.getLast().run(request()), "hello");
    }

    private String request() {
        return "curl -fsS -m 20 --cacert root.pem --connect-to ::" + address + ": https://site.home/cgi-bin/page";
    }

    private void openLaptop(String name) throws IOException {
        lab.shell("""
                install -D -m 600 .ssh/key %1$s/.ssh/id_ed25519; cp .ssh/known_hosts %1$s/.ssh
                mkdir %1$s/client; tar -C %1$s/client --strip-components=1 -xf %2$s/skep-client.tar.gz; cp %2$s/*.deb %1$s
                """.formatted(name, DebianLab.packages())).expect();
        String names =
                hosts.stream().map(host -> host.address() + " " + host.name()).collect(Collectors.joining("\n"));
        laptops.add(new LaptopTerminal(lab.laptop().resolve(name), names, true));
        run("export PATH=$HOME/client/bin:$PATH SKEP_TRAIN=no JAVA_HOME=" + System.getProperty("java.home"));
        for (DebianHost host : hosts) {
            assertThat(run("ssh pi@" + host.name() + " cat " + BOOT_ID))
                    .as("ssh must lead into the host's namespaces")
                    .isEqualTo(host.shell("tail -n 1 boots").expect());
        }
    }

    private List<String> onEach(String lines) {
        return hosts.stream().map(host -> host.shell(lines).expect()).toList();
    }

    private String run(String command) {
        return laptops.getLast().run(command).expect();
    }

    private String fail(String command) {
        Shell.Result result = laptops.getLast().run(command);
        assertThat(result.status()).as(result.out()).isEqualTo(1);
        return result.out();
    }
}
