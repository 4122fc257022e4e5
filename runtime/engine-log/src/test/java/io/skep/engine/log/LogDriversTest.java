package io.skep.engine.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollIoHandler;
import io.skep.common.EngineException;
import io.skep.common.container.OutputStreamKind;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.LogConfig;
import io.skep.linux.HostMachine;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.math.BigDecimal;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.zip.GZIPInputStream;
import java.util.zip.InflaterInputStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Forwarding log drivers: over real sockets, to a real journal, and to slow or unreachable servers. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(60)
@Tag("privileged")
final class LogDriversTest {
    private static final Instant TIME = Instant.parse("2026-01-02T03:04:05.678901Z");
    private static final String ID = "0123456789abcdef".repeat(4);
    private static final int LINES = 20_000;
    private static final byte[] HUNDRED = "x".repeat(100).getBytes(StandardCharsets.US_ASCII);

    @TempDir
    static Path directory;

    private final EventLoopGroup loops = new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());
    private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();

    @AfterAll
    void stop() {
        loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
        executor.close();
    }

    private static ContainerRecord container(String driver, String... options) {
        LogConfig.Builder log = LogConfig.newBuilder().setType(driver);
        for (String option : options) {
            int equals = option.indexOf('=');
            log.putConfig(option.substring(0, equals), option.substring(equals + 1));
        }
        return ContainerRecord.newBuilder()
                .setId(ID)
                .setName("bee")
                .setConfig(Config.newBuilder()
                        .setImage("hive:1")
                        .addEnv("A=1 2")
                        .addEnv("PATH=/bin")
                        .putLabels("my.label", "two\nlines"))
                .setHostConfig(HostConfig.newBuilder().setLogConfig(log))
                .build();
    }

    private LogDrivers drivers(Path journal) throws IOException {
        Path containers = Files.createTempDirectory(directory, "containers");
        Files.createDirectory(containers.resolve(ID));
        return new LogDrivers(containers::resolve, loops, executor, journal);
    }

    /** Opens the log of a container that has just started. */
    private ContainerLog begun(ContainerRecord container) throws IOException {
        LogDrivers drivers = drivers(directory);
        drivers.check(container.getHostConfig().getLogConfig());
        ContainerLog log = drivers.open(container);
        log.containerStarted(container);
        return log;
    }

    private static LogLine line(OutputStreamKind stream, String text) {
        return new LogLine(stream, TIME, ByteString.copyFromUtf8(text));
    }

    private static String received(DatagramSocket socket) throws IOException {
        DatagramPacket packet = new DatagramPacket(new byte[1 << 16], 1 << 16);
        socket.receive(packet);
        return new String(packet.getData(), 0, packet.getLength(), StandardCharsets.UTF_8)
                .replace("[" + ProcessHandle.current().pid() + "]", "[PID]")
                .replace(" " + ProcessHandle.current().pid() + " ", " PID ");
    }

    @Test
    void syslogMatchesDocker() throws Exception {
        String host = HostMachine.hostname();
        try (DatagramSocket server = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
            String address = "syslog-address=udp://127.0.0.1:" + server.getLocalPort();
            ContainerRecord plain = container("syslog", address, "env=A", "tag={{.Name}}/{{.ImageName}}/{{.ID}}");
            try (ContainerLog log = begun(plain)) {
                log.write(List.of(
                        line(OutputStreamKind.STDOUT, "out\n"),
                        line(OutputStreamKind.STDOUT, "\n"),
                        line(OutputStreamKind.STDERR, "err\n")));
                assertThat(received(server)).matches("<30>Jan  2 \\d\\d:04:05 bee/hive:1/0123456789ab\\[PID]: out\n");
                assertThat(received(server)).endsWith("[PID]: err\n").startsWith("<27>");
                List<String> copy = new ArrayList<>();
                log.read(LogLines.ALL, each -> copy.addAll(LogLines.texts(each)));
                assertThat(copy).containsExactly("out", "", "err");
            }
            try (ContainerLog log =
                    begun(container("syslog", address, "syslog-format=rfc3164", "syslog-facility=local3"))) {
                log.write(List.of(line(OutputStreamKind.STDOUT, "out")));
                assertThat(received(server))
                        .matches("<158>Jan  2 \\d\\d:04:05 " + host + " 0123456789ab\\[PID]: out\n");
            }
            try (ContainerLog log =
                    begun(container("syslog", address, "syslog-format=rfc5424micro", "tag=t", "cache-disabled=true"))) {
                log.write(List.of(line(OutputStreamKind.STDOUT, "out\n")));
                assertThat(received(server))
                        .matches("<30>1 2026-01-02T\\d\\d:04:05.678901\\S+ " + host + " t PID t - out\n");
                assertThat(log.isReadable()).isFalse();
            }
        }
    }

    @Test
    void rejectsInvalidOptions() throws Exception {
        for (List<String> each : List.of(
                List.of("syslog-address=x", "syslog-address should be in form proto://address"),
                List.of("syslog-address=unix:///no/such", "/no/such not found"),
                List.of("syslog-format=x", "Invalid syslog format \"x\""),
                List.of("syslog-facility=24", "invalid syslog facility \"24\""),
                List.of("tag={{.Nope}}", "can't evaluate field Nope"),
                List.of("labels-regex=[", "error parsing regexp of log opt labels-regex"),
                List.of("mode=x", "logging mode not supported: x"),
                List.of("max-buffer-size=1m", "only supported with 'mode=non-blocking'"),
                List.of("cache-disabled=x", "invalid value for option cache-disabled: x"),
                List.of("max-size=1m", "unknown log opt 'max-size' for syslog log driver"))) {
            String option = each.getFirst();
            ContainerRecord container = option.startsWith("syslog-address")
                    ? container("syslog", option)
                    : container("syslog", "syslog-address=udp://127.0.0.1:9", option);
            assertThatThrownBy(() -> begun(container).close())
                    .isInstanceOf(EngineException.class)
                    .hasMessageContaining(each.getLast());
        }
        assertThatThrownBy(() -> drivers(directory.resolve("none"))
                        .check(container("journald").getHostConfig().getLogConfig()))
                .hasMessageStartingWith("journald is not enabled on this host");
    }

    /** The expected fields are those that Docker sends. */
    @Test
    void gelfIsCompressedAndChunked() throws Exception {
        try (DatagramSocket server = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
            String address = "gelf-address=udp://127.0.0.1:" + server.getLocalPort();
            try (ContainerLog log = begun(container("gelf", address, "env=A", "tag={{.Name}}"))) {
                log.write(List.of(line(OutputStreamKind.STDERR, "err\n"), line(OutputStreamKind.STDOUT, "\n")));
                assertThat(unpacked(packet(server)))
                        .isEqualTo("{\"version\":\"1.1\",\"host\":\"" + HostMachine.hostname()
                                + "\",\"short_message\":\"err\",\"timestamp\":"
                                + BigDecimal.valueOf(TIME.toEpochMilli(), 3)
                                + ",\"level\":3,\"_command\":\"\",\"_container_id\":\"" + ID
                                + "\",\"_container_name\":\"bee\",\"_created\":\"1970-01-01T00:00:00Z\",\"_image_id\":\"\","
                                + "\"_image_name\":\"hive:1\",\"_tag\":\"bee\",\"_A\":\"1 2\"}");

                byte[] noise = new byte[3000];
                new Random(7).nextBytes(noise);
                String text = HexFormat.of().formatHex(noise);
                log.write(List.of(line(OutputStreamKind.STDOUT, text + "\n")));
                ByteArrayOutputStream whole = new ByteArrayOutputStream();
                int count = 1;
                for (int i = 0; i < count; i++) {
                    byte[] chunk = packet(server);
                    assertThat(chunk).startsWith(0x1e, 0x0f).hasSizeLessThanOrEqualTo(1420);
                    assertThat(chunk[10]).isEqualTo((byte) i);
                    count = chunk[11];
                    whole.write(chunk, 12, chunk.length - 12);
                }
                assertThat(count).isGreaterThan(1);
                assertThat(unpacked(whole.toByteArray())).contains("\"short_message\":\"" + text + "\"");
            }
        }
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                ContainerLog log = begun(container("gelf", "gelf-address=tcp://127.0.0.1:" + server.getLocalPort()))) {
            log.write(List.of(line(OutputStreamKind.STDOUT, "out\n")));
            try (Socket client = server.accept()) {
                assertThat(new Scanner(client.getInputStream(), StandardCharsets.UTF_8)
                                .useDelimiter("\0")
                                .next())
                        .contains("\"short_message\":\"out\",");
            }
        }
    }

    @Test
    void gelfCompressesWithZlib() throws Exception {
        try (DatagramSocket server = new DatagramSocket(0, InetAddress.getLoopbackAddress());
                ContainerLog log = begun(container(
                        "gelf",
                        "gelf-address=udp://127.0.0.1:" + server.getLocalPort(),
                        "gelf-compression-type=zlib"))) {
            log.write(List.of(line(OutputStreamKind.STDOUT, "out\n")));
            try (InputStream in = new InflaterInputStream(new ByteArrayInputStream(packet(server)))) {
                assertThat(new String(in.readAllBytes(), StandardCharsets.UTF_8))
                        .contains("\"short_message\":\"out\",");
            }
        }
    }

    private static byte[] packet(DatagramSocket socket) throws IOException {
        DatagramPacket packet = new DatagramPacket(new byte[1 << 16], 1 << 16);
        socket.receive(packet);
        return Arrays.copyOf(packet.getData(), packet.getLength());
    }

    private static String unpacked(byte[] bytes) throws IOException {
        try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(bytes))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    /** The forward protocol uses MessagePack. */
    @Test
    void fluentdGetsAnEventForEachLine() throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                ContainerLog log = begun(container(
                        "fluentd",
                        "fluentd-address=127.0.0.1:" + server.getLocalPort(),
                        "fluentd-async=true",
                        "env=A",
                        "tag=docker.{{.Name}}"))) {
            log.write(List.of(
                    line(OutputStreamKind.STDOUT, "x".repeat(LineSplitter.LINE_BYTES_MAX)),
                    line(OutputStreamKind.STDOUT, "the rest\n")));
            try (Socket client = server.accept();
                    DataInputStream in = new DataInputStream(client.getInputStream())) {
                assertThat(event(in)).containsEntry("partial_last", "false").containsEntry("partial_ordinal", "1");
                assertThat(event(in))
                        .containsEntry("partial_last", "true")
                        .containsEntry("partial_message", "true")
                        .containsEntry("log", "the rest")
                        .containsEntry("source", "stdout")
                        .containsEntry("container_name", "/bee")
                        .containsEntry("container_id", ID)
                        .containsEntry("A", "1 2");
            }
        }
    }

    private static Map<String, String> event(DataInputStream in) throws IOException {
        assertThat(in.readUnsignedByte()).as("an array of four").isEqualTo(0x94);
        assertThat(text(in)).isEqualTo("docker.bee");
        assertThat(in.readUnsignedByte()).as("a number of 64 bits").isEqualTo(0xcf);
        assertThat(in.readLong()).isEqualTo(TIME.getEpochSecond());
        assertThat(in.readUnsignedByte()).as("a map").isEqualTo(0xde);
        Map<String, String> event = new HashMap<>();
        for (int left = in.readUnsignedShort(); left > 0; left--) {
            event.put(text(in), text(in));
        }
        assertThat(in.readUnsignedByte()).as("a map").isEqualTo(0xde);
        assertThat(in.readUnsignedShort()).as("options").isZero();
        return event;
    }

    private static String text(DataInputStream in) throws IOException {
        assertThat(in.readUnsignedByte()).as("a text").isEqualTo(0xdb);
        return new String(in.readNBytes(in.readInt()), StandardCharsets.UTF_8);
    }

    @Test
    void parsesSizesAndFileCountsLikeDocker() throws Exception {
        for (String option : List.of("max-file=3", "max-size=0.5k", "max-size=1.5 MB", "max-size=-1")) {
            begun(container("json-file", option)).close();
        }
        assertThatThrownBy(() -> begun(container("json-file", "max-size=x")).close())
                .hasMessage("max-size invalid size \"x\": expected a number with an optional unit k, m or g");
        for (String option : List.of("gelf-address=x", "gelf-address=udp://a:0", "gelf-address=")) {
            assertThatThrownBy(() -> begun(container("gelf", option)).close())
                    .hasMessageStartingWith("gelf: the log opt gelf-address should be in form udp://HOST:PORT");
        }
        assertThatThrownBy(() ->
                        begun(container("fluentd", "fluentd-address=http://a")).close())
                .hasMessageStartingWith("fluentd: invalid fluentd-address \"http://a\"");
        assertThatThrownBy(() ->
                        begun(container("fluentd", "fluentd-request-ack=true")).close())
                .hasMessageStartingWith("fluentd-request-ack is not supported");
    }

    @Test
    void usesOctetCountingOverTls() throws Exception {
        Process made = run(
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "ec",
                "-pkeyopt",
                "ec_paramgen_curve:P-256",
                "-nodes",
                "-subj",
                "/CN=localhost",
                "-addext",
                "subjectAltName=DNS:localhost",
                "-keyout",
                "key.pem",
                "-out",
                "cert.pem");
        assertThat(made.waitFor()).isZero();
        int port = freePort();
        Process server = run(
                "openssl",
                "s_server",
                "-accept",
                "127.0.0.1:" + port,
                "-cert",
                "cert.pem",
                "-key",
                "key.pem",
                "-quiet");
        ContainerRecord container = container(
                "syslog",
                "syslog-address=tcp+tls://localhost:" + port,
                "syslog-tls-ca-cert=" + directory.resolve("cert.pem"),
                "syslog-format=rfc5424",
                "tag=t");
        // The line stays queued if the server is not listening yet.
        try (ContainerLog log = begun(container);
                BufferedReader shown =
                        new BufferedReader(new InputStreamReader(server.getInputStream(), StandardCharsets.UTF_8))) {
            log.write(List.of(line(OutputStreamKind.STDOUT, "secret\n")));
            String text = shown.readLine();
            int space = text.indexOf(' ');
            assertThat(text.substring(space + 1)).startsWith("<30>1 ").endsWith(" t - secret");
            assertThat(Integer.parseInt(text.substring(0, space))).isEqualTo(text.length() - space);
        } finally {
            server.destroyForcibly();
        }
    }

    private Process run(String... command) throws IOException {
        return new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectError(directory.resolve("errors").toFile())
                .start();
    }

    private static int freePort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return socket.getLocalPort();
        }
    }

    /** Runs a private journald in its own mount namespace. */
    @Test
    void journaldStoresLinesWithFields() throws Exception {
        Process journal = run(
                "unshare",
                "--mount",
                "--propagation",
                "private",
                "sh",
                "-c",
                "mount -t tmpfs none /run && mkdir -p /run/log/journal /run/systemd &&"
                        + " exec /lib/systemd/systemd-journald");
        Path root = Path.of("/proc", Long.toString(journal.pid()), "root/run");
        Path socket = root.resolve("systemd/journal/socket");
        try {
            while (!Files.exists(socket)) {
                assertThat(journal.isAlive()).isTrue();
                Thread.onSpinWait();
            }
            ContainerRecord container =
                    container("journald", "env-regex=^A", "labels=my.label,none", "tag=t/{{.Name}}");
            LogDrivers drivers = drivers(socket);
            drivers.check(container.getHostConfig().getLogConfig());
            try (ContainerLog log = drivers.open(container)) {
                log.containerStarted(container);
                log.write(List.of(
                        line(OutputStreamKind.STDERR, "to the journal\n"),
                        line(OutputStreamKind.STDOUT, "x".repeat(LineSplitter.LINE_BYTES_MAX)),
                        line(OutputStreamKind.STDOUT, "the rest\n")));
            }
            String entries = "";
            while (!entries.contains("the rest")) {
                Process reader = run(
                        "journalctl",
                        "--directory=" + root.resolve("log/journal"),
                        "--output=json",
                        "--all",
                        "CONTAINER_NAME=bee");
                entries = new String(reader.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            }
            assertThat(entries.lines()).hasSize(3);
            assertThat(entries.lines().findFirst().orElseThrow())
                    .contains(
                            "\"MESSAGE\":\"to the journal\"",
                            "\"PRIORITY\":\"3\"",
                            "\"CONTAINER_ID\":\"0123456789ab\"",
                            "\"CONTAINER_ID_FULL\":\"" + ID + "\"",
                            "\"CONTAINER_TAG\":\"t/bee\"",
                            "\"SYSLOG_IDENTIFIER\":\"t/bee\"",
                            "\"IMAGE_NAME\":\"hive:1\"",
                            "\"A\":\"1 2\"",
                            "\"MY_LABEL\":\"two\\nlines\"")
                    .doesNotContain("PARTIAL");
            assertThat(entries.lines().toList().get(1))
                    .contains("\"CONTAINER_PARTIAL_MESSAGE\":\"true\"", "\"CONTAINER_PARTIAL_ORDINAL\":\"1\"");
            assertThat(entries.lines().toList().get(2))
                    .contains("\"CONTAINER_PARTIAL_LAST\":\"true\"", "\"CONTAINER_PARTIAL_ORDINAL\":\"2\"");
        } finally {
            journal.destroyForcibly();
        }
    }

    private static List<LogLine> manyLines() {
        return IntStream.range(0, LINES)
                .mapToObj(i -> new LogLine(
                        OutputStreamKind.STDOUT,
                        TIME,
                        ByteString.copyFromUtf8(i + " ").concat(ByteString.copyFrom(HUNDRED))))
                .toList();
    }

    /** Reads lines until the connection ends, and returns their numbers. */
    private static List<Integer> numbers(InputStream in) throws IOException {
        BufferedReader reader = new BufferedReader(new InputStreamReader(in, StandardCharsets.UTF_8));
        List<Integer> numbers = new ArrayList<>();
        for (String line = reader.readLine(); line != null; line = reader.readLine()) {
            numbers.add(Integer.parseInt(line.split(": ", 2)[1].split(" ", 2)[0]));
        }
        return numbers;
    }

    @Test
    void buffersWithoutBlockingWhileServerIsDown() throws Exception {
        int port = freePort();
        ContainerLog log = begun(container("syslog", "syslog-address=tcp://127.0.0.1:" + port));
        log.write(List.of(line(OutputStreamKind.STDOUT, "0 first\n")));
        for (LogLine each : manyLines()) {
            log.write(List.of(each));
        }
        try (ServerSocket server = new ServerSocket(port, 1, InetAddress.getLoopbackAddress());
                Socket connection = server.accept()) {
            log.close();
            // The surviving lines arrive in order, and roughly fill the buffer.
            assertThat(numbers(connection.getInputStream())).isSorted().hasSizeBetween(5_000, 15_000);
        }
    }

    @Test
    void slowServerGetsAllLinesUnlessNonBlocking() throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            String address = "syslog-address=tcp://127.0.0.1:" + server.getLocalPort();
            ContainerLog waiting = begun(container("syslog", address));
            var written = executor.submit(() -> {
                waiting.write(manyLines());
                waiting.close();
                return true;
            });
            try (Socket connection = server.accept()) {
                assertThat(numbers(connection.getInputStream()))
                        .isEqualTo(IntStream.range(0, LINES).boxed().toList());
            }
            assertThat(written.get()).isTrue();

            ContainerLog hasty = begun(container("syslog", address, "mode=non-blocking", "max-buffer-size=64k"));
            for (int i = 0; i < 10; i++) {
                hasty.write(manyLines());
            }
            try (Socket connection = server.accept()) {
                hasty.close();
                assertThat(numbers(connection.getInputStream())).hasSizeBetween(100, 9 * LINES);
            }
        }
    }
}
