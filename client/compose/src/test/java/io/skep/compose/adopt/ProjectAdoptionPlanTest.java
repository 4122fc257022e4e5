package io.skep.compose.adopt;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.LocalProjectFiles;
import io.skep.compose.spec.BindOptions;
import io.skep.compose.spec.CommandSite;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import io.skep.http.DockerSnapshot;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Plans the project in {@code resources/adopt}. Its snapshot is Docker 28's, without empty and unused fields, after
 * {@code GREETING=howdy PASSWORD=hunter2 docker compose --profile debug up -d}.
 */
class ProjectAdoptionPlanTest {
    private static final Path RESOURCES = Path.of("src/test/resources/adopt");
    private static final String VARIABLES = "GREETING=howdy\nPASSWORD=hunter2\n";

    private final Path root;
    private final Path project;
    private String snapshot;

    ProjectAdoptionPlanTest(@TempDir Path root) throws IOException {
        this.root = root;
        this.project = root.resolve("shop");
        for (String directory : List.of("shop/uploads", "shop/logs", "films")) {
            Files.createDirectories(root.resolve(directory));
        }
        for (String file : List.of("shop/compose.yaml", "shop/web.env", "shop/token.txt")) {
            Files.copy(RESOURCES.resolve(file), root.resolve(file));
        }
        Files.writeString(project.resolve(".env"), VARIABLES);
        Files.writeString(root.resolve("daemon.json"), "{\"log-opts\": {\"max-size\": \"7m\"}}");
        this.snapshot = Files.readString(RESOURCES.resolve("snapshot.json")).replace("/home/pi/apps", root.toString());
    }

    @Test
    void matchingFilesGiveTheTasksThatALaterUpWants() throws IOException {
        assertThat(findings())
                .allMatch(line -> line.startsWith("note: "))
                .anyMatch(line -> line.contains("the files match"));
        Map<String, JsonView> adopted = specs();
        assertThat(adopted).containsOnlyKeys("shop_web", "shop_db", "shop_migrate", "shop_worker", "shop_sidecar");

        for (StackModel.Service later : laterUp(adopted).services()) {
            JsonView spec = spec(later.name());
            // The planner adds the image's volumes again.
            List<?> mounts = spec.list(TASK, CONTAINER, "Mounts").stream()
                    .filter(mount ->
                            mount.has("Source") || !mount.text("Target").equals("/data"))
                    .map(JsonView::fields)
                    .toList();
            JsonView wanted = new JsonView(later.spec());
            assertThat(SpecEdits.with(spec.fields(TASK), mounts, CONTAINER, "Mounts"))
                    .isEqualTo(SpecEdits.with(
                            wanted.fields(TASK),
                            wanted.list(TASK, CONTAINER, "Mounts").stream()
                                    .map(JsonView::fields)
                                    .toList(),
                            CONTAINER,
                            "Mounts"));
            assertThat(spec.at("EndpointSpec")).isEqualTo(wanted.at("EndpointSpec"));
        }
    }

    @Test
    void keepsDataWhereItIsAndRunsNoMigrationAgain() throws IOException {
        AdoptedStack stack = stack();

        assertThat(stack.model("node", _ -> false, Set.of()).shipments()).isEmpty();
        assertThat(stack.files()).containsOnlyKeys(project + "/token.txt");
        assertThat(stack.namedVolumes()).containsExactlyInAnyOrder("shop_db", "seed");
        assertThat(stack.anonymousVolumes().values())
                .containsExactlyInAnyOrder(
                        "shop_web.1.anonymous-cache",
                        "shop_web.1.anonymous-data",
                        "shop_worker.1.anonymous-data",
                        "shop_worker.2.anonymous-data",
                        "shop_sidecar.1.anonymous-data");
        assertThat(stack.service("shop_migrate").running()).isFalse();
        assertThat(spec("shop_web").text("Labels", SkepLabel.DEPENDS_ON.key()))
                .isEqualTo("shop_db:service_healthy,shop_migrate:service_completed_successfully?");
    }

