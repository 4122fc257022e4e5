package io.skep.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.LocalProjectFiles;
import io.skep.compose.file.ProjectFiles;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.provision.inventory.InventoryReader;
import io.skep.yaml.YamlReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Loads the files of {@code examples/home-cluster}. {@code HomeClusterFaultsTest} runs them. */
class ExampleFilesTest {
    private static final Path EXAMPLE = Checkout.ROOT.resolve("examples/home-cluster");

    @Test
    void theClusterFileNeedsOnlyTheCredentialsOfItsReadme() throws IOException {
        Path file = EXAMPLE.resolve("cluster.yaml");
        assertThat(InventoryReader.read(file).hosts()).hasSize(10);
        assertThat(Pattern.compile("secrets/[\\w.-]+")
                        .matcher(Checkout.read(file))
                        .results()
                        .map(match -> match.group()))
                .isNotEmpty()
                .allMatch(Checkout.read(EXAMPLE.resolve("README.md"))::contains);
    }

    @Test
    void eachStackConvertsWithoutANote() throws IOException {
        Map<String, JsonView> stacks =
                new JsonView(YamlReader.read(EXAMPLE.resolve("cluster.yaml")).toJson()).members("stacks");
        assertThat(stacks).isNotEmpty().hasSameSizeAs(Checkout.files(EXAMPLE.resolve("stacks"), ".yaml"));
        for (Map.Entry<String, JsonView> stack : stacks.entrySet()) {
            ProjectFiles files =
                    new LocalProjectFiles(EXAMPLE.resolve(stack.getValue().text("path")));
            ComposeInput input = new ComposeInput(
                    stack.getKey(),
                    List.of(new ComposeSource(files.describe("compose.yaml"), files.read("compose.yaml"))),
                    files,
                    List.of(),
                    stack.getValue().has("env-file") ? Map.of("PASSWORD", "example") : Map.of(),
                    Set.of(),
                    Set.of());
            Diagnostics diagnostics = new Diagnostics();
            StackConverter.convert(ComposeLoader.load(input, diagnostics), RelativeBinds.SHIP, diagnostics);
            assertThat(diagnostics.all()).isEmpty();
        }
    }
}
