package io.skep.compose.edit;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.stack.StackFiles;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.LocalProjectFiles;
import io.skep.compose.file.ProjectFiles;
import io.skep.compose.file.SourceFiles;
import io.skep.compose.spec.BindOptions;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Stores a project of this computer, and reads and edits it without its directory. */
class StoredProjectTest {
    private static final String COMPOSE = """
            # The shop
            include: [db/compose.yaml]
            services:
              web:
                image: web:${TAG}
                environment: {A: "1", GREETING: , TITLE: "${TITLE}"}
                ports: ["8080:80"]
                secrets: [key]
                volumes: ["./web.conf:/web.conf:ro", "${PWD}/site:/site:ro"]
            secrets:
              key: {file: key.txt}
            """;
    private static final Map<String, String> SHELL = Map.of("GREETING", "a \"b\" $c \\0\n#", "CI_TOKEN", "unused");

    private final Path directory;

    StoredProjectTest(@TempDir Path temporary) throws IOException {
        directory = temporary.resolve("shop");
        write("compose.yaml", COMPOSE);
        write(".env", "# Versions\r\nTAG=1\r\nTITLE=Shop\r\n");
        write("db/compose.yaml", "services: {db: {image: db, env_file: db.env}}");
        write("db/db.env", "PASSWORD=x");
        write("key.txt", "secret");
        write("web.conf", "listen 80");
        write("site/index.html", "hello");
    }

    @Test
    void storedFilesGiveTheSameStack() throws IOException {
        StackModel local = local(List.of());
        StackFiles files = source(local);

        assertThat(texts(files))
                .containsOnlyKeys("compose.yaml", ".env", "db/compose.yaml", "db/db.env", "web.conf", "shell.env")
                .containsEntry("compose.yaml", COMPOSE);
        assertThat(texts(files).get("shell.env")).startsWith("GREETING=").hasLineCount(1);
        assertThat(files.omitted()).containsExactly("key.txt", "site/");
        assertThat(specs(convert(files, DeployedStack.NONE))).isEqualTo(specs(local));
    }

    @Test
    void aSharedFileGivesOnlyTheVariablesInUse() throws IOException {
        StackModel local =
                local(List.of(new ComposeSource(directory + "/../all.env", "TAG=2\nBLOG_PASSWORD=x".getBytes(UTF_8))));

        assertThat(texts(source(local)).toString()).contains("TAG=2").doesNotContain("BLOG_PASSWORD");
        assertThat(specs(convert(source(local), DeployedStack.NONE))).isEqualTo(specs(local));
    }

    @Test
    void configsGiveWayAtTheLimit() throws IOException {
        write("web.conf", "x".repeat(60_000));
        write("compose.yaml", COMPOSE + "# comment\n".repeat(22_000));
        assertThat(source(local(List.of())).omitted()).contains("web.conf");

        write("compose.yaml", COMPOSE + "# comment\n".repeat(27_000));
        assertThat(source(local(List.of())).files()).isEmpty();
    }

    @Test
    void anEditKeepsWhatWasChangedOutsideTheFiles() throws IOException {
        assertThat(edit("# The shop", "# Our shop").services()).isEmpty();

        StackModel edited = edit("A: \"1\"", "B: \"2\"");
        assertThat(specs(edited)).containsOnlyKeys("shop_web");
        JsonView web = new JsonView(edited.services().getFirst().spec());
        assertThat(web.strings(TASK, CONTAINER, "Env"))
                .contains("B=2", "TITLE=Renamed")
                .doesNotContain("A=1");
        assertThat(web.texts("Labels")).containsEntry("team", "shop");
        assertThat(web.list("EndpointSpec", "Ports")).isEmpty();
        assertThat(web.list(TASK, CONTAINER, "Mounts").getFirst().text("Source"))
                .endsWith("-version");
        assertThat(edited.shipments()).isEmpty();
        assertThat(edited.data()).hasSize(2).allMatch(StackModel.Data::external);
    }