    @Test
    void dataThatCannotBePinnedKeepsItsServiceOnTheNode() throws IOException {
        Map<String, JsonView> adopted =
                specs(stack().model("node", _ -> false, Set.of("shop_db", "shop_sidecar.1.anonymous-data")));
        Map<String, JsonView> later = specs(laterUp(specs(laterUp(adopted))));

        assertThat(constrained(adopted)).containsExactlyInAnyOrder("shop_db", "shop_migrate", "shop_sidecar");
        assertThat(constrained(later)).containsExactlyInAnyOrder("shop_db", "shop_migrate", "shop_sidecar");

        edit("  db:\n  seed", "  db: {name: other}\n  seed");
        assertThat(constrained(specs(laterUp(later)))).containsExactly("shop_sidecar");
    }

    private static List<String> constrained(Map<String, JsonView> specs) {
        return specs.values().stream()
                .filter(spec -> spec.strings(TASK, "Placement", "Constraints").equals(List.of("node.id==node")))
                .map(spec -> spec.text("Name"))
                .toList();
    }

    @Test
    void editsAreListedAndNotAdopted() throws IOException {
        JsonView before = spec("shop_web");
        edit("./uploads:", "./empty:");
        edit("rows:1", "rows:2");
        edit("8101", "9101");
        edit("- UNSET", "- ADDED=1");
        edit("  db:\n  seed", "  db: {name: other}\n  seed");
        edit("  worker:", "  renamed:");

        assertThat(String.join("\n", findings()))
                .contains(
                        "service web differs from the files in image, variable ADDED, ports, mount /uploads;",
                        "service db differs from the files in image, mount /data;",
                        "service worker is not in the files",
                        "the files do not name volume shop_db",
                        "services without a container are not created: renamed");
        JsonView web = spec("shop_web");
        assertThat(web.text(TASK, CONTAINER, "Image")).isEqualTo("rows:1");
        assertThat(web.at(TASK, CONTAINER, "Mounts")).isEqualTo(before.at(TASK, CONTAINER, "Mounts"));
        assertThat(web.at("EndpointSpec")).isEqualTo(before.at("EndpointSpec"));
        assertThat(sources(spec("shop_db"))).containsEntry("/data", "shop_db");
    }

    @Test
    void aLaterUpNeedsTheVariablesOfTheShell() throws IOException {
        Files.delete(project.resolve(".env"));
        Map<String, JsonView> adopted = specs();

        assertThat(String.join("\n", findings()))
                .contains("no file sets GREETING, PASSWORD;")
                .doesNotContain("hunter2");
        assertThat(spec("shop_web").strings(TASK, CONTAINER, "Env")).contains("PASSWORD=hunter2", "GREETING=howdy");
        assertThatThrownBy(() -> laterUp(adopted))
                .hasMessageContainingAll("GREETING is not set", "PASSWORD is not set");

        Files.writeString(project.resolve(".env"), VARIABLES);
        Map<String, JsonView> updated = specs(laterUp(adopted));
        Files.delete(project.resolve(".env"));
        assertThatThrownBy(() -> laterUp(updated)).hasMessageContaining("PASSWORD is not set");
    }

    @Test
    void filesThatAreInvalidWithoutTheShellAreStillCompared() throws IOException {
        JsonView before = spec("shop_web");
        edit("${PASSWORD}", "${SECRET:?}");
        edit("./uploads:", "${UPLOADS}:");

        assertThat(String.join("\n", findings())).contains("no file sets SECRET, UPLOADS;");
        assertThat(spec("shop_web").at(TASK)).isEqualTo(before.at(TASK));
    }

    @Test
    void theContainersAloneGiveTheSameSettings() throws IOException {
        Map<String, JsonView> withFiles = specs();
        Files.delete(project.resolve("compose.yaml"));

        assertThat(findings())
                .anyMatch(line -> line.contains("made from its containers"))
                .noneMatch(line -> line.startsWith("blocker"));
        specs().forEach((name, spec) -> {
            JsonView expected = Objects.requireNonNull(withFiles.get(name));
            assertThat(sources(spec)).containsAllEntriesOf(sources(expected));
            assertThat(spec.at("Mode")).isEqualTo(expected.at("Mode"));
            assertThat(spec.at("EndpointSpec")).isEqualTo(expected.at("EndpointSpec"));
            assertThat(spec.at(TASK, "Networks")).isEqualTo(expected.at(TASK, "Networks"));
            Map<String, @Nullable Object> container = expected.fields(TASK, CONTAINER);
            container.keySet().removeAll(List.of("Mounts", "Secrets", "Configs", "Env"));
            assertThat(spec.fields(TASK, CONTAINER)).containsAllEntriesOf(container);
        });
        assertThat(spec("shop_web").strings(TASK, CONTAINER, "Env"))
                .containsExactly("GREETING=howdy", "MODE=live", "PASSWORD=hunter2", "PRICE=$5");
        assertThat(sources(spec("shop_web"))).containsEntry("/run/secrets/token", project + "/token.txt");
    }

