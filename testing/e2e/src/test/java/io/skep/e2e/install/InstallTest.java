package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.LabAddresses;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the installation steps in the README: archive, certificates, systemd service and first command. */
@Order(2)
class InstallTest {

    private static final boolean ARM = System.getProperty("os.arch").equals("aarch64");
    private static final String ARCHIVE = ARM ? "skep-arm64.tar.gz" : "skep-x64.tar.gz";
    private static final String PACKAGE = ARM ? "skep-arm64.deb" : "skep-amd64.deb";

    /** Lists the files on a host that could be Skep's. */
    private static final String FILES = """
            find /etc /usr/{bin,lib,share/doc} /var/lib/{systemd,dpkg/info} /run/systemd/system -maxdepth 4 -name '*skep*' -prune
            find /run /usr/bin -maxdepth 1 -name '*skep*' -o -name docker -o -name docker.sock
            """;

    @TempDir
    private static Path directory;

    private final Path packages = DebianLab.packages();

    @Test
    void listsThePackagesAndTheirChecksums() throws IOException {
        List<String> names = List.of(
                "skep.tar.gz",
                "skep-client.tar.gz",
                "install.sh",
                "install.ps1",
                "LICENSE",
                "THIRD-PARTY-NOTICES.txt",
                "VERSION",
                ARCHIVE.replace("skep-", "skep-client-linux-"),
                ARCHIVE,
                PACKAGE);
        Path real = packages.toRealPath();

        assertThat(Files.readAllLines(packages.resolve("output")))
                .isEqualTo(names.stream().map(name -> real + "/" + name).toList());
        assertThat(shell("cd " + packages + " && sha256sum --check SHA256SUMS").lines())
                .containsExactlyInAnyOrderElementsOf(
                        names.stream().map(name -> name + ": OK").toList());
    }

    @Test
    void everyPackageHasTheLicenseNotices() throws IOException {
        String notices =
                Files.readString(packages.resolve("THIRD-PARTY-NOTICES.txt")).strip();
        assertThat(notices).contains("OpenJDK", "tinylog-impl-", "Legion of the Bouncy Castle", "Zstandard");

        for (String archive : List.of("skep.tar.gz", "skep-client.tar.gz", "skep-client-linux-*", ARCHIVE)) {
            assertThat(shell("tar -xOf " + packages + "/" + archive + " --wildcards '*/THIRD-PARTY-NOTICES.txt'"))
                    .as(archive)
                    .isEqualTo(notices);
        }
        assertThat(shell("dpkg-deb --fsys-tarfile " + packages.resolve(PACKAGE)
                        + " | tar -xO --wildcards '*/doc/skep/copyright' '*/java/legal/java.base/LICENSE'"))
                .contains(notices, "GNU General Public License");
    }

    @Test
    void theDebianPackageIsInstalledUsedOverSshUpgradedAndPurged() throws IOException {
        try (DebianLab lab = new DebianLab("deb")) {
            DebianHost host = lab.addBare(1).getFirst();
            Files.copy(packages.resolve(PACKAGE), host.directory().resolve("skep.deb"));
            List<String> filesBefore = host.shell(FILES).lines();
            assertThat(host.shell("SKEP_TRAIN=yes dpkg --install skep.deb 2>&1").lines())
                    .filteredOn(line -> line.startsWith("skep: ") && !line.startsWith("skep: still creating"))
                    .satisfiesExactly(
                            line -> assertThat(line).startsWith("skep: creating the AOT cache"),
                            line -> assertThat(line).startsWith("skep: created the AOT cache"));
            assertThat(host.shell("systemctl is-enabled skepd.{socket,service}; systemctl is-active skepd")
                            .lines())
                    .containsExactly("enabled", "enabled", "active");

            usesTheAotCacheOnlyWhereItWasCreated(host);
            assertThat(host.shell("""
                    echo 'MemAvailable: 409600 kB' >meminfo
                    SKEP_TRAIN=yes unshare --mount sh -ec 'mount --bind meminfo /proc/meminfo; /usr/lib/skep/bin/lib/train'
                    """).expect()).contains("skipping the AOT cache", "400 MiB are available");

            assertThat(host.docker("ps").expectFailure()).contains("Permission denied");
            host.shell("usermod --append --groups skep pi").expect();
            host.docker("load", "-i", lab.image().toString()).expect();
            // EOF on stdin must reach the container, and later output must still come back.
            assertThat(host.docker("run", "--rm", "-i", "bb:1", "sh", "-c", "cat; echo ended")
                            .expect())
                    .isEqualTo("ended");

            upgradeKeepsContainersAndSettings(host);

            warningsHaveTheirPriorityInTheJournal(host);
            aShutdownStopsContainersAndTheNextStartBringsThemBack(host);

            // Containers outlive a stopped daemon, and the purge stops them all the same.
            assertThat(host.shell("systemctl stop skepd.{socket,service}; dpkg --purge skep")
                            .expect())
                    .contains("skep: stopping all containers");
            // DOCKER-USER and the FORWARD policy stay in iptables' tables, as with Docker.
            assertThat(host.shell("pgrep -a '^(containerd|httpd)' || nft list tables")
                            .lines())
                    .containsExactlyInAnyOrder("table ip filter", "table ip6 filter");
            assertThat(host.shell("iptables -S; ip6tables -S").expect()).doesNotContain("SKEP");
            assertThat(host.shell("systemctl is-active skepd.{socket,service}").out())
                    .isEqualTo("inactive\ninactive\n");
            assertThat(host.shell(FILES).lines()).isSubsetOf(filesBefore);
            assertThat(host.directory().resolve("data")).isNotEmptyDirectory();
        }
    }

