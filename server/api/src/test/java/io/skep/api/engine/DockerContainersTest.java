package io.skep.api.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.ClientRequests;
import io.skep.api.DockerCli;
import io.skep.api.EngineFixture;
import io.skep.api.SocketApi;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.StandardProtocolFamily;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests containers with the real docker CLI, against a real engine with its own containerd. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
class DockerContainersTest {
    private static final int INPUT_BYTES = 3_000_000;

    private Path directory;
    private EngineFixture served;

    @BeforeAll
    void start() throws Exception {
        served = new EngineFixture("/skep-api-test");
        directory = served.directory;
        served.importImage();
    }

    @AfterAll
    void stop() throws IOException {
        served.close();
    }

    private Path socket() {
        return served.socket();
    }

    private DockerCli docker(String program) {
        return DockerCli.on(program, socket());
    }

    /** Runs a command with the given stdin, and returns its result. */
    private DockerCli.Result fed(byte[] input, String... command) throws Exception {
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().keySet().removeIf(name -> name.startsWith("DOCKER_"));
        builder.environment().put("DOCKER_HOST", "unix://" + socket());
        Path err = directory.resolve("err");
        Process process = builder.redirectError(err.toFile()).start();
        Thread.ofVirtual().start(() -> {
            try (var in = process.getOutputStream()) {
                new ByteArrayInputStream(input).transferTo(in);
            } catch (IOException e) {
                process.destroy();
            }
        });
        String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        boolean ended = process.waitFor(60, TimeUnit.SECONDS);
        process.destroyForcibly();
        return new DockerCli.Result(ended ? process.exitValue() : -1, out, Files.readString(err));
    }

    @Test
    void responsesMatchDocker() throws Exception {
        ClientRequests.check(new SocketApi(socket()));
    }

    @ParameterizedTest
    @MethodSource("io.skep.api.DockerCli#programs")
    void runReportsExitCode(String program) throws Exception {
        DockerCli docker = docker(program);
        DockerCli.Result both =
                docker.run("run", "--rm", "--network", "none", "bb", "sh", "-c", "echo out; echo err >&2; exit 7");
        assertThat(both).isEqualTo(new DockerCli.Result(7, "out\n", "err\n"));
        assertThat(docker.run("run", "--rm", "--network", "none", "bb", "/no/such")
                        .exit())
                .isEqualTo(127);
        assertThat(docker.run("run", "--rm", "--network", "none", "bb", "/bin").exit())
                .isEqualTo(126);
        assertThat(docker.run("run", "--rm", "--network", "none", "--runtime", "none", "bb", "true"))
                .satisfies(result -> assertThat(result.exit()).isEqualTo(125))
                .satisfies(result -> assertThat(result.err()).contains("unknown or invalid runtime name: none"));
        assertThat(docker.ok("ps", "-aq")).isEmpty();
    }

    @ParameterizedTest
    @MethodSource("io.skep.api.DockerCli#programs")
    void everyAdvertisedLogDriverWorks(String program) throws Exception {
        DockerCli docker = docker(program);
        String announced = docker.ok("info", "--format", "{{range .Plugins.Log}}{{.}} {{end}}")
                .strip();
        // A machine with a journal has journald too.
        assertThat(announced).endsWith("json-file local none syslog");
        InetAddress here = InetAddress.getLoopbackAddress();
        try (DatagramSocket packets = new DatagramSocket(0, here);
                ServerSocket connections = new ServerSocket(0, 0, here)) {
            Map<String, String> servers = Map.of(
                    "syslog", "syslog-address=udp://127.0.0.1:" + packets.getLocalPort(),
                    "gelf", "gelf-address=udp://127.0.0.1:" + packets.getLocalPort(),
                    "fluentd", "fluentd-address=127.0.0.1:" + connections.getLocalPort());
            for (String driver : announced.split(" ", -1)) {
                List<String> run = new ArrayList<>(List.of("run", "--rm", "--network", "none", "--log-driver", driver));
                String server = servers.get(driver);
                if (server != null) {
                    run.addAll(List.of("--log-opt", server));
                }
                run.addAll(List.of("bb", "echo", driver));
                assertThat(docker.ok(run.toArray(String[]::new))).isEqualTo(driver + "\n");
            }
        }
        assertThat(docker.run("run", "--rm", "--log-driver", "hive", "bb", "true")
                        .err())
                .contains("no log driver named 'hive' is registered");
    }

