package io.skep.e2e.stack;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A place where an owner types commands, with the hosts that run the containers. */
final class ComposeSeat {
    /** Docker Compose on a Docker Engine. */
    static final String COMPOSE = "compose";

    /** Skep, on the only node of a cluster. */
    static final String NODE = "node";

    /** Skep, on a computer whose files the manager and the worker cannot see. */
    static final String LAPTOP = "laptop";

    private static final Duration KILL_TIMEOUT = Duration.ofSeconds(30);

    private final String name;
    private final Lab lab;
    private final LabRegistry registry;
    private final List<LabHost> hosts;
    private final Path home;

    ComposeSeat(String name, Lab lab, LabRegistry registry, List<LabHost> hosts) throws IOException {
        this.name = name;
        this.lab = lab;
        this.registry = registry;
        this.hosts = hosts;
        this.home = Files.createDirectories(hosts.getFirst().directory().resolve("home"));
        Files.writeString(transcript(), "");
    }

    /** Starts the engines; each skepd through the command {@code within}. */
    ComposeSeat start(List<String> within) {
        LabSwarm swarm = new LabSwarm(lab);
        for (LabHost host : hosts) {
            if (name.equals(COMPOSE)) {
                host.start(EngineKind.DOCKER, "--insecure-registry", registry.address());
                continue;
            }
            if (name.equals(LAPTOP)) {
                host.exec("mount", "-t", "tmpfs", "tmpfs", home.toString()).expect();
            }
            host.startWithContainers(within, "--insecure-registry", registry.address());
            if (host.equals(hosts.getFirst())) {
                swarm.init(host);
            } else {
                swarm.join(host, "worker");
            }
        }
        return this;
    }

    String name() {
        return name;
    }

    List<LabHost> hosts() {
        return hosts;
    }

    Path directory(String project) {
        return home.resolve(project);
    }

    /** Returns the file with the commands and what they printed. */
    Path transcript() {
        return lab.state().resolve(name + ".txt");
    }

    void create(String project, String template) {
        Shell.run(
                        "cp",
                        "-rLT",
                        ComposeLab.DATA.resolve(template).toString(),
                        directory(project).toString())
                .expect();
    }

    /** Removes a project with its data, and frees its ports. */
    Shell.Result remove(String project) {
        return type(
                project,
                name.equals(COMPOSE)
                        ? "docker compose --profile '*' down -v --remove-orphans"
                        : "docker stack rm --volumes --yes \"$PROJECT\"");
    }

    Shell.Result type(String project, String line) {
        return type(project, line, Shell.COMMAND_TIMEOUT);
    }

    /** Runs a line of bash in a project's directory. After the timeout, its exit status is 124. */
    Shell.Result type(String project, String line, Duration timeout) {
        LabHost host = hosts.getFirst();
        Map<String, String> environment = new HashMap<>(lab.environment());
        environment.remove(ComposeLab.LEAK_DETECTION);
        environment.putAll(Map.of(
                "SEAT", name,
                "PROJECT", project,
                "IMAGES", registry.address() + "/" + project,
                "ADDRESS", host.address(),
                "HOME", home.toString(),
                "DOCKER_HOST", host.socket(),
                "COMPOSE_PROGRAM", ComposeLab.composeProgram().toString(),
                "SKEP_PROGRAM", ComposeLab.HOME + "/bin/skep",
                "SKEP_BUILT", ComposeLab.HOME.toString()));
        List<String> command = new ArrayList<>();
        if (name.equals(NODE)) {
            command.addAll(List.of(lab.tool(), "exec", String.valueOf(host.number())));
        }
        command.addAll(List.of("timeout", String.valueOf(timeout.toSeconds()), "bash", "-c"));
        command.addAll(List.of(". \"$0\"; cd \"$HOME/$PROJECT\" || exit; " + line, ComposeLab.DATA + "/prelude"));
        Instant start = Instant.now();
        Shell.Result result = Shell.run(timeout.plus(KILL_TIMEOUT), environment, command);
        transcribe("%s %s$ %s\n%s%s[exit status %d after %d ms]\n"
                .formatted(
                        start.truncatedTo(ChronoUnit.SECONDS),
                        project,
                        line,
                        result.err(),
                        result.out(),
                        result.status(),
                        Duration.between(start, Instant.now()).toMillis()));
        return result;
    }

    private void transcribe(String text) {
        try {
            Files.writeString(transcript(), text, StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the version with which the app answers a client on the LAN; empty if it does not. */
    String answer(Duration timeout) {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(hosts.getFirst().address(), 8080), (int) timeout.toMillis());
            socket.setSoTimeout((int) timeout.toMillis());
            socket.getOutputStream().write("GET / HTTP/1.0\r\n\r\n".getBytes(UTF_8));
            String response = new String(socket.getInputStream().readAllBytes(), UTF_8);
            return response.substring(response.indexOf("\r\n\r\n") + 1).strip();
        } catch (IOException _) {
            return "";
        }
    }
}
