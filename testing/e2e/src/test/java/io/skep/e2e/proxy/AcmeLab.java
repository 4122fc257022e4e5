package io.skep.e2e.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The ACME CA Pebble and the DNS server Knot, on a lab host of their own. Names under {@code example.test} point to one
 * proxy, except that {@code closed} points to a host without a web server, and {@code missing} has no address. The
 * challenge of {@code alias} is a CNAME within the zone, that of {@code delegated} one into the zone
 * {@code other.test}, and all names under {@code dynamic} are CNAMEs. Knot also listens on port 5353.
 */
public final class AcmeLab implements AutoCloseable {
    private static final String KEY = "c2tlcC10ZXN0LWtleS1za2VwLXRlc3Qta2V5LTEyMzQ=";
    static final String TSIG_SECRET = "hmac-sha256:skep:" + KEY;

    private static final Path SERVERS = Path.of("/var/cache/skep-tests/acme");
    private static final String LIBRARIES =
            "LD_LIBRARY_PATH=%1$s/x86_64-linux-gnu:%1$s/aarch64-linux-gnu".formatted(SERVERS.resolve("usr/lib"));
    private static final int HOST = 9;

    private final Lab lab;
    private final String address;
    private final Path directory;
    private final List<Process> processes = new ArrayList<>();

    public AcmeLab(Lab lab, String proxyAddress, Duration lifetime) throws IOException {
        assertThat(SERVERS).as("testing/lib/acme-servers creates it").exists();
        this.lab = lab;
        this.address = lab.add(HOST).address();
        this.directory = Files.createDirectories(lab.state().resolve("acme"));
        try {
            startKnot(proxyAddress);
            startPebble(lifetime);
        } catch (IOException | RuntimeException | AssertionError e) {
            close();
            throw e;
        }
    }

    private void startKnot(String proxyAddress) throws IOException {
        write("example.test.zone", """
                $TTL 60
                @ SOA ns admin 1 60 60 600 1
                @ NS ns
                ns A %1$s
                closed A %1$s
                missing TXT none
                _acme-challenge.alias CNAME challenge.target
                _acme-challenge.delegated CNAME challenge.other.test.
                *.dynamic CNAME router.invalid.
                * A %2$s
                """.formatted(address, proxyAddress));
        write("other.test.zone", """
                $TTL 60
                @ SOA ns.example.test. admin 1 60 60 600 1
                @ NS ns.example.test.
                """);
        String configuration = write("knot.conf", """
                server:
                  rundir: %1$s
                  listen: [%2$s@53, %2$s@5353]
                database:
                  storage: %1$s
                key:
                  - id: skep
                    algorithm: hmac-sha256
                    secret: %3$s
                acl:
                  - id: update
                    key: skep
                    action: update
                zone:
                  - domain: other.test
                    storage: %1$s
                    acl: update
                  - domain: example.test
                    storage: %1$s
                    acl: update
                """.formatted(directory, address, KEY));
        start("knot", LIBRARIES, SERVERS + "/usr/sbin/knotd", "-c", configuration);
        Await.untilPrints(this::zone, "SOA");
    }

    private void startPebble(Duration lifetime) throws IOException {
        selfSigned("directory", "IP:" + address);
        String configuration = write("pebble.json", """
                {"pebble": {"listenAddress": "%1$s:14000", "managementListenAddress": "%1$s:15000", "httpPort": 80,
                  "certificate": "%2$s.crt", "privateKey": "%2$s.key", "certificateValidityPeriod": %3$d,
                  "retryAfter": {"authz": 1, "order": 1}}}
                """.formatted(address, file("directory"), lifetime.toSeconds()));
        start(
                "pebble",
                "PEBBLE_VA_NOSLEEP=1",
                "PEBBLE_AUTHZREUSE=0",
                SERVERS + "/usr/bin/pebble",
                "-config",
                configuration,
                "-dnsserver",
                address + ":53");
        write(
                "root.crt",
                Await.untilPrints(
                        () -> Shell.run(
                                "curl",
                                "-sS",
                                "--noproxy",
                                "*",
                                "--cacert",
                                file("directory.crt"),
                                "https://" + address + ":15000/roots/0"),
                        "BEGIN CERTIFICATE"));
    }

    private void start(String name, String... arguments) throws IOException {
        List<String> command =
                new ArrayList<>(List.of("nsenter", "--net=/run/netns/" + lab.prefix() + HOST, "env", "-i"));
        command.addAll(List.of(arguments));
        processes.add(new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve(name + ".log").toFile())
                .start());
    }

    /** Writes NAME.crt and NAME.key, and returns a file with both. */
    String selfSigned(String name, String alternativeNames) throws IOException {
        Shell.run(
                        "openssl",
                        "req",
                        "-x509",
                        "-newkey",
                        "rsa:2048",
                        "-nodes",
                        "-subj",
                        "/CN=" + name,
                        "-addext",
                        "subjectAltName=" + alternativeNames,
                        "-keyout",
                        file(name + ".key"),
                        "-out",
                        file(name + ".crt"))
                .expect();
        return write(name + ".pem", read(name + ".crt") + read(name + ".key"));
    }

    /** Runs {@code skep proxy acme set} for this CA. */
    public void enable(LabHost manager, String... flags) {
        Stream<String> command = Stream.of(
                "proxy",
                "acme",
                "set",
                "--directory=https://" + address + ":14000/dir",
                "--ca-certificate=" + file("directory.crt"));
        manager.skep(Stream.concat(command, Stream.of(flags)).toArray(String[]::new))
                .expect();
    }

    /** Waits until a proxy serves a name with a certificate of this CA. */
    void awaitTrusted(ProxyLab cluster, LabHost proxy, String name) {
        cluster.awaitResponse(proxy.address(), "https://" + name, "HTTP/2", "-i", "--cacert", file("root.crt"));
    }

    /** Counts the lines of Pebble's log that contain a text. */
    long logged(String text) {
        return read("pebble.log").lines().filter(line -> line.contains(text)).count();
    }

    public long orders() {
        return logged("Added order");
    }

    long certificates() {
        return logged("Issued certificate");
    }

    Shell.Result zone() {
        return Shell.run("sh", "-c", knotc() + " zone-read --");
    }

    /** Returns the shell command that controls the DNS server. */
    String knotc() {
        return LIBRARIES + " " + SERVERS + "/usr/sbin/knotc -s " + file("knot.sock");
    }

    String address() {
        return address;
    }

    String file(String name) {
        return directory.resolve(name).toString();
    }

    String write(String name, String content) throws IOException {
        return Files.writeString(directory.resolve(name), content).toString();
    }

    private String read(String name) {
        try {
            return Files.readString(directory.resolve(name));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        processes.forEach(process -> process.destroyForcibly().onExit().join());
    }
}