    @ParameterizedTest
    @MethodSource("io.skep.api.DockerCli#programs")
    void logLinesHaveRequestedDetails(String program) throws Exception {
        DockerCli docker = docker(program);
        for (String driver : List.of("json-file", "syslog")) {
            List<String> run = new ArrayList<>(List.of("run", "--name", "told", "--network", "none"));
            run.addAll(
                    List.of("--log-driver", driver, "--log-opt", "env=A", "--log-opt", "labels=b", "--label", "b=2"));
            run.addAll(List.of("--log-opt", "tag=t/{{.Name}}", "-e", "A=1 2"));
            if (driver.equals("syslog")) {
                run.addAll(List.of("--log-opt", "syslog-address=udp://127.0.0.1"));
            }
            run.addAll(List.of("bb", "echo", "line"));
            docker.ok(run.toArray(String[]::new));
            try {
                assertThat(docker.ok("logs", "--details", "told"))
                        .isEqualTo(driver.equals("json-file") ? "A=1+2,b=2,tag=t%2Ftold line\n" : " line\n");
            } finally {
                docker.ok("rm", "told");
            }
        }
    }

    @ParameterizedTest
    @MethodSource("io.skep.api.DockerCli#programs")
    void forwardsStdinAndEof(String program) throws Exception {
        DockerCli.Result result = fed(
                "x".repeat(INPUT_BYTES).getBytes(StandardCharsets.US_ASCII),
                program,
                "run",
                "-i",
                "--rm",
                "--network",
                "none",
                "--log-driver",
                "none",
                "bb",
                "cat");
        assertThat(result.exit()).isZero();
        assertThat(result.out()).hasSize(INPUT_BYTES);
    }

    @ParameterizedTest
    @MethodSource("io.skep.api.DockerCli#programs")
    void monitorsAndStopsContainer(String program) throws Exception {
        DockerCli docker = docker(program);
        String id = docker.ok(
                        "run",
                        "-d",
                        "--name",
                        "watched",
                        "--network",
                        "none",
                        "--label",
                        "bee=1",
                        "bb",
                        "sh",
                        "-c",
                        "trap 'echo bye; exit 5' TERM; echo up; echo err >&2; while true; do sleep 0.05; done")
                .strip();
        try {
            while (!docker.ok("logs", "watched").contains("up")) {
                Thread.onSpinWait();
            }
            assertThat(docker.ok(
                            "ps",
                            "--no-trunc",
                            "--format",
                            "{{.ID}} {{.Names}} {{.Image}} {{.State}}",
                            "--filter",
                            "label=bee=1"))
                    .isEqualTo(id + " watched bb running\n");
            assertThat(docker.ok("ps", "-q", "--filter", "name=watch", "--filter", "status=exited"))
                    .isEmpty();
            assertThat(docker.ok(
                            "inspect", "-f", "{{.State.Running}} {{.HostConfig.NetworkMode}} {{.Path}}", "watched"))
                    .isEqualTo("true none sh\n");

            assertThat(docker.run("exec", "watched", "sh", "-c", "echo in; exit 3"))
                    .isEqualTo(new DockerCli.Result(3, "in\n", ""));
            assertThat(docker.run("exec", "watched", "/no/such").exit()).isEqualTo(127);
            assertThat(fed("fed\n".getBytes(StandardCharsets.US_ASCII), program, "exec", "-i", "watched", "cat")
                            .out())
                    .isEqualTo("fed\n");
            String packed = "tar -cJ -C /etc passwd | " + program + " cp - watched:/";
            assertThat(fed(new byte[0], "sh", "-c", packed)).isEqualTo(new DockerCli.Result(0, "", ""));
            assertThat(docker.ok("exec", "watched", "cat", "/passwd")).contains("root");

            docker.ok("pause", "watched");
            assertThat(docker.ok("ps", "--format", "{{.Status}}")).contains("(Paused)");
            assertThat(docker.run("exec", "watched", "true").err())
                    .contains("is paused, unpause the container before exec");
            docker.ok("unpause", "watched");
            docker.ok("rename", "watched", "seen");
            assertThat(docker.run("rm", "seen").err())
                    .contains("cannot remove container \"/seen\": container is running");
            docker.ok("stop", "seen");
            assertThat(docker.ok("wait", "seen")).isEqualTo("5\n");
            DockerCli.Result logs = docker.run("logs", "seen");
            assertThat(logs.out()).isEqualTo("up\nbye\n");
            assertThat(logs.err()).isEqualTo("err\n");
            assertThat(docker.ok("logs", "--tail", "1", "-t", "seen")).matches("\\S+T\\S+Z bye\n");
            assertThat(docker.run("kill", "seen").err()).contains("is not running");
        } finally {
            docker.ok("rm", "-f", id);
        }
        assertThat(docker.run("container", "inspect", "seen").err()).containsIgnoringCase("no such container: seen");
    }

