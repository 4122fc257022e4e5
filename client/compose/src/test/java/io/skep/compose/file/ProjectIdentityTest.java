package io.skep.compose.file;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The expected names and files of new stacks are those of {@code docker compose config}. */
final class ProjectIdentityTest {
    private final Map<String, byte[]> contents = new HashMap<>();
    private final Map<String, List<String>> stacks = new HashMap<>();

    @ParameterizedTest
    @CsvSource({"MyApp,myapp", "home.example,homeexample", "_a b,ab", "-x,x"})
    void aNewStackGetsComposesName(String written, String name) throws IOException {
        write(written, "compose.yaml");

        assertThat(choice()).containsExactly(name, "compose.yaml");
    }

    @Test
    void anExistingStackKeepsItsName() throws IOException {
        write("MyApp", "compose.yaml");
        stacks.put("myapp", List.of());
        assertThat(choice()).startsWith("myapp");
        stacks.put("MyApp", List.of());
        assertThat(choice()).startsWith("MyApp");
    }

    @Test
    void anExistingStackKeepsItsFiles() throws IOException {
        write("app", "docker-compose.yaml", "docker-compose.yml", "compose.override.yaml", "compose.override.yml");
        assertThat(choice()).containsExactly("app", "docker-compose.yml", "compose.override.yml");

        stacks.put("app", List.of());
        assertThat(choice()).containsExactly("app", "docker-compose.yaml", "compose.override.yaml");
        stacks.put("app", List.of("docker-compose.yml", "compose.override.yml"));
        assertThat(choice()).containsExactly("app", "docker-compose.yml", "compose.override.yml");
        stacks.put("app", List.of("docker-compose.yaml"));
        assertThat(choice()).containsExactly("app", "docker-compose.yaml", "compose.override.yml");
    }

    @Test
    void twoFilesMayNameDifferentStacks() throws IOException {
        write("Old", "docker-compose.yaml");
        write("new", "docker-compose.yml");
        stacks.put("new", List.of());
        assertThat(choice()).containsExactly("new", "docker-compose.yml");
        stacks.put("Old", List.of());
        assertThat(choice()).containsExactly("Old", "docker-compose.yaml");
    }

    @Test
    void anOrdinaryProjectNeedsNoCluster() throws IOException {
        write("app", "docker-compose.yaml", "docker-compose.override.yaml");

        assertThat(choose(_ -> {
                            throw new IOException("unreachable");
                        })
                        .files())
                .containsExactly("docker-compose.yaml", "docker-compose.override.yaml");
    }

    private void write(String name, String... files) {
        for (String file : files) {
            contents.put(file, ("name: '" + name + "'\nservices: {web: {image: a}}").getBytes(UTF_8));
        }
    }

    private ProjectIdentity choose(ProjectIdentity.Stacks cluster) throws IOException {
        return ProjectIdentity.choose(
                new MemoryProjectFiles(contents), files -> ComposeLoader.names(input("", files)), cluster);
    }

    /** Returns the name of the loaded project, and its files. */
    private List<String> choice() throws IOException {
        ProjectIdentity identity = choose(stacks::get);
        List<String> result = new ArrayList<>(identity.files());
        result.addFirst(ComposeLoader.load(input(identity.name(), identity.files()), new Diagnostics())
                .name());
        return result;
    }

    private ComposeInput input(String name, List<String> files) throws IOException {
        ProjectFiles directory = new MemoryProjectFiles(contents);
        List<ComposeSource> sources = new ArrayList<>();
        for (String file : files) {
            sources.add(new ComposeSource(file, directory.read(file)));
        }
        return new ComposeInput(name, sources, directory, List.of(), Map.of(), Set.of(), Set.of());
    }
}
