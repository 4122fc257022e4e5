package io.skep.compose.spec;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.volume.UsedData;
import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.LocalProjectFiles;
import io.skep.http.JsonText;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What relative bind mounts become when {@code skep compose} runs on a node, and in later commands. */
class InPlaceMountsTest {
    private static final String DATA = "./data:/d";

    private final Diagnostics diagnostics = new Diagnostics();
    private Path root = Path.of("");

    @BeforeEach
    void createProject(@TempDir Path directory) throws IOException {
        root = directory;
        for (String path : List.of("app/data", "app/conf", "app/films", "app/inbox", "shared", "clone")) {
            Files.writeString(Files.createDirectories(root.resolve(path)).resolve("file"), "x");
        }
        try (RandomAccessFile film = new RandomAccessFile(root + "/app/films/file", "rw")) {
            film.setLength(100 << 20);
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ./data:/d, ./absent:/a      | /app/data /app/absent    | /a,/d | ''
            "${PWD}/data:/d"            | /app/data                | /d    | ''
            ./data:/d, ./data/file:/f:ro | /app/data /app/data/file | /d,/f | ''
            ./data:/d, ./conf:/c:ro     | /app/data shipped        | /d    | ''
            ../shared:/s:ro             | /shared                  | ''    | ''
            ./films:/f:ro, ./inbox:/i:ro | /app/films /app/inbox   | ''    | ''
            ./:/app                     | /app                     | ''    | /app
            """)
    void keepsTheFormOfANewStackWhereverTheNextCommandRuns(
            String mounts, String sources, String managed, String backedUp) throws IOException {
        JsonView spec = convert("app", mounts, on("oak"), DeployedStack.NONE);

        assertThat(sources(spec)).isEqualTo(sources);
        assertThat(spec.text("Labels", "io.skep.data.mounts")).isEqualTo(managed);
        assertThat(spec.text("Labels", "io.skep.backup.mounts")).isEqualTo(backedUp);
        assertThat(convert("app", mounts, on("oak"), deployed(spec))).isEqualTo(spec);
        assertThat(convert("app", mounts, on("elm"), deployed(spec))).isEqualTo(spec);
        assertThat(convert("clone", mounts, CommandSite.ELSEWHERE, deployed(spec)))
                .isEqualTo(spec);
    }

    @Test
    void aShippedStackStaysShipped() throws IOException {
        JsonView spec = convert("clone", DATA, CommandSite.ELSEWHERE, DeployedStack.NONE);

        assertThat(sources(convert("app", DATA + ", ./new:/n", on("oak"), deployed(spec))))
                .isEqualTo("shipped shipped");
    }

    @Test
    void followsAMovedProjectButNoSecondCheckout() throws IOException {
        DeployedStack deployed = deployed(convert("app", DATA, on("oak"), DeployedStack.NONE));

        Files.createFile(Files.createDirectory(root.resolve("clone/data")).resolve(".gitkeep"));
        assertThat(sources(convert("clone", DATA, on("oak"), deployed))).isEqualTo("/app/data");
        assertThat(diagnostics.all().getLast().message()).contains("this directory lacks it");
        Files.copy(root.resolve("app/data/file"), root.resolve("clone/data/file"));
        assertThat(sources(convert("clone", DATA, on("oak"), deployed))).isEqualTo("/clone/data");
        Files.move(root.resolve("app"), root.resolve("moved"));
        assertThat(sources(convert("moved", DATA, on("oak"), deployed))).isEqualTo("/moved/data");
    }

    @Test
    void aRemovedStackReturnsToItsDirectory() throws IOException {
        UsedData.Mount used = new UsedData.Mount(
                "app",
                "app_web",
                "/d",
                0,
                UsedData.Type.BIND,
                root + "/app/data",
                "",
                "",
                root + "/app",
                "oak",
                "oak",
                UsedData.Status.CURRENT,
                null,
                false,
                true,
                false,
                false,
                false);
        DeployedStack removed =
                new DeployedStack(Map.of(), Set.of(), new DeployedStack.Earlier(Set.of(), List.of(used)));

        assertThat(convert("clone", DATA, CommandSite.ELSEWHERE, removed))
                .isEqualTo(convert("app", DATA, on("oak"), DeployedStack.NONE));
    }

    @Test
    void aConvertedDirectoryIsItsVolumeWhereverTheNextCommandRuns() throws IOException {
        UsedData.Converted converted =
                new UsedData.Converted("app", root + "/app/data", root + "/app", "app_db", Map.of());
        DeployedStack removed = new DeployedStack(
                Map.of(), Set.of(), new DeployedStack.Earlier(Set.of(), List.of(), List.of(converted)));
        String mounts = DATA + ", ./data/file:/f:ro";

        JsonView spec = convert("app", mounts, on("oak"), removed);

        assertThat(spec.list("TaskTemplate", "ContainerSpec", "Mounts"))
                .map(mount -> mount.text("Source") + "/" + mount.text("VolumeOptions", "Subpath"))
                .containsExactly("app_db/", "app_db/file");
        assertThat(convert("clone", mounts, CommandSite.ELSEWHERE, removed)).isEqualTo(spec);
    }

    private CommandSite on(String node) {
        return new CommandSite(node, List.of(root + "/app/inbox"), Map.of("oak", "oak", "elm", "elm"), true);
    }

    private static DeployedStack deployed(JsonView spec) {
        return new DeployedStack(Map.of("app_web", spec), Set.of());
    }

    private String sources(JsonView spec) {
        return spec.list("TaskTemplate", "ContainerSpec", "Mounts").stream()
                .map(mount -> mount.text("Type").equals("bind")
                        ? mount.text("Source").replace(root.toString(), "")
                        : "shipped")
                .collect(Collectors.joining(" "));
    }

    private JsonView convert(String directory, String mounts, CommandSite site, DeployedStack deployed)
            throws IOException {
        String yaml = "services: {web: {image: i, volumes: [" + mounts + "]}}";
        ComposeProject project = ComposeLoader.load(
                new ComposeInput(
                        "app",
                        List.of(new ComposeSource("compose.yaml", yaml.getBytes(UTF_8))),
                        new LocalProjectFiles(root.resolve(directory)),
                        List.of(),
                        Map.of("PWD", root + "/" + directory),
                        Set.of(),
                        Set.of()),
                diagnostics);
        StackModel stack = StackConverter.convert(
                project, new BindOptions(RelativeBinds.SHIP, Set.of(), site), deployed, diagnostics);
        return JsonView.read(
                JsonText.compact(stack.services().getFirst().spec()).getBytes(UTF_8));
    }
}