    private void usesTheAotCacheOnlyWhereItWasCreated(DebianHost host) throws IOException {
        assertThat(host.shell("_JAVA_OPTIONS=-Xlog:class+load skep --version | grep ' picocli.CommandLine '")
                        .expect())
                .contains("source: shared objects file");
        // Neither a copy that is upgraded in place nor a moved directory, whose AOT caches are invalid, may print a
        // warning.
        Files.copy(packages.resolve(ARCHIVE), host.directory().resolve(ARCHIVE));
        assertThat(host.shell("cp -r /usr/lib/skep .; tar -xzf " + ARCHIVE + "; skep/bin/skep --version 2>&1")
                        .expect())
                .startsWith("skep ")
                .doesNotContain("\n");
        assertThat(host.shell("cd /usr/lib; mv skep moved; trap 'mv moved skep' EXIT; moved/bin/skepd --version 2>&1")
                        .expect())
                .startsWith("Skep version ")
                .doesNotContain("\n");
    }

    private static void warningsHaveTheirPriorityInTheJournal(DebianHost host) {
        host.shell("echo { >/etc/skep/daemon.json; systemctl reload skepd").expect();
        String warnings = "journalctl -u skepd -p warning -o cat";
        Await.until(
                "the journal has the warning",
                LabSwarm.SOON,
                () -> host.shell(warnings).out().contains("level=warning msg=\"failed to reload configuration"),
                () -> host.shell("journalctl -u skepd").out());
        assertThat(host.shell(warnings).out()).doesNotContain("level=info", "<4>");
        host.shell("echo {} >/etc/skep/daemon.json").expect();
    }

    /** A real shutdown, which a unit that stops after skepd holds up until it is cancelled. */
    private static void aShutdownStopsContainersAndTheNextStartBringsThemBack(DebianHost host) {
        String script = "trap 'sleep 0.5; echo flushed; exit 0' USR1; echo up; httpd -f -h /etc & wait";
        host.docker(
                        "run",
                        "-d",
                        "--name=db",
                        "-p=8080:80",
                        "--restart=unless-stopped",
                        "--stop-signal=USR1",
                        "bb:1",
                        "sh",
                        "-c",
                        script)
                .expect();
        Await.untilEquals(
                "db runs", LabSwarm.SOON, "up", () -> host.docker("logs", "db").expect());
        host.shell("""
                systemd-run --unit=hold -p Before=skepd.service -p RemainAfterExit=yes -p ExecStop='/bin/sleep 600' true
                printf '[Unit]\\nDefaultDependencies=no\\nRequires=shutdown.target' >/run/systemd/system/off.target
                systemctl start --no-block off.target
                """).expect();
        Await.untilEquals(
                "skepd has stopped",
                LabSwarm.SOON,
                "inactive\n",
                () -> host.shell("systemctl is-active skepd").out());
        assertThat(host.shell("pgrep -a httpd").out()).isEmpty();
        host.shell("systemctl cancel; systemctl kill hold; systemctl start skepd ssh")
                .expect();
        Await.untilEquals(
                "db runs again",
                LabSwarm.SOON,
                "up\nflushed\nup",
                () -> host.docker("logs", "db").expect());
    }

