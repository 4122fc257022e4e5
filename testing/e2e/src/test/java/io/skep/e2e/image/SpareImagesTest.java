package io.skep.e2e.image;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Images that no registry has survive the node that they came from, in a cluster with one manager. */
final class SpareImagesTest {
    private final Lab lab = new Lab("spim");
    private final LabSwarm swarm = new LabSwarm(lab);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void aThirdNodeGetsTheLatestBuildAndPinnedImagesFromTheirCopies() throws Exception {
        LabHost manager = lab.add(1);
        LabHost builder = lab.add(2);
        LabHost other = lab.add(3);
        List.of(manager, builder, other)
                .forEach(host -> host.startWithContainers("--insecure-registry", lab.net() + ".0/24"));
        swarm.init(manager);
        swarm.join(builder, "worker");
        swarm.join(other, "worker");
        builder.load(lab.image());
        builder.docker("tag", "bb:1", "localhost/base").expect();
        label(builder);

        String first = build(builder, "localhost/app", "first");
        create("tagged", "localhost/app");
        awaitImage(manager, first);
        // This node keeps an outdated tag.
        manager.docker("pull", "localhost/app").expect();
        String second = build(builder, "localhost/app", "second");

        String pinned = build(builder, "localhost/job", "pinned");
        String digest = digest(builder, "localhost/job");
        var _ = build(builder, "localhost/job", "never deployed");
        create("pinned", "localhost/job@" + digest);

        String name;
        String withdrawn;
        try (LabRegistry registry = new LabRegistry(lab)) {
            name = registry.address() + "/withdrawn";
            withdrawn = build(builder, name, "withdrawn");
            builder.docker("push", "-q", name).expect();
        }
        create("withdrawn", name + "@" + digest(builder, name));
        List.of(second, pinned, withdrawn).forEach(id -> awaitImage(manager, id));
        manager.docker("image", "prune", "-f").expect();
        assertThat(other.docker("images", "-q").expect()).isEmpty();

        builder.powerOff();
        manager.docker("node", "rm", "-f", builder.name()).expect();
        manager.stop();
        manager.restart();
        Await.untilSucceeds(() -> manager.docker("node", "ls"));
        label(other);
        awaitWord(other, "tagged", "second");
        awaitWord(other, "pinned", "pinned");
        awaitWord(other, "withdrawn", "withdrawn");

        // As after an adoption, the name has a digest whose manifest is lost.
        String adopted = "localhost/adopted@sha256:" + "a".repeat(64);
        var _ = manager.containerd("images", "tag", "localhost/app:latest", adopted);
        create("adopted", adopted);
        awaitWord(other, "adopted", "first");
    }

    private void label(LabHost host) {
        Await.untilSucceeds(() -> lab.host(1).skep("node", "label", host.name(), "apps=yes"));
    }

    /** Returns the image's ID. */
    private String build(LabHost host, String name, String word) throws IOException {
        Path context = Files.createDirectories(lab.state().resolve("context"));
        Files.writeString(context.resolve("word"), word);
        Files.writeString(context.resolve("Dockerfile"), "FROM localhost/base\nCOPY word /\n");
        host.docker("build", "-t", name, context.toString()).expect();
        return host.docker("image", "inspect", "-f", "{{.Id}}", name).expect();
    }

    private static String digest(LabHost host, String repository) {
        return host.containerd("images", "ls", "name==\"" + repository + ":latest\"")
                .getLast()
                .split(" +", -1)[2];
    }

    private void create(String name, String image) {
        lab.host(1)
                .docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--network=host",
                        "--restart-delay=1s",
                        "--constraint=node.labels.apps==yes",
                        "--name=" + name,
                        image,
                        "sleep",
                        "3600")
                .expect();
        swarm.awaitRunning(lab.host(1), name, 1);
    }

    private static void awaitImage(LabHost host, String id) {
        Await.untilSucceeds(() -> host.docker("image", "inspect", id));
    }

    private static void awaitWord(LabHost host, String service, String word) {
        String container = Await.untilMatches(
                service + " runs",
                LabSwarm.SOON,
                () -> host.docker("ps", "-q", "-f", "name=" + service).expect(),
                id -> !id.isEmpty());
        assertThat(host.docker("exec", container, "cat", "/word").expect()).isEqualTo(word);
    }
}