    @Test
    void anEditedConfigUpdatesItsService() throws IOException {
        StackModel edited = edit("listen 80", "listen 81");

        assertThat(specs(edited)).containsOnlyKeys("shop_web");
        assertThat(edited.data())
                .filteredOn(data -> !data.external())
                .extracting(StackModel.Data::kind)
                .containsExactly(StackModel.DataKind.CONFIG);
    }

    @Test
    void onlyAServiceThatTheEditDeletesIsPruned() throws IOException {
        assertThat(edit("include: [db/compose.yaml]", "").inactiveServices())
                .containsExactlyInAnyOrder("shop_web", "shop_extra");
    }

    @Test
    void aNewMountIsNeverReadFromThisComputer() throws IOException {
        write("uploads/private", "x");

        assertThat(edit("volumes: [", "volumes: [./uploads:/uploads, ").shipments())
                .singleElement()
                .satisfies(shipment -> assertThat(shipment.location()).doesNotStartWith(directory.toString()));
    }

    /** Replaces a text in the files of a stack that was changed after its deployment. */
    private StackModel edit(String text, String replacement) throws IOException {
        StackModel local = local(List.of());
        String volume = local.shipments().getFirst().volume();
        Map<String, Object> running = new HashMap<>(specs(local));
        running = SpecEdits.with(running, "shop", "shop_web", "Labels", "team");
        running = SpecEdits.with(running, List.of(), "shop_web", "EndpointSpec", "Ports");
        running.put("shop_extra", Map.of());
        String json = JsonText.compact(running)
                .replace("TITLE=Shop", "TITLE=Renamed")
                .replace(volume, volume + "-version")
                .replace(local.shipments().getFirst().key(), "sha256:1");
        DeployedStack deployed =
                new DeployedStack(JsonView.read(json.getBytes(UTF_8)).members(), Set.of());
        StackFiles before = source(local);
        StackFiles after = before.withFiles(
                before.files().stream()
                        .map(file -> SourceFiles.file(
                                file.path(),
                                file.kind(),
                                file.content()
                                        .toStringUtf8()
                                        .replace(text, replacement)
                                        .getBytes(UTF_8)))
                        .toList(),
                before.omitted());
        try (EditedShipments shipments = new EditedShipments(
                deployed,
                new StoredProject("shop", before, deployed),
                new StoredProject("shop", after, deployed),
                new Diagnostics())) {
            return new EditedModel(
                            convert(before, deployed), convert(after, deployed), deployed, shipments, LastRun.NONE)
                    .build(List.of());
        }
    }

    private void write(String path, String text) throws IOException {
        Files.createDirectories(directory.resolve(path + "/..").normalize());
        Files.setAttribute(Files.writeString(directory.resolve(path), text), "unix:mode", 0644);
    }

    private StackModel local(List<ComposeSource> variableFiles) throws IOException {
        ProjectFiles files = new LocalProjectFiles(directory);
        Map<String, String> shell = new HashMap<>(SHELL);
        shell.put("PWD", directory.toString());
        ComposeInput input = new ComposeInput(
                "shop",
                List.of(new ComposeSource(files.describe("compose.yaml"), files.read("compose.yaml"))),
                files,
                variableFiles,
                shell,
                Set.of(),
                Set.of());
        return StackConverter.convert(
                ComposeLoader.load(input, new Diagnostics()), RelativeBinds.SHIP, new Diagnostics());
    }

    private static StackModel convert(StackFiles files, DeployedStack deployed) throws IOException {
        return StackConverter.convert(
                new StoredProject("shop", files, deployed).load(List.of(), new Diagnostics()),
                new BindOptions(RelativeBinds.SHIP, Set.of()),
                deployed,
                new Diagnostics());
    }

    private static StackFiles source(StackModel stack) {
        return Objects.requireNonNull(stack.local().source());
    }

    private static Map<String, String> texts(StackFiles files) {
        return files.files().stream()
                .collect(Collectors.toMap(
                        StackFiles.File::path, file -> file.content().toStringUtf8()));
    }

    private static Map<String, Map<String, Object>> specs(StackModel stack) {
        return stack.services().stream().collect(Collectors.toMap(StackModel.Service::name, StackModel.Service::spec));
    }
}