    @ParameterizedTest
    @MethodSource("io.skep.api.DockerCli#programs")
    void detachesByKeysAndReattaches(String program) throws Exception {
        DockerCli docker = docker(program);
        docker.ok(
                "create",
                "-it",
                "--name",
                "terminal",
                "--network",
                "none",
                "bb",
                "sh",
                "-c",
                "read a; echo first $a; read b; echo second $b; exit 4");
        try {
            DockerCli.Result left = inTerminal(program + " start -ai terminal", "one\n", "first one", "\u0010\u0011");
            assertThat(left.out()).contains("first one");
            assertThat(docker.ok("inspect", "-f", "{{.State.Running}}", "terminal"))
                    .isEqualTo("true\n");
            DockerCli.Result back = inTerminal(program + " attach terminal", "two\n", "second two", "");
            assertThat(back.out()).contains("second two");
            assertThat(back.exit()).isEqualTo(4);
        } finally {
            docker.ok("rm", "-f", "terminal");
        }
    }

    /** Browser-based dashboards attach this way. */
    @Test
    void aWebSocketIsAttached() throws Exception {
        DockerCli docker = docker(DockerCli.programs().findFirst().orElseThrow());
        docker.ok("run", "-di", "--name", "web", "--network", "none", "bb", "sh", "-c", "read a; echo got $a; read b");
        try (HttpClient client = HttpClient.newHttpClient()) {
            String url = "ws://127.0.0.1:" + served.address.getPort() + "/v1.41/containers/web/attach/ws?stream=1";
            StringBuilder heard = new StringBuilder();
            CompletableFuture<Integer> over = new CompletableFuture<>();
            WebSocket socket = client.newWebSocketBuilder()
                    .buildAsync(URI.create(url + "&stdin=1&stdout=1&stderr=1"), new WebSocket.Listener() {
                        @Override
                        public @Nullable CompletionStage<?> onBinary(WebSocket from, ByteBuffer data, boolean last) {
                            heard.append(StandardCharsets.UTF_8.decode(data));
                            from.request(1);
                            return null;
                        }

                        @Override
                        public @Nullable CompletionStage<?> onClose(WebSocket from, int status, String reason) {
                            over.complete(status);
                            return null;
                        }
                    })
                    .get();
            socket.sendText("ho", false).get();
            socket.sendText("ney\n", true).get();
            socket.sendPing(ByteBuffer.allocate(1)).get();
            socket.sendBinary(ByteBuffer.wrap(new byte[] {'\n'}), true).get();
            assertThat(over.get()).isEqualTo(1000);
            assertThat(heard).hasToString("got honey\n");
        } finally {
            docker.ok("rm", "-f", "web");
        }
    }

    @ParameterizedTest
    @MethodSource("io.skep.api.DockerCli#programs")
    void prunesUnusedObjects(String program) throws Exception {
        DockerCli docker = docker(program);
        docker.ok("create", "--name", "unused", "--network", "none", "bb");
        docker.ok("network", "create", "un/used ü");
        assertThat(docker.ok("network", "inspect", "-f", "{{.Driver}}", "un/used ü"))
                .isEqualTo("bridge\n");
        for (String age : List.of("1h", "2001-01-01", "2001-01-01T00:00:00", "2001-01-01T00:00:00+01:00")) {
            assertThat(docker.ok("system", "prune", "-f", "--filter", "until=" + age))
                    .isEqualTo("Total reclaimed space: 0B\n");
        }
        assertThat(docker.ok("system", "prune", "-f"))
                .contains("Deleted Containers", "un/used ü", "Total reclaimed space");
        // The CLI would truncate "0s" to the start of the current second, which precedes the events.
        Instant now = Instant.now();
        String until = "%d.%09d".formatted(now.getEpochSecond(), now.getNano());
        assertThat(docker.ok("events", "--since", "1h", "--until", until, "--filter", "event=prune"))
                .contains("container prune", "network prune", "image prune");
        assertThat(docker.ok("ps", "-aq")).isEmpty();
        assertThat(docker.run("network", "rm", "unused").err())
                .contains("unused")
                .doesNotContain("swarm");
        assertThat(docker.ok("plugin", "ls", "-q")).isEmpty();
    }

