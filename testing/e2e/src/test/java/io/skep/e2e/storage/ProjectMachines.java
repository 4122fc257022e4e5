package io.skep.e2e.storage;

import com.sun.net.httpserver.HttpServer;
import io.skep.common.json.JsonView;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;

/** Hosts that each have their own directory of projects under the same path, on a disk that can lose power. */
final class ProjectMachines implements AutoCloseable {
    final Lab lab;
    final LabSwarm swarm;
    final Path apps;
    private final List<HttpServer> webhooks = new ArrayList<>();

    ProjectMachines(String prefix) {
        lab = new Lab(prefix);
        swarm = new LabSwarm(lab);
        apps = lab.state().resolve("apps");
    }

    /** Starts hosts with the numbers from 1. */
    List<LabHost> start(int count) throws IOException {
        Files.createDirectories(apps);
        Files.writeString(lab.state().resolve("password"), "correct horse\n");
        List<LabHost> hosts = IntStream.rangeClosed(1, count)
                .mapToObj(number -> lab.add(number, "--disk", "4G"))
                .toList();
        hosts.parallelStream().forEach(this::boot);
        return hosts;
    }

    /** Like {@link #powerOn}, for a host that is to stay cut off. */
    void boot(LabHost host, String... flags) {
        sh(
                host,
                "mkdir -p %1$s; mount --bind %1$s $PWD"
                        .formatted(host.directory().resolve("data/apps")));
        host.startWithContainers(flags);
    }

    /** A host without power is silent. Closed connections would look like a restart of its daemon. */
    void powerOff(LabHost host) {
        host.disconnect();
        lab.losePower(List.of(host));
    }

    void powerOn(LabHost host) {
        host.powerOn();
        host.reconnect();
        boot(host);
    }

    /** Adds a notification channel, and returns the messages that it gets. */
    List<String> notifications(LabHost manager) throws IOException {
        List<String> messages = new CopyOnWriteArrayList<>();
        HttpServer webhook = HttpServer.create(new InetSocketAddress(lab.gateway(), 0), 0);
        webhooks.add(webhook);
        webhook.createContext("/", exchange -> {
            try (exchange) {
                messages.add(
                        JsonView.read(exchange.getRequestBody().readAllBytes()).text("body"));
                exchange.sendResponseHeaders(200, -1);
            }
        });
        webhook.start();
        sh(
                manager,
                "skep notify add hook webhook http://%s:%d --delay 1s"
                        .formatted(lab.gateway(), webhook.getAddress().getPort()));
        return messages;
    }

    String sh(LabHost host, String script) {
        return attempt(host, script).expect();
    }

    /** Runs a script in that directory, with Docker Compose as {@code compose}. Its errors are a part of its output. */
    Shell.Result attempt(LabHost host, String script) {
        Path compose =
                Path.of(System.getProperty("skep.newer.docker"), "usr/libexec/docker/cli-plugins/docker-compose");
        return host.exec(
                Duration.ofMinutes(10),
                "env",
                "--chdir=" + apps,
                "PATH=" + System.getProperty("skep.home") + "/bin:" + System.getenv("PATH"),
                "DOCKER_HOST=" + host.socket(),
                "DOCKER_CONFIG=" + lab.state().resolve("docker"),
                "DOCKER_BUILDKIT=0",
                "bash",
                "-ec",
                "exec 2>&1; compose() { " + compose + " \"$@\"; }; " + script);
    }

    @Override
    public void close() {
        webhooks.forEach(webhook -> webhook.stop(0));
        lab.close();
    }
}
