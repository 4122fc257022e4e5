package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Checks which image a stack gets, and that it arrives before a task stops. The apps run on a worker. */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class StackImagesTest {
    private final Lab lab = new Lab("simg");
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final LabHost publisher = lab.add(3);
    private LabRegistry registry;
    private ThrottledRelay relay;
    private String stack = "";

    @BeforeAll
    void start() throws IOException {
        registry = new LabRegistry(lab);
        lab.hosts().forEach(host -> host.startWithContainers("--insecure-registry", lab.net() + ".0/24"));
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        swarm.join(worker, "worker");
        publisher.load(lab.image());
    }

    @BeforeEach
    void openRegistry() throws IOException {
        relay = new ThrottledRelay(registry.address());
    }

    @AfterEach
    void closeRegistry() throws IOException {
        relay.close();
    }

    @AfterAll
    void close() throws InterruptedException {
        try (lab) {
            registry.close();
        }
    }

    @Test
    void upKeepsAnImageUntilItIsPulled() throws IOException {
        stack = "kept";
        String image = publish("release", "one", 0);
        edit(image, 1);
        assertThat(up()).isEqualTo("one");
        publish("release", "two", 0);
        edit(image, 2);
        assertThat(up()).isEqualTo("one");

        String container = container();
        assertThat(compose("pull").expect()).isEmpty();
        assertThat(container()).isEqualTo(container);
        assertThat(compose("images").expect()).containsPattern("kept-app-1 +\\S+/kept +release +linux/");
        assertThat("sha256:" + compose("images", "-q").expect())
                .isEqualTo(
                        worker.docker("inspect", "-f", "{{.Image}}", container).expect());

        compose("down").expect();
        manager.skep("image", "pull", publish("unused", "unused", 0)).expect();
        assertThat(manager.skep("image", "prune", "-f").expect()).doesNotContain("kept");
        assertThat(manager.skep("image", "prune", "-af").expect()).contains("kept:unused");
        relay.close();
        assertThat(compose("pull").expectFailure()).contains("failed to pull " + image);
        compose("pull", "--ignore-pull-failures").expect();
        assertThat(up()).isEqualTo("two");

        manager.skep("image", "prune", "-af").expect();
        manager.skep("stack", "rollback", stack, "--yes").expect();
        assertThat(up()).isEqualTo("one");
    }

    @Test
    void anEarlierPullUndoesNoUpdate() throws IOException {
        stack = "moved";
        String image = publish("1.1", "one", 0);
        edit(image, 1);
        compose("pull").expect();
        publish("1.1", "two", 0);
        assertThat(up()).isEqualTo("one");
        Shell.Result deployed = deploy();
        assertThat(deployed.expect() + deployed.err()).contains("the tag has moved");
        assertThat(up()).isEqualTo("two");

        manager.skep("stack", "rm", stack).expect();
        edit(publish("1.0", "zero", 0), 1);
        assertThat(manager.skep("stack", "diff", stack, "-c", file().toString()).err())
                .contains("service moved_app last ran " + image);
        edit(image, 1);
        assertThat(up()).isEqualTo("two");
    }

    @Test
    void nothingStopsUntilTheImageIsThere() throws IOException {
        stack = "slow";
        String image = publish("1", "one", 0);
        edit(image, 1);
        deploy().expect();
        String container = container();
        edit(image + "x", 2);
        assertThat(deploy().expectFailure()).contains("failed to pull " + image + "x", "nothing was changed");
        assertThat(compose("up", "-d").expectFailure()).contains("failed to pull " + image + "x");
        assertThat(container()).isEqualTo(container);

        edit(publish("2", "two", 2 << 20), 1);
        relay.limit(16 << 10);
        CompletableFuture<Shell.Result> deployment =
                CompletableFuture.supplyAsync(this::deploy, Thread::startVirtualThread);
        Await.untilPrints(() -> manager.skep("stack", "history", stack, "--format", "json"), "has pulled");
        assertThat(container()).isEqualTo(container);
        relay.limit(1 << 20);
        assertThat(deployment.join().expect() + deployment.join().err()).containsPattern("has pulled .* of 2");
        assertThat(version()).isEqualTo("two");
    }

    @Test
    void upTakesAnImageThatWasBuiltOnAManager() throws IOException {
        stack = "built";
        manager.load(lab.image());
        build(manager, "localhost/built", "one", 0);
        String first = manager.docker("inspect", "-f", "{{.Id}}", "localhost/built")
                .lines()
                .getFirst();
        edit("localhost/built", 1);
        assertThat(up()).isEqualTo("one");
        build(manager, "localhost/built", "two", 0);
        assertThat(up()).isEqualTo("two");
        manager.skep("image", "prune", "-f").expect();
        assertThat(manager.skep("image", "ls", "--format", "json").expect()).contains(first);
    }

    @Test
    void anOperatorPullsAndChoosesAPolicy() throws IOException {
        stack = "team";
        manager.skep("access", "socket", stack, "--stack", stack).expect();
        manager.skep("access", "grant", "socket:team", "operator", "--stack", stack)
                .expect();
        String socket = "--host=unix://" + manager.directory().resolve("data/sockets/team/docker.sock");
        edit(publish("release", "one", 0), 1);
        assertThat(compose("up", socket, "-d", "--pull", "never").expectFailure())
                .contains("no manager has the image");
        compose("pull", socket).expect();
        publish("release", "two", 0);
        compose("up", socket, "--wait").expect();
        assertThat(version()).isEqualTo("one");
        compose("up", socket, "--wait", "--pull", "always").expect();
        assertThat(version()).isEqualTo("two");
        assertThat(compose("images", socket, "--format", "json").expect()).contains("\"ID\":\"sha256:");
        assertThat(manager.skep("image", "prune", "-f", "--filter", "label=missing")
                        .expect())
                .isEqualTo("Total reclaimed space: 0B");
        assertThat(manager.skep("image", "prune", "-f", socket).expectFailure()).contains("access denied");
    }

    /** Returns the image's name for the cluster, which reaches the registry through the relay. */
    private String publish(String tag, String version, int paddingBytes) throws IOException {
        String name = "/" + stack + ":" + tag;
        build(publisher, registry.address() + name, version, paddingBytes);
        publisher.docker("push", "-q", registry.address() + name).expect();
        return relay.address() + name;
    }

    private void build(LabHost host, String name, String version, int paddingBytes) throws IOException {
        Path context = Files.createTempDirectory(lab.state(), "context");
        byte[] padding = new byte[paddingBytes];
        new SplittableRandom(1).nextBytes(padding);
        Files.write(context.resolve(stack), padding);
        Files.writeString(context.resolve("version"), version);
        Files.writeString(context.resolve("Dockerfile"), "FROM bb:1\nCOPY . /app/\n");
        host.docker("build", "-t", name, context.toString()).expect();
    }

    private Path file() {
        return lab.state().resolve(stack + ".yaml");
    }

    private void edit(String image, int setting) throws IOException {
        Files.writeString(file(), """
        services:
          app:
            image: %s
            command: sleep 1000
            stop_grace_period: 100ms
            environment: {SETTING: "%d"}
            volumes: ["data:/data"]
            deploy: {placement: {constraints: [node.role==worker]}, update_config: {monitor: 100ms}}
        volumes:
          data:
        """.formatted(image, setting));
    }

    private Shell.Result deploy() {
        return manager.skep("stack", "deploy", stack, "-c", file().toString());
    }

    private Shell.Result compose(String... arguments) {
        return manager.skep(
                Stream.concat(Stream.of("compose", "-p", stack, "-f", file().toString()), Stream.of(arguments))
                        .toArray(String[]::new));
    }

    /** Returns the version that runs afterwards. */
    private String up() {
        compose("up", "--wait").expect();
        return version();
    }

    private String version() {
        return worker.docker("exec", container(), "cat", "/app/version")
                .expect()
                .strip();
    }

    private String container() {
        return worker.docker("ps", "-qf", "name=" + stack + "_app").expect().strip();
    }
}