    /** Scripts read the defaults that Docker fills in for unset options. */
    @ParameterizedTest
    @MethodSource("io.skep.api.DockerCli#programs")
    void inspectShowsEffectiveSettings(String program) throws Exception {
        DockerCli docker = docker(program);
        docker.ok("run", "-d", "--name", "db", "bb", "sleep", "100000");
        docker.ok("run", "-d", "--name", "shown", "--link", "db:data", "-m", "64m", "bb", "sleep", "100000");
        try {
            assertThat(docker.ok(
                            "inspect",
                            "-f",
                            "{{with .HostConfig}}{{.Runtime}} {{.MemorySwap}} {{.MemorySwappiness}} {{json .Ulimits}}"
                                    + " {{index .ReadonlyPaths 0}} {{len .MaskedPaths}} {{.Links}}{{end}}",
                            "shown"))
                    .isEqualTo("crun 134217728 <nil> [] /proc/bus 12 [/db:/shown/data]\n");
            assertThat(docker.ok("inspect", "-f", "{{.HostConfig.CgroupnsMode}}", "shown"))
                    .isEqualTo(Files.exists(Path.of("/sys/fs/cgroup/cgroup.controllers")) ? "private\n" : "host\n");
            assertThat(docker.ok("inspect", "-f", "{{.NetworkSettings.SandboxID}}", "shown"))
                    .isEqualTo(docker.ok("inspect", "-f", "{{.Id}}", "shown"));
            for (String file : List.of("HostsPath", "HostnamePath", "ResolvConfPath", "NetworkSettings.SandboxKey")) {
                assertThat(Path.of(docker.ok("inspect", "-f", "{{." + file + "}}", "shown")
                                .strip()))
                        .as(file)
                        .exists();
            }
            docker.ok("update", "-m", "32m", "shown");
            assertThat(docker.ok("inspect", "-f", "{{.HostConfig.MemorySwap}}", "shown"))
                    .isEqualTo("67108864\n");

            assertThat(docker.ok("rm", "--link", "/shown/data")).isEqualTo("/shown/data\n");
            assertThat(docker.ok("inspect", "-f", "{{json .HostConfig.Links}}", "shown"))
                    .isEqualTo("null\n");
            assertThat(docker.ok("exec", "shown", "cat", "/etc/hosts")).doesNotContain("data");
        } finally {
            docker.ok("rm", "-f", "shown", "db");
        }
    }

    /** Any 404 response would make the CLI try to pull the image. */
    @ParameterizedTest
    @MethodSource("io.skep.api.DockerCli#programs")
    void reportsMissingImageWithoutPulling(String program) throws Exception {
        DockerCli docker = docker(program);
        for (String flag : List.of("--network=missing", "--volumes-from=missing", "--pid=container:missing")) {
            assertThat(docker.run("run", "--rm", flag, "bb", "true").err())
                    .contains("missing")
                    .doesNotContain("Unable to find image");
        }
        assertThat(docker.run("run", "--rm", "--network", "host", "-p", "80:80", "bb", "true")
                        .err())
                .contains("Published ports are discarded when using host network mode");
    }

    @ParameterizedTest
    @MethodSource("io.skep.api.DockerCli#programs")
    void countsObjects(String program) throws Exception {
        DockerCli docker = docker(program);
        docker.ok("create", "--name", "counted", "--network", "none", "bb");
        try {
            assertThat(docker.ok(
                            "info",
                            "--format",
                            "{{.Containers}} {{.ContainersStopped}} {{.Images}} {{.DefaultRuntime}}"))
                    .isEqualTo("1 1 1 crun\n");
            assertThat(docker.ok("system", "df", "--format", "{{.Type}} {{.TotalCount}} {{.Active}}"))
                    .contains("Images 1 1", "Containers 1 0");
        } finally {
            docker.ok("rm", "counted");
        }
    }

