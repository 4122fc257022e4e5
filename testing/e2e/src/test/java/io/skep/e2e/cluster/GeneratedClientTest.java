package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Generates a client from the OpenAPI file, and reads a live cluster with it. */
@Tag("privileged")
class GeneratedClientTest {
    private static final Path HOME = Path.of(System.getProperty("skep.home"));
    private static final String OPENAPI = HOME + "/docs/reference/openapi.json";
    private static final Path MODULES = HOME.resolve("testing/lint/node_modules");

    @Test
    void readsStatusVolumesAndHistory(@TempDir Path project) throws IOException {
        Shell.run("cp", "-r", HOME + "/testing/e2e/src/test/data/generated-client/.", project.toString())
                .expect();
        Files.createSymbolicLink(project.resolve("node_modules"), MODULES);
        Shell.run(MODULES + "/.bin/openapi-typescript", OPENAPI, "--output", project + "/skep.d.ts")
                .expect();
        Shell.run(
                        MODULES + "/.bin/tsc",
                        "--noEmit",
                        "--strict",
                        "--checkJs",
                        "--skipLibCheck",
                        "--module",
                        "nodenext",
                        project + "/report.mjs")
                .expect();
        Path file = Files.writeString(project.resolve("compose.yaml"), """
                services:
                  app:
                    image: bb:1
                    command: sleep 3600
                    stop_signal: SIGKILL
                    volumes: [data:/data]
                volumes:
                  data:
                """);

        try (Lab lab = new Lab("openapi")) {
            LabHost manager = lab.add(1);
            manager.startWithContainers();
            manager.load(lab.image());
            new LabSwarm(lab).init(manager);
            manager.skep("stack", "deploy", "--resolve-image=never", "-c", file.toString(), "shop")
                    .expect();

            assertThat(Shell.run(
                                    "node",
                                    project + "/main.mjs",
                                    OPENAPI,
                                    manager.socket().replace("unix://", ""))
                            .lines())
                    .containsExactly(
                            "nodes: 1",
                            "volume: shop_data pinned shop_app",
                            "deployment: 1 succeeded",
                            "error: not_found");
        }
    }
}