    @Test
    void brokenFilesDoNotPreventTheAdoption() throws IOException {
        edit("services:", "services: [");

        assertThat(findings()).anyMatch(line -> line.contains("because of an error in " + project));
        assertThat(specs()).hasSize(5);
    }

    @Test
    void aMovedDirectoryIsABlocker() throws IOException {
        Files.move(project.resolve("uploads"), root.resolve("elsewhere"));

        assertThat(findings())
                .anyMatch(line ->
                        line.startsWith("blocker: service web mounts " + project + "/uploads, which no longer exists"));
    }

    @Test
    void aSandboxIsNotDropped() throws IOException {
        snapshot = snapshot.replace("\"Runtime\": \"runc\"", "\"Runtime\": \"runsc\"");

        assertThat(findings()).anyMatch(line -> line.startsWith("blocker: services.web.runtime"));
    }

    private void edit(String before, String after) throws IOException {
        Path file = project.resolve("compose.yaml");
        assertThat(file).content().contains(before);
        Files.writeString(file, Files.readString(file).replace(before, after));
    }

    private StackModel laterUp(Map<String, JsonView> deployed) throws IOException {
        LocalProjectFiles files = new LocalProjectFiles(project);
        ComposeInput input = new ComposeInput(
                "",
                List.of(new ComposeSource("compose.yaml", files.read("compose.yaml"))),
                files,
                List.of(),
                Map.of("PWD", project.toString()),
                Set.of("debug"),
                Set.of());
        return StackConverter.convert(
                ComposeLoader.load(input, new Diagnostics()),
                new BindOptions(RelativeBinds.SHIP, Set.of(), new CommandSite("node", List.of(), Map.of(), true)),
                new DeployedStack(deployed, Set.of()),
                new Diagnostics());
    }

    private static Map<String, String> sources(JsonView spec) {
        return spec.list(TASK, CONTAINER, "Mounts").stream()
                .collect(Collectors.toMap(mount -> mount.text("Target"), mount -> mount.text("Source")));
    }

    private JsonView spec(String service) throws IOException {
        return Objects.requireNonNull(specs().get(service));
    }

    private Map<String, JsonView> specs() throws IOException {
        return specs(stack().model("node", _ -> false, Set.of()));
    }

    private static Map<String, JsonView> specs(StackModel stack) {
        return stack.services().stream()
                .collect(Collectors.toMap(StackModel.Service::name, service -> new JsonView(service.spec())));
    }

    /** Returns the stack as a resumed adoption reads it. */
    private AdoptedStack stack() throws IOException {
        String saved = JsonText.compact(JsonEncoder.object(plan().stacks().getFirst()));
        return JsonDecoder.read(AdoptedStack.class, JsonView.read(saved.getBytes(UTF_8)));
    }

    private List<String> findings() throws IOException {
        return plan().findings().stream().map(AdoptionFindings::line).toList();
    }

    private ProjectAdoptionPlan plan() throws IOException {
        return ProjectAdoptionPlan.of(DockerSnapshot.parse(snapshot.getBytes(UTF_8)), this::run);
    }

    private String run(String script, Map<String, String> variables) throws IOException {
        ProcessBuilder shell = new ProcessBuilder("sh", "-euc", script);
        variables.forEach((name, value) -> shell.environment().put(name, value.replace("/etc/skep", root.toString())));
        Process process = shell.start();
        String output = new String(process.getInputStream().readAllBytes(), ISO_8859_1);
        assertThat(process.onExit().join().exitValue()).isZero();
        return output;
    }
}