    @ParameterizedTest
    @MethodSource("io.skep.api.DockerCli#programs")
    void commitsContainerToImage(String program) throws Exception {
        DockerCli docker = docker(program);
        docker.ok(
                "run",
                "-d",
                "--name",
                "grown",
                "--network",
                "none",
                "-e",
                "A=1",
                "--label",
                "b=2",
                "-w",
                "/bin",
                "bb",
                "sh",
                "-c",
                "echo honey > /comb; exec sleep 100000");
        try {
            while (docker.run("exec", "grown", "cat", "/comb").exit() != 0) {
                Thread.onSpinWait();
            }
            String id = docker.ok(
                            "commit",
                            "-a",
                            "Bee",
                            "-m",
                            "filled",
                            "-c",
                            "ENV C=3",
                            "-c",
                            "ENTRYPOINT [\"cat\"]",
                            "grown",
                            "comb:1")
                    .strip();
            assertThat(docker.ok(
                            "inspect",
                            "-f",
                            "{{.Id}} {{.Author}} {{.Comment}} {{.Config.Env}} {{json .Config.Cmd}} {{.Config.WorkingDir}}"
                                    + " {{.Config.Labels.b}} {{len .RootFS.Layers}}",
                            "comb:1"))
                    .isEqualTo(id + " Bee filled [A=1 C=3] null /bin 2 2\n");
            assertThat(docker.ok("run", "--rm", "--network", "none", "comb:1", "/comb"))
                    .isEqualTo("honey\n");
            assertThat(docker.ok("inspect", "-f", "{{.State.Status}}", "grown")).isEqualTo("running\n");
            assertThat(docker.run("commit", "-c", "FROM x", "grown").err())
                    .contains("from is not a valid change command");
            docker.ok("rmi", "comb:1");
        } finally {
            docker.ok("rm", "-f", "grown");
        }
    }

    /** Runs a command in a terminal, types a line, waits for the expected output, and types more. */
    private DockerCli.Result inTerminal(String command, String line, String answer, String more) throws Exception {
        ProcessBuilder builder = new ProcessBuilder("script", "-qec", command, "/dev/null");
        builder.environment().keySet().removeIf(name -> name.startsWith("DOCKER_"));
        builder.environment().put("DOCKER_HOST", "unix://" + socket());
        builder.environment().put("TERM", "xterm");
        Process process = builder.redirectErrorStream(true).start();
        StringBuilder out = new StringBuilder();
        try (OutputStream typed = process.getOutputStream();
                InputStream shown = process.getInputStream()) {
            type(typed, line);
            boolean answered = false;
            for (int each = shown.read(); each >= 0; each = shown.read()) {
                out.append((char) each);
                if (!answered && out.indexOf(answer) >= 0) {
                    answered = true;
                    type(typed, more);
                }
            }
        }
        boolean ended = process.waitFor(60, TimeUnit.SECONDS);
        process.destroyForcibly();
        return new DockerCli.Result(ended ? process.exitValue() : -1, out.toString(), "");
    }

    private static void type(OutputStream terminal, String text) throws IOException {
        terminal.write(text.getBytes(StandardCharsets.US_ASCII));
        terminal.flush();
    }

    /** An exec terminal cannot be reattached, so its shell would otherwise run as long as the container. */
    @Test
    void hangsUpShellWhenClientDisconnects() throws Exception {
        SocketApi api = new SocketApi(socket());
        DockerCli docker = docker(DockerCli.programs().findFirst().orElseThrow());
        docker.ok("run", "-d", "--name", "left", "bb", "sleep", "1000000");
        String made = api.send(
                        "POST",
                        "/containers/left/exec",
                        "{\"AttachStdin\": true, \"AttachStdout\": true, \"Tty\": true, \"Cmd\": [\"sh\"]}",
                        Duration.ofSeconds(30))
                .body();
        String id = made.replaceAll("\\{\"Id\":\"|\"}\\s*", "");
        try (SocketChannel client = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            client.connect(UnixDomainSocketAddress.of(socket()));
            String body = "{\"Tty\": true}";
            client.write(ByteBuffer.wrap(("POST /v1.41/exec/" + id
                            + "/start HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\n"
                            + "Upgrade: tcp\r\nContent-Type: application/json\r\nContent-Length: " + body.length()
                            + "\r\n\r\n" + body)
                    .getBytes(StandardCharsets.US_ASCII)));
            StringBuilder seen = new StringBuilder();
            ByteBuffer part = ByteBuffer.allocate(1000);
            while (seen.indexOf("# ") < 0 && client.read(part.clear()) >= 0) {
                seen.append(StandardCharsets.US_ASCII.decode(part.flip()));
            }
            assertThat(seen).contains("101 ", "# ");
        }
        assertThat(served.engine.execs().require(id).exit().get(30, TimeUnit.SECONDS))
                .isNotZero();
        docker.ok("rm", "-f", "left");
    }
}
