package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A standby lacks one thing after another, and the verdict follows. Each host has its own file system at {@link #disk}.
 */
@Tag("privileged")
class StandbyChecksTest {
    private final Lab lab = new Lab("stch");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost owner = lab.add(2);
    private final LabHost standby = lab.add(3);
    private final Path disk = lab.state().resolve("disk");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void theAppSurvivesOnceTheStandbyHasAllThatItNeeds() throws Exception {
        form();
        try (LabRegistry registry = LabRegistry.withPassword(lab)) {
            String image = registry.address() + "/web:1";
            deployOnOwner(registry, image);
            assertThat(manager.skep("status", "--all").expect())
                    .contains("stack shop: one copy", "skep app protect shop");

            // No node has this image yet. The registry says that it lacks it only to a client with credentials.
            String late = registry.address() + "/late:1";
            manager.docker(
                            "service",
                            "create",
                            "-d",
                            "--name=shop_idle",
                            "--replicas=0",
                            "--label=com.docker.stack.namespace=shop",
                            "--no-resolve-image",
                            "--with-registry-auth",
                            late)
                    .expect();
            manager.skep("app", "protect", "shop", "-y", "-d", "--method=periodic", "--accept-loss=1h")
                    .expect();
            awaitStatus(
                    "could not start it: failed to pull " + late + ": manifest for ",
                    "bind source " + disk + "/bus.sock does not exist there");
            Await.untilPrints(() -> manager.skep("stack", "ls"), "would wait");

            standby.exec("touch", disk + "/bus.sock").expect();
            owner.docker("tag", image, late).expect();
            owner.docker("push", "-q", late).expect();
            owner.docker("rmi", late).expect();
            Await.untilSucceeds(() -> standby.docker("image", "inspect", late));
            awaitSurvival();
        }
        standby.docker("run", "-d", "--name=other", "-p", "8080:80", "localhost/db:1", "sleep", "3600")
                .expect();
        awaitStatus("host port 8080/tcp is in use there");
        standby.docker("rm", "-f", "other").expect();
        standby.docker("rmi", "localhost/db:1").expect();
        Await.untilSucceeds(() -> standby.docker("image", "inspect", "localhost/db:1"));
        awaitSurvival();
        assertThat(manager.skep("node", "preview-loss", owner.name()).expect())
                .containsPattern("shop +returns +shop_db: on " + standby.name());

        owner.disconnect();
        owner.powerOff();

        standby.awaitPage("8080/", "shipped");
        assertThat(manager.docker("exec", "shop_db.1", "cat", "/data/rows").expect())
                .isEqualTo("order");
        awaitStatus("away from its home " + owner.name());
    }

    private void form() throws IOException {
        Files.createDirectories(disk);
        lab.hosts().parallelStream().forEach(host -> {
            host.exec("mount", "-t", "tmpfs", "disk", disk.toString()).expect();
            host.startWithContainers("--insecure-registry", lab.net() + ".0/24");
        });
        swarm.init(manager);
        manager.acceptMissingSafeguards();
        swarm.join(owner, "worker");
        swarm.join(standby, "worker");
        manager.docker("node", "update", "--availability=drain", manager.name()).expect();
    }

    private void deployOnOwner(LabRegistry registry, String image) throws IOException {
        owner.load(lab.image());
        owner.docker("tag", "bb:1", "localhost/db:1").expect();
        owner.docker("commit", owner.docker("create", "localhost/db:1", "true").expect(), image)
                .expect();
        owner.docker("login", "-u", "bee", "-p", "honey", registry.address()).expect();

        owner.exec("touch", disk + "/bus.sock").expect();
        Path project = lab.state().resolve("shop");
        Files.writeString(Files.createDirectories(project.resolve("pages")).resolve("index.html"), "shipped");
        Path file = Files.writeString(project.resolve("compose.yaml"), """
                services:
                  db:
                    image: localhost/db:1
                    command: sleep 3600
                    stop_grace_period: 100ms
                    volumes: ["data:/data", "%s/bus.sock:/bus.sock:ro"]
                  web:
                    image: %s
                    command: httpd -f -h /pages
                    stop_grace_period: 100ms
                    depends_on: [db]
                    ports: [{target: 80, published: 8080, mode: host}]
                    volumes: ["./pages:/pages:ro"]
                volumes: {data: }
                """.formatted(disk, image));
        manager.docker("node", "update", "--availability=pause", standby.name()).expect();
        manager.skep("stack", "deploy", "--resolve-image=never", "-c", file.toString(), "shop")
                .expect();
        manager.docker("exec", "shop_db.1", "sh", "-c", "echo order >/data/rows")
                .expect();
        manager.docker("node", "update", "--availability=active", standby.name())
                .expect();
    }

    private void awaitStatus(String... parts) {
        Await.untilContains(() -> manager.skep("status", "--all").out(), parts);
    }

    private void awaitSurvival() {
        awaitStatus("shop survives, loses ", "Nothing needs attention");
    }
}