    private static void upgradeKeepsContainersAndSettings(DebianHost host) {
        host.docker("run", "-d", "--name=web", "-p=8080:80", "bb:1", "httpd", "-f", "-h", "/etc")
                .expect();
        String state = "--format={{.State.Status}} {{.State.Pid}} {{.State.StartedAt}}";
        String before = host.docker("inspect", state, "web").expect();

        // A later build of the same sources differs by its number alone.
        String build = host.shell("cat /usr/lib/skep/program/current").expect();
        String later = build + "1";
        assertThat(host.shell("""
                echo '{"labels": ["shelf=top"]}' >/etc/skep/daemon.json
                dpkg-deb --raw-extract skep.deb /tmp/later
                mv /tmp/later/usr/lib/skep/packed/{%1$s,%2$s}
                sed -i s/%1$s/%2$s/ /tmp/later/DEBIAN/control
                dpkg-deb -Znone --build /tmp/later
                dpkg --install /tmp/later.deb 2>&1
                """.formatted(build, later)).expect()).doesNotContain("skep: ");

        assertThat(host.shell("readlink /proc/$(systemctl show --value -p MainPID skepd)/exe")
                        .expect())
                .isEqualTo("/usr/lib/skep/program/" + later + "/java/bin/java");
        assertThat(host.docker("inspect", state, "web").expect())
                .startsWith("running")
                .isEqualTo(before);
        assertThat(host.shell("curl -sS -m 10 http://127.0.0.1:8080/passwd").expect())
                .startsWith("root:");
        assertThat(host.docker("info", "--format={{.Labels}}").expect()).contains("shelf=top");
        host.docker("rm", "--force", "web").expect();
    }

    @Test
    void installsManagerFromArchiveWithCertificates() throws Exception {
        // The following commands use the archive's bundled Java.
        Path archive = packages.resolve(ARCHIVE);
        shell("tar -xz <" + archive);
        assertThat(shell("env -i PATH=/usr/bin:/bin bash -c '. $PWD/skep/bin/lib/common; find_jdk; echo $JAVA_HOME'"))
                .startsWith(directory + "/skep/program/");
        int port = LabAddresses.allocatePort();
        Files.writeString(directory.resolve("hosts.txt"), "oak 127.0.0.1 oak.local\nelm 192.168.1.12\n");
        shell("skep/bin/skep certs init");
        shell("skep/bin/skep certs fleet --port " + port + " --install-dir " + directory + "/etc/certs hosts.txt");
        assertThat(shell("skep/bin/skep certs show")).contains("oak.local").contains("elm");

        shell("install -d -m 700 etc/certs && cp skep-certs/machines/oak/*.* etc/certs/");
        shell("cp etc/certs/daemon.json etc/daemon.json && ln -s " + directory + "/skep/bin/skepd skepd");
        String places = " --config-file=etc/daemon.json --data-root=" + directory + "/data --exec-root=" + directory
                + "/run --pidfile=" + directory + "/pid --engine=none";
        assertThat(shell("./skepd --validate" + places)).contains("tcp://0.0.0.0:" + port);

        Path log = directory.resolve("log");
        Process skepd = new ProcessBuilder(
                        "bash",
                        "-c",
                        "exec systemd-socket-activate -l " + directory + "/docker.sock ./skepd -H fd://" + places)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        try {
            Await.until(
                    "the socket in " + directory,
                    Duration.ofSeconds(30),
                    () -> Files.exists(directory.resolve("docker.sock")),
                    () -> "nothing");
            shell("docker -H unix://" + directory + "/docker.sock version");
            assertThat(shell("source skep-certs/machines/oak/client/env.sh"
                            + " && docker swarm init --advertise-addr 127.0.0.1 --listen-addr 127.0.0.1:"
                            + LabAddresses.allocatePort()
                            + " >&2 && docker node ls --format '{{.Status}} {{.ManagerStatus}}'"))
                    .as(Files.readString(log))
                    .isEqualTo("Ready Leader");
        } finally {
            skepd.destroy();
            assertThat(skepd.waitFor(30, TimeUnit.SECONDS)).isTrue();
        }
        assertThat(Files.readAllLines(log).stream().filter(line -> line.contains("is ready")))
                .singleElement()
                .asString()
                .startsWith("time=");
    }

    /** Runs a line of bash in the temporary directory, outside the source tree. */
    private static String shell(String line) {
        return Shell.run(Duration.ofMinutes(5), Map.of(), List.of("bash", "-c", "cd " + directory + " && " + line))
                .expect();
    }
}
