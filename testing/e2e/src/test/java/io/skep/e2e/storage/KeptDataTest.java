package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/**
 * Checks that the volumes and absolute bind mounts of a Compose file keep their data under the volume policy docker, on
 * a manager, a Skep worker and a Docker Engine worker. Each host has its own file system at {@link #disk}.
 */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class KeptDataTest {
    private static final String QUICK = """
            version: "3.8"
            x-quick: &quick
              image: bb:1
              command: sleep 3600
              stop_grace_period: 100ms
              deploy: &deploy {update_config: {monitor: 1s}}
            """;

    private final Lab lab = new Lab("kept");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final LabHost engine = lab.add(3);
    private final Path disk = lab.state().resolve("disk");

    @BeforeAll
    void form() throws IOException {
        Files.createDirectories(disk);
        Path image = lab.image();
        lab.hosts().parallelStream().forEach(host -> {
            host.exec("mount", "-t", "tmpfs", "disk", disk.toString()).expect();
            if (host == engine) {
                host.start(EngineKind.DOCKER);
            } else {
                host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            }
            host.load(image);
        });
        swarm.init(manager);
        swarm.join(worker, "worker");
        swarm.join(engine, "worker");
        swarm.assertAllReady(manager);
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void aDeployedServiceTakesOverItsAnonymousVolumeAndKeepsIt() throws IOException {
        String services = """
                services:
                  app:
                    <<: *quick
                    environment: [VERSION=%s]
                    volumes: [/data]
                    deploy: {<<: *deploy, placement: {constraints: [node.hostname != %s]}}
                """;
        Path file = write("notes", services.formatted(1, engine.name()));
        manager.docker("stack", "deploy", "--detach", "--resolve-image=never", "-c", file.toString(), "notes")
                .expect();
        swarm.awaitRunning(manager, "notes_app", 1);
        LabHost first = hostOf("notes_app");
        inTask("notes_app", "echo before >/data/log");
        String task = manager.docker("service", "ps", "-q", "notes_app").expect();

        deploy(file);
        assertThat(manager.docker("service", "ps", "-q", "notes_app").expect()).isEqualTo(task);
        String volume = "notes_app.1.anonymous-data";
        Await.untilEquals(
                "the running container has the named volume",
                LabSwarm.SOON,
                volume,
                () -> first.docker(
                                "inspect",
                                "--format",
                                "{{range .Mounts}}{{.Name}}{{end}}",
                                container(first, "notes_app"))
                        .expect());
        inTask("notes_app", "echo after >>/data/log");

        deploy(write("notes", services.formatted(2, engine.name())));
        assertThat(inTask("notes_app", "echo $VERSION; cat /data/log")).isEqualTo("2\nbefore\nafter");

        LabHost other = first == manager ? worker : manager;
        manager.skep("volume", "move", volume, "--to", other.name()).expect();
        assertThat(hostOf("notes_app")).isSameAs(other);
        assertThat(inTask("notes_app", "cat /data/log")).isEqualTo("before\nafter");
    }

    @Test
    void servicesThatShareANamedVolumeGetOne() throws IOException {
        deploy(write("shop", """
                services:
                  reader: {<<: *quick, volumes: ["media:/media:ro"], deploy: {<<: *deploy, replicas: 2}}
                  writer: {<<: *quick, volumes: ["media:/media"], depends_on: [reader]}
                volumes: {media: }
                """));

        inTask("shop_writer", "echo shared >/media/file");
        assertThat(swarm.runningTasks(manager, "shop_reader"))
                .hasSize(2)
                .allMatch(task -> task.endsWith(" " + hostOf("shop_writer").name()));
        assertThat(inTask("shop_reader", "cat /media/file")).isEqualTo("shared");
    }

    @Test
    void tasksGoToTheirBindSourcesWhichAreCreatedOnlyIfNoNodeHasThem() throws IOException {
        worker.exec("sh", "-c", "mkdir " + disk + "/films; echo film >" + disk + "/films/list")
                .expect();
        engine.exec("mkdir", disk + "/music").expect();
        Path file = write("media", """
                services:
                  vpn: {<<: *quick, volumes: ["state:/state"]}
                  films: {<<: *quick, network_mode: "service:vpn", volumes: ["DISK/films:/films", "DISK/index:/index"]}
                  music: {<<: *quick, volumes: ["DISK/music:/music:ro"]}
                  upload: {<<: *quick, restart: "no", volumes: ["DISK/new:/new"]}
                  convert: {<<: *quick, volumes: ["DISK/new:/new"]}
                volumes: {state: }
                """.replace("DISK", disk.toString()));
        deploy(file);

        assertThat(inTask("media_films", "cat /films/list")).isEqualTo("film");
        assertThat(hostsWith("index")).containsExactly(worker);
        assertThat(hostOf("media_music")).isSameAs(engine);
        assertThat(hostsWith("music")).containsExactly(engine);
        LabHost creator = hostOf("media_upload");
        assertThat(hostsWith("new")).containsExactly(creator);
        assertThat(hostOf("media_convert")).isSameAs(creator);

        // Another node's directory of that name has none of the data.
        (creator == manager ? worker : manager).exec("mkdir", disk + "/new").expect();
        setAvailability(creator, "pause");
        try {
            manager.docker("service", "update", "--detach", "--force", "media_convert")
                    .expect();
            awaitReason("media_convert", "was created on node " + creator.name());
        } finally {
            setAvailability(creator, "active");
        }
        swarm.awaitRunning(manager, "media_convert", 1);
        assertThat(hostOf("media_convert")).isSameAs(creator);
    }

    @Test
    void aSystemPathIsNeverCreated() throws IOException {
        Path file = write("tuner", """
                services:
                  app: {<<: *quick, volumes: ["/dev/no-such-tuner:/dev/tuner"]}
                """);
        manager.skep("stack", "deploy", "--detach", "--resolve-image=never", "-c", file.toString())
                .expect();

        awaitReason("tuner_app", "is not created, because it is a system path");
        manager.docker("service", "rm", "tuner_app").expect();
    }

    @Test
    void aGlobalServiceWithShippedFilesNamesTheNodesThatItSkips() throws IOException {
        Path file = write("agents", """
                services:
                  app: {<<: *quick, volumes: ["./conf:/conf:ro"], deploy: {mode: global}}
                """);

        assertThat(manager.skep("stack", "diff", "--resolve-image=never", "-c", file.toString())
                        .err())
                .contains("gets no task on " + engine.name() + ", because");
    }

    private void awaitReason(String service, String reason) {
        swarm.awaitTaskError(manager, service, reason);
        assertThat(manager.skep("why", service).out()).contains(reason);
    }

    private void setAvailability(LabHost host, String availability) {
        manager.docker("node", "update", "--availability", availability, host.name())
                .expect();
    }

    private Path write(String stack, String services) throws IOException {
        Path directory = Files.createDirectories(lab.state().resolve(stack));
        return Files.writeString(directory.resolve("compose.yaml"), QUICK + services);
    }

    private void deploy(Path file) {
        manager.skep("stack", "deploy", "--resolve-image=never", "-c", file.toString())
                .expect();
    }

    private List<LabHost> hostsWith(String directory) {
        return lab.hosts().stream()
                .filter(host -> host.exec("test", "-d", disk + "/" + directory).status() == 0)
                .toList();
    }

    private LabHost hostOf(String service) {
        String task = swarm.runningTasks(manager, service).getFirst();
        return lab.hosts().stream()
                .filter(host -> task.endsWith(" " + host.name()))
                .findFirst()
                .orElseThrow();
    }

    private static String container(LabHost host, String service) {
        return host.docker("ps", "-q", "-f", "name=" + service).lines().getFirst();
    }

    private String inTask(String service, String script) {
        LabHost host = hostOf(service);
        return host.docker("exec", container(host, service), "sh", "-c", script).expect();
    }
}
