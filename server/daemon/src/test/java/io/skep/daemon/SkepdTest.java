package io.skep.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the real daemon in its own process, with the real docker CLI, openssl and systemd tools. */
@Tag("privileged")
class SkepdTest {
    private static TestCertificates ours;
    private static TestCertificates foreign;

    @TempDir
    static Path certificates;

    @TempDir
    Path directory;

    private final List<TestProcess> programs = new ArrayList<>();

    @BeforeAll
    static void createCertificates() throws Exception {
        ours = new TestCertificates(certificates.resolve("ours"));
        foreign = new TestCertificates(certificates.resolve("foreign"));
        ours.server("server", 2);
        ours.client("client", 2);
    }

    @AfterEach
    void stopProcesses() throws InterruptedException {
        for (TestProcess program : programs) {
            program.close();
        }
    }

    @Test
    void servesUnixSocketAndCleansUpOnSigterm() throws Exception {
        TestProcess skepd = ready(start(host(socket())));

        assertThat(docker(socket(), "version", "--format", "{{.Server.Version}}"))
                .isEqualTo(BuildVersion.CURRENT.version());
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(socketPath())))
                .isEqualTo("rw-rw----");
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(directory.resolve("data"))))
                .isEqualTo("rwx------");
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(directory.resolve("exec"))))
                .isEqualTo("rwx--x--x");
        assertThat(directory.resolve("pid")).hasContent(Long.toString(skepd.pid()));

        skepd.signal("TERM");

        assertThat(skepd.exitCode()).isZero();
        skepd.await("msg=\"stopped\"");
        assertThat(socketPath()).doesNotExist();
        assertThat(directory.resolve("pid")).doesNotExist();
    }

    /** The remote host has only the docker command from Skep's package. */
    @Test
    void isReachableOverSsh() throws Exception {
        ready(start(host(socket())));
        Path ssh = directory.resolve("ssh");
        Files.writeString(ssh, """
                #!/bin/sh
                until [ "$1" = board ]; do shift; done
                shift
                PATH=%s:$PATH exec sh -c "$*"
                """.formatted(Path.of("../../packaging").toRealPath()));
        Files.setPosixFilePermissions(ssh, PosixFilePermissions.fromString("rwx------"));

        TestProcess docker = started(List.of(
                "env",
                "PATH=" + directory + ":" + System.getenv("PATH"),
                "docker",
                "--host=ssh://board" + socketPath(),
                "version",
                "--format={{.Server.Version}}"));

        assertThat(docker.exitCode()).as(docker.output()).isZero();
        assertThat(docker.output().strip()).isEqualTo(BuildVersion.CURRENT.version());
    }

    @Test
    void theEngineKeepsItsId() throws Exception {
        TestProcess first = ready(start(host(socket())));
        String id = docker(socket(), "info", "--format", "{{.ID}}");
        first.signal("INT");
        assertThat(first.exitCode()).isZero();

        ready(start(host(socket())));
        assertThat(docker(socket(), "info", "--format", "{{.ID}}"))
                .isEqualTo(id)
                .hasSize(36);
    }

    @Test
    void acceptsOnlyClientsOfTrustedCa() throws Exception {
        int port = freePort();
        TestProcess skepd = ready(start(
                "-H=tcp://127.0.0.1:" + port,
                "--tlsverify",
                tls("tlscacert", "ca.pem"),
                tls("tlscert", "cert.pem"),
                tls("tlskey", "key.pem")));

        assertThat(dockerTls(port, certificates.resolve("ours/client")).exitCode())
                .isZero();

        assertThat(skepd.await("using the JDK's TLS")).contains("set tls-provider to boringssl");

        Path foreignClient = foreign.client("client", 2);
        Files.copy(ours.ca(), foreignClient.resolve("ca.pem"), StandardCopyOption.REPLACE_EXISTING);
        refused(skepd, port, foreignClient, "signed by an unknown CA");
        refused(skepd, port, ours.client("late", -1), "has expired");
        refused(skepd, port, ours.stranger(), "sent no certificate");
        refused(skepd, port, ours.server("not-a-client", 2), "not valid for client authentication");
    }

    @Test
    void servesTlsAndWarnsWithoutBoringSsl() throws Exception {
        assertThat(warningsOfTlsDaemon("-Dio.netty.handler.ssl.noOpenSsl=true")).contains("failed to load BoringSSL");
    }

    @Test
    void usesBoringSslWithoutItsSymbolTable() throws Exception {
        String name = "META-INF/native/libnetty_tcnative_linux_"
                + (System.getProperty("os.arch").equals("aarch64") ? "aarch_64" : "x86_64") + ".so";
        Path libraries = Files.createDirectories(directory.resolve("META-INF/native"));
        try (InputStream library = ClassLoader.getSystemResourceAsStream(name)) {
            ByteBuffer elf = ByteBuffer.wrap(Objects.requireNonNull(library).readAllBytes());
            // Clears e_shoff, e_shnum and e_shstrndx, which leaves only the exported symbols.
            Files.write(
                    directory.resolve(name),
                    elf.putLong(0x28, 0).putInt(0x3c, 0).array());
        }
        // The stripped copy also hides the one in the jar.
        assertThat(warningsOfTlsDaemon("-Djava.library.path=" + libraries, "-Xbootclasspath/a:" + directory))
                .doesNotContain("BoringSSL");
    }

    private String warningsOfTlsDaemon(String... javaOptions) throws Exception {
        int port = freePort();
        List<String> command = new ArrayList<>(command(
                host(socket()),
                "-H=tcp://127.0.0.1:" + port,
                "--tlsverify",
                "--tls-provider=boringssl",
                tls("tlscacert", "ca.pem"),
                tls("tlscert", "cert.pem"),
                tls("tlskey", "key.pem")));
        command.addAll(command.indexOf("-cp"), List.of(javaOptions));
        ready(started(command));
        assertThat(dockerTls(port, certificates.resolve("ours/client")).exitCode())
                .isZero();
        return docker(socket(), "info", "--format", "{{.Warnings}}");
    }

    private void refused(TestProcess skepd, int port, Path client, String reason) throws Exception {
        TestProcess docker = dockerTls(port, client);
        assertThat(docker.exitCode()).isNotZero();
        assertThat(skepd.await(reason)).contains("level=warning").containsPattern("127\\.0\\.0\\.1:\\d+");
    }

    private TestProcess dockerTls(int port, Path client) throws Exception {
        List<String> command = new ArrayList<>(List.of(
                "docker",
                "-H",
                "tcp://localhost:" + port,
                "--tlsverify",
                "--tlscacert",
                client.resolve("ca.pem").toString()));
        if (Files.exists(client.resolve("key.pem"))) {
            command.addAll(List.of(
                    "--tlscert",
                    client.resolve("cert.pem").toString(),
                    "--tlskey",
                    client.resolve("key.pem").toString()));
        } else {
            // Without these flags, the CLI would use the certificates in the home directory.
            command.addAll(List.of("--tlscert=", "--tlskey="));
        }
        command.addAll(List.of("version", "--format", "{{.Server.Version}}"));
        return TestProcess.run(command);
    }

    @Test
    void rejectsNonLoopbackPlainTcpUnlessAllowed() throws Exception {
        TestProcess refused = start("-H=tcp://0.0.0.0:" + freePort());
        assertThat(refused.exitCode()).isEqualTo(1);
        assertThat(refused.lines())
                .singleElement()
                .asString()
                .startsWith("skepd: ")
                .endsWith("--insecure-plain-tcp");

        int port = freePort();
        TestProcess skepd = ready(start("-H=tcp://0.0.0.0:" + port, "--insecure-plain-tcp"));
        assertThat(skepd.await("insecure-plain-tcp")).contains("level=warning").contains("tcp://0.0.0.0:" + port);
        assertThat(docker("tcp://127.0.0.1:" + port, "version", "--format", "{{.Server.Version}}"))
                .isEqualTo(BuildVersion.CURRENT.version());
    }

    @Test
    void reloadsCertificatesWithoutClosingConnections() throws Exception {
        TestCertificates authority = new TestCertificates(directory.resolve("authority"));
        Path server = authority.server("server", 2);
        Path client = authority.client("client", 2);
        int port = freePort();
        TestProcess skepd = ready(start(
                "-H=tcp://127.0.0.1:" + port,
                "--tlsverify",
                "--tlscacert=" + server.resolve("ca.pem"),
                "--tlscert=" + server.resolve("cert.pem"),
                "--tlskey=" + server.resolve("key.pem")));
        TestProcess events = started(
                "docker",
                "-H=tcp://localhost:" + port,
                "--tlsverify",
                "--tlscacert=" + client.resolve("ca.pem"),
                "--tlscert=" + client.resolve("cert.pem"),
                "--tlskey=" + client.resolve("key.pem"),
                "events",
                "--since=1");
        assertThat(dockerTls(port, client).exitCode()).isZero();

        // Clients with certificates from the old CA are rejected once the files are replaced.
        TestCertificates next = new TestCertificates(directory.resolve("next"));
        Path nextServer = next.server("server", 2);
        for (String file : List.of("ca.pem", "key.pem", "cert.pem")) {
            Files.copy(nextServer.resolve(file), server.resolve(file), StandardCopyOption.REPLACE_EXISTING);
        }
        skepd.await("TLS certificates reloaded");
        assertThat(dockerTls(port, next.client("client", 2)).exitCode()).isZero();
        assertThat(dockerTls(port, client).exitCode()).isNotZero();

        // If the key and the certificate are replaced one at a time, neither is used until they match.
        Path third = next.server("third", 2);
        Files.copy(third.resolve("key.pem"), server.resolve("key.pem"), StandardCopyOption.REPLACE_EXISTING);
        skepd.await("does not match certificate");
        assertThat(dockerTls(port, next.client("client", 2)).exitCode()).isZero();
        Files.copy(third.resolve("cert.pem"), server.resolve("cert.pem"), StandardCopyOption.REPLACE_EXISTING);
        skepd.await("CN=third");
        assertThat(dockerTls(port, next.client("client", 2)).exitCode()).isZero();

        // An invalid file leaves the current certificates in use.
        Files.writeString(server.resolve("cert.pem"), "-----BEGIN CERTIFICATE-----\n");
        skepd.signal("HUP");
        skepd.await("keeping the current ones: " + server.resolve("cert.pem")
                + ": -----END CERTIFICATE----- not found; the file is truncated");
        assertThat(dockerTls(port, next.client("client", 2)).exitCode()).isZero();

        assertThat(events.isAlive()).as("the stream opened before").isTrue();
    }

    @Test
    void sighupReloadsOnlyReloadableKeys() throws Exception {
        Path file = Files.writeString(directory.resolve("daemon.json"), "{\"labels\": [\"zone=a\"]}");
        TestProcess skepd = ready(start(host(socket()), "--config-file=" + file));
        assertThat(docker(socket(), "info", "--format", "{{.Labels}} {{.Debug}}"))
                .isEqualTo("[zone=a] false");

        Files.writeString(file, "{\"labels\": [\"zone=b\"], \"debug\": true, \"group\": \"wheel\"}");
        skepd.signal("HUP");
        skepd.await("configuration reloaded");
        assertThat(docker(socket(), "info", "--format", "{{.Labels}} {{.Debug}}"))
                .isEqualTo("[zone=b] true");
        skepd.await("changes to group take effect after a restart");

        Files.writeString(file, "{\"labls\": []}");
        skepd.signal("HUP");
        assertThat(skepd.await("failed to reload configuration"))
                .contains("did you mean")
                .contains("labels");
        assertThat(docker(socket(), "info", "--format", "{{.Labels}}")).isEqualTo("[zone=b]");
    }

    /** dockerd refuses to start if the file sets hosts and the systemd unit passes fd://; Skep merges them. */
    @Test
    void mergesHostsFromFileFlagsAndSystemd() throws Exception {
        int port = freePort();
        Path server = certificates.resolve("ours/server");
        Path file = Files.writeString(directory.resolve("daemon.json"), """
                {"hosts":["tcp://0.0.0.0:%d","fd://"],"tlsverify":true,"tlscacert":"%s","tlskey":"%s","tlscert":"%s"}
                """.formatted(
                        port, server.resolve("ca.pem"), server.resolve("key.pem"), server.resolve("cert.pem")));
        TestProcess skepd = activated(socketPath(), "-H=fd://", "-H=tcp://0.0.0.0:" + port, "--config-file=" + file);
        assertThat(docker(socket(), "version", "--format", "{{.Server.Version}}"))
                .isEqualTo(BuildVersion.CURRENT.version());
        assertThat(dockerTls(port, certificates.resolve("ours/client")).exitCode())
                .isZero();
        assertThat(skepd.lines())
                .filteredOn(line -> line.contains("API listening"))
                .hasSize(2);

        skepd.signal("TERM");
        assertThat(skepd.exitCode()).isZero();
        assertThat(socketPath()).as("the socket is systemd's").exists();
    }

    @Test
    void withoutHostsTheInheritedSocketsAreServed() throws Exception {
        activated(socketPath());
        assertThat(docker(socket(), "version", "--format", "{{.Server.Version}}"))
                .isEqualTo(BuildVersion.CURRENT.version());
    }

    @Test
    void inheritedSocketsAreChosenByNameOrNumber() throws Exception {
        TestProcess wrong = activated(socketPath(), "-H=fd://other");
        touch(socketPath());
        assertThat(wrong.exitCode()).isEqualTo(1);
        assertThat(wrong.output()).contains("skepd: fd://other: no such socket among those passed by systemd");
    }

    @Test
    void rejectsInsecureInheritedTcpSocket() throws Exception {
        int port = freePort();
        TestProcess refused = started(activation("0.0.0.0:" + port));
        refused.await("Listening on");
        touch(port);
        assertThat(refused.exitCode()).isEqualTo(1);
        assertThat(refused.output()).contains("skepd: fd://: the socket on 0.0.0.0 would give full control to anyone");
    }

    @Test
    void failsWithoutInheritedSockets() throws Exception {
        TestProcess refused = start("-H=fd://");
        assertThat(refused.exitCode()).isEqualTo(1);
        assertThat(refused.lines())
                .last()
                .isEqualTo("skepd: fd://: no sockets found via socket activation; start skepd through its systemd"
                        + " socket, or remove fd://");
    }

    @Test
    void twoDaemonsCannotShareADataRootNorAPidFile() throws Exception {
        TestProcess first = ready(start(host(socket())));

        TestProcess second = start(host("unix://" + directory.resolve("second.sock")));
        assertThat(second.exitCode()).isEqualTo(1);
        assertThat(second.lines())
                .last()
                .asString()
                .startsWith("skepd: data-root " + directory.resolve("data") + " is in use by another skepd (pid "
                        + first.pid() + ")");

        TestProcess third =
                start(host("unix://" + directory.resolve("third.sock")), "--data-root=" + directory.resolve("third"));
        assertThat(third.exitCode()).isEqualTo(1);
        assertThat(third.lines())
                .last()
                .asString()
                .startsWith("skepd: pidfile " + directory.resolve("pid") + " belongs to a running skepd (pid "
                        + first.pid());

        TestProcess fourth = start(
                host(socket()),
                "--data-root=" + directory.resolve("fourth"),
                "--pidfile=" + directory.resolve("fourth.pid"));
        assertThat(fourth.exitCode()).isEqualTo(1);
        assertThat(fourth.lines()).last().asString().contains("socket is in use by another process");
        assertThat(first.isAlive()).isTrue();
        assertThat(docker(socket(), "version", "--format", "{{.Server.Version}}"))
                .isNotEmpty();
    }

    @Test
    void replacesStaleFilesOfDeadDaemon() throws Exception {
        TestProcess first = ready(start(host(socket())));
        first.signal("KILL");
        first.exitCode();
        assertThat(socketPath()).exists();
        // The PID of a live process that is not skepd, as after a reboot.
        Files.writeString(
                directory.resolve("pid"), Long.toString(ProcessHandle.current().pid()));

        TestProcess second = ready(start(host(socket())));
        assertThat(docker(socket(), "version", "--format", "{{.Server.Version}}"))
                .isNotEmpty();
        assertThat(directory.resolve("pid")).hasContent(Long.toString(second.pid()));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "--tlsverfy                                    | 2 | skepd: unknown flag --tlsverfy; did you mean --tlsverify?",
                "--config-file=/nowhere.json                   | 1 | skepd: /nowhere.json: configuration file not found; create it or check --config-file",
                "--config-file=/dev/zero/x                     | 1 | skepd: failed to read /dev/zero/x: /dev/zero/x: Not a directory",
                "--data-root=/dev/null                         | 1 | skepd: failed to create data-root /dev/null: a file with that name already exists",
                "--tlsverify --tlscert=/no --tlscacert=/no     | 1 | skepd: TLS: /no does not exist",
                "-H=tcp://127.0.0.1:1 -H=tcp://no.invalid:2376 --insecure-plain-tcp | 1 | skepd: tcp://no.invalid:2376: failed to resolve \"no.invalid\"; check the name, or use an IP address",
                "--group=no-such-group                         | 1 | skepd: unix://FOLDER/s.sock: group 'no-such-group' not found; create it or use another group",
            })
    void errorsAreOneLine(String flags, int exitCode, String message) throws Exception {
        List<String> all = new ArrayList<>(List.of(host(socket()), "--log-level=error"));
        all.addAll(List.of(flags.split(" +", -1)));
        TestProcess skepd = start(all.toArray(new String[0]));
        assertThat(skepd.exitCode()).isEqualTo(exitCode);
        assertThat(skepd.lines()).containsExactly(message.replace("FOLDER", directory.toString()));
    }

    @Test
    void validateExplainsAndStartsNothing() throws Exception {
        Path file = Files.writeString(directory.resolve("daemon.json"), "{\"tlsverify\": true}");
        List<String> flags = new ArrayList<>(List.of(
                "--validate",
                "--config-file=" + file,
                "-H=tcp://0.0.0.0",
                tls("tlscacert", "ca.pem"),
                tls("tlscert", "cert.pem"),
                tls("tlskey", "key.pem")));
        TestProcess skepd = start(flags.toArray(new String[0]));
        assertThat(skepd.exitCode()).isZero();
        assertThat(skepd.output())
                .contains("configuration file: " + file)
                .containsPattern("hosts +tcp://0\\.0\\.0\\.0:2376 +flag --host")
                .contains("configuration OK");

        flags.add("--tlskey=/no/key.pem");
        TestProcess wrong = start(flags.toArray(new String[0]));
        assertThat(wrong.exitCode()).isEqualTo(1);
        assertThat(wrong.output())
                .containsPattern("tlskey +/no/key\\.pem +flag --tlskey")
                .contains("skepd: TLS: /no/key.pem does not exist")
                .doesNotContain("configuration OK");
        assertThat(directory.resolve("data")).doesNotExist();
    }

    @Test
    void servesEngineAndSwarmMetrics() throws Exception {
        int port = freePort();
        ready(start(host(socket()), "--metrics-addr=127.0.0.1:" + port));
        assertThat(metrics(port))
                .contains("engine_daemon_engine_info{", "version=\"" + BuildVersion.CURRENT.version() + "\"} 1")
                .doesNotContain("swarm_manager_nodes{");

        docker(socket(), "swarm", "init", "--listen-addr=127.0.0.1:" + freePort(), "--advertise-addr=127.0.0.1");
        assertThat(metrics(port))
                .contains("swarm_manager_leader 1", "swarm_manager_quorum_members 1", "swarm_manager_services_total 0")
                .containsPattern("swarm_manager_nodes\\{state=\"\\w+\"} 1")
                .containsPattern("swarm_manager_state_version [1-9]");
    }

    @Test
    void expiringApiCertificateIsANodeCondition() throws Exception {
        int port = freePort();
        TestProcess skepd = ready(start(
                "-H=tcp://127.0.0.1:" + freePort(),
                "--metrics-addr=127.0.0.1:" + port,
                "--tlsverify",
                tls("tlscacert", "ca.pem"),
                tls("tlscert", "cert.pem"),
                tls("tlskey", "key.pem")));

        assertThat(skepd.await("node condition certificate: the API server"))
                .contains("expires on", "skep certs renew");
        assertThat(metrics(port))
                .containsPattern("skep_host_conditions\\{type=\"certificate\"} [12]")
                .containsPattern("skep_api_certificate_expiry_timestamp_seconds\\{certificate=\"server\"} \\d{10}");
    }

    private static String metrics(int port) throws IOException {
        try (InputStream page =
                URI.create("http://127.0.0.1:" + port + "/metrics").toURL().openStream()) {
            return new String(page.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    @Test
    void theLogCanBeJson() throws Exception {
        TestProcess skepd = ready(start(host(socket()), "--log-format=json"));
        assertThat(skepd.lines())
                .allMatch(line -> line.matches("\\{\"level\":\"\\w+\",\"msg\":\".*\",\"time\":\".*Z\"}"));
    }

    @Test
    void secondSignalForcesExit() throws Exception {
        TestProcess skepd = ready(start(host(socket()), "--shutdown-timeout=-1"));
        try (SocketChannel client = SocketChannel.open(UnixDomainSocketAddress.of(socketPath()))) {
            // A request whose body never arrives delays the graceful shutdown.
            client.write(StandardCharsets.US_ASCII.encode(
                    "POST /services/create HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n"));
            assertThat(client.read(ByteBuffer.allocate(100))).isPositive();
            skepd.signal("TERM");
            skepd.await("stopping");
            skepd.signal("TERM");
            assertThat(skepd.exitCode()).isEqualTo(1);
            skepd.await("second signal");
        }
    }

    /** Starts skepd in this test's directories. */
    private TestProcess start(String... flags) throws IOException {
        return started(command(flags));
    }

    private List<String> command(String... flags) throws IOException {
        Path empty = directory.resolve("empty.json");
        Files.writeString(empty, "{}");
        List<String> all = new ArrayList<>(List.of(
                "--data-root=" + directory.resolve("data"),
                "--exec-root=" + directory.resolve("exec"),
                "--pidfile=" + directory.resolve("pid"),
                "--engine=none",
                "--config-file=" + empty));
        all.addAll(List.of(flags));
        return TestProcess.skepd(all.toArray(new String[0]));
    }

    private TestProcess activated(Path socket, String... flags) throws Exception {
        TestProcess program = started(activation(socket.toString(), flags));
        program.await("Listening on");
        return program;
    }

    /** Returns a command that waits for a connection and then starts skepd by socket activation. */
    private List<String> activation(String listen, String... flags) throws IOException {
        List<String> command = new ArrayList<>(List.of("systemd-socket-activate", "--listen=" + listen));
        List<String> all = new ArrayList<>(List.of(
                "--data-root=" + directory.resolve("data"),
                "--exec-root=" + directory.resolve("exec"),
                "--pidfile=" + directory.resolve("pid"),
                "--engine=none",
                "--config-file=" + Files.writeString(directory.resolve("empty.json"), "{}")));
        all.addAll(List.of(flags));
        command.addAll(TestProcess.skepd(all.toArray(new String[0])));
        return command;
    }

    private TestProcess started(String... command) throws IOException {
        return started(List.of(command));
    }

    private TestProcess started(List<String> command) throws IOException {
        TestProcess program = TestProcess.start(Map.of(), command);
        programs.add(program);
        return program;
    }

    private static TestProcess ready(TestProcess skepd) {
        skepd.await("is ready");
        return skepd;
    }

    private static void touch(int port) throws IOException {
        new java.net.Socket(InetAddress.getLoopbackAddress(), port).close();
    }

    private static void touch(Path socket) throws IOException {
        SocketChannel.open(UnixDomainSocketAddress.of(socket)).close();
    }

    private static String docker(String host, String... arguments) throws Exception {
        List<String> command = new ArrayList<>(List.of("docker", "-H", host));
        command.addAll(List.of(arguments));
        TestProcess docker = TestProcess.run(command);
        assertThat(docker.exitCode()).as(docker.output()).isZero();
        return docker.output();
    }

    private static String tls(String flag, String file) {
        return "--" + flag + "=" + certificates.resolve("ours/server").resolve(file);
    }

    private static String host(String address) {
        return "--host=" + address;
    }

    private Path socketPath() {
        return directory.resolve("s.sock");
    }

    private String socket() {
        return "unix://" + socketPath();
    }

    /** Returns a port that was free a moment ago. */
    private static int freePort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return socket.getLocalPort();
        }
    }
}
