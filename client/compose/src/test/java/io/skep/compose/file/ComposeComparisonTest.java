package io.skep.compose.file;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.common.json.JsonView;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** Compares every value of a loaded project with the output of the real {@code docker compose config}. */
class ComposeComparisonTest {
    private static final Path COMPOSE = Path.of(System.getProperty("skep.newer.docker", "/var/cache/skep-tests/docker"))
            .resolveSibling("docker-compose/bin/docker-compose");
    private static final Path PROJECTS = Path.of("src/test/resources/projects").toAbsolutePath();
    private static final Map<String, String> ENVIRONMENT = Map.of("HOME", "/home/user");

    /** The values that Compose writes out, and Skep leaves implicit. */
    private static final Pattern DEFAULTS = Pattern.compile(String.join(
            "|",
            ".*\\.ports\\.\\d+\\.(mode=ingress|protocol=tcp)",
            ".*\\.depends_on\\.[^=]+\\.(condition=service_started|required=true)",
            ".*\\.build\\.dockerfile=Dockerfile",
            "services\\.[^=]+\\.networks\\.default=",
            ".*\\.(read_only|privileged|tty|stdin_open|external|internal)=false",
            "(networks|volumes|secrets|configs)\\.(?<key>.+)\\.name=(app_)?\\k<key>",
            ".*\\.secrets\\.\\d+\\.target=/run/secrets/[^/]+"));

    private static final Pattern PATHS = Pattern.compile(".*\\.(volumes\\.\\d+\\.source|build\\.context|file)");

    @BeforeEach
    void requireCompose() {
        assumeTrue(Files.exists(COMPOSE), "Compose is missing; bin/test installs it if micromamba is on the PATH");
    }

    @Test
    void shortSyntaxAndVariables() throws Exception {
        assertSame(Set.of(), PROJECTS.resolve("syntax/compose.yaml"));
    }

    @Test
    void profiles() throws Exception {
        assertSame(Set.of("debug"), PROJECTS.resolve("syntax/compose.yaml"));
    }

    @Test
    void overridesIncludeAndExtends() throws Exception {
        assertSame(Set.of(), PROJECTS.resolve("merged/compose.yaml"), PROJECTS.resolve("merged/compose.override.yaml"));
    }

    @Test
    void severalDocumentsAndOctalEscapes() throws Exception {
        assertSame(Set.of(), PROJECTS.resolve("documents/compose.yaml"));
    }

    @Test
    void composeReadsThePrintedProject(@TempDir Path directory) throws Exception {
        ComposeProject project =
                TestProjects.load("services: {a: {image: a}, b: {image: b, depends_on: [a]}}", new Diagnostics());

        assertSame(Set.of(), Files.writeString(directory.resolve("compose.yaml"), project.toYaml()));
    }

    @Test
    @EnabledIfSystemProperty(
            named = "skep.compose.corpus",
            matches = ".+",
            disabledReason = "needs a collection of Compose files; see bin/trial compose-corpus")
    void corpus() throws Exception {
        int valid = 0;
        int different = 0;
        try (Stream<Path> all = Files.walk(Path.of(System.getProperty("skep.compose.corpus")))) {
            for (Path file : all.filter(each -> each.getFileName().toString().matches(".*compose.*\\.ya?ml"))
                    .sorted()
                    .toList()) {
                JsonView expected = compose(Set.of(), file);
                if (expected.value() != null) {
                    valid++;
                    List<String> differences = differences(expected, Set.of(), file);
                    different += differences.isEmpty() ? 0 : 1;
                    differences.forEach(line -> System.out.println("compose-corpus: " + file + ": " + line));
                }
            }
        }
        System.out.println("compose-corpus: " + (valid - different) + " of " + valid + " files read as in Compose");
        assertThat(valid).isPositive();
        assertThat(different).isLessThanOrEqualTo(valid / 20);
    }

    private static void assertSame(Set<String> profiles, Path... files) throws Exception {
        JsonView expected = compose(profiles, files);
        assertThat(expected.fields("services"))
                .as("the services that Compose reads")
                .isNotEmpty();
        assertThat(differences(expected, profiles, files)).isEmpty();
    }

    /** Returns an empty view if Compose rejects the files. */
    private static JsonView compose(Set<String> profiles, Path... files) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(COMPOSE.toString(), "-p", "app"));
        Stream.of(files).forEach(file -> command.addAll(List.of("-f", file.toString())));
        profiles.forEach(profile -> command.addAll(List.of("--profile", profile)));
        command.addAll(List.of("config", "--format", "json"));
        ProcessBuilder builder = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.DISCARD);
        builder.environment().clear();
        builder.environment().putAll(ENVIRONMENT);
        Process process = builder.start();
        byte[] output = process.getInputStream().readAllBytes();
        return process.waitFor() == 0 ? JsonView.read(output) : JsonView.EMPTY;
    }

    private static List<String> differences(JsonView compose, Set<String> profiles, Path... files) throws IOException {
        ProjectFiles directory = new LocalProjectFiles(Objects.requireNonNull(files[0].getParent()));
        List<ComposeSource> sources = new ArrayList<>();
        for (Path file : files) {
            sources.add(new ComposeSource(file.toString(), Files.readAllBytes(file)));
        }
        ComposeProject project;
        try {
            project = load(sources, directory, profiles);
        } catch (ComposeException e) {
            return List.of(String.valueOf(e.getMessage()));
        }
        Map<String, String> expected = new TreeMap<>();
        Map<String, String> actual = new TreeMap<>();
        flatten("", compose.value(), expected);
        flatten("", project.document(), actual);
        actual.replaceAll((path, value) ->
                PATHS.matcher(path).matches() && value.startsWith(".") ? directory.absolute(value) : value);
        List<String> differences = new ArrayList<>();
        Stream.concat(expected.keySet().stream(), actual.keySet().stream())
                .distinct()
                .forEach(path -> {
                    if (!Objects.equals(expected.get(path), actual.get(path))) {
                        differences.add(path + ": Compose has " + expected.get(path) + ", Skep " + actual.get(path));
                    }
                });
        List<ComposeSource> printed =
                List.of(new ComposeSource("printed", project.toYaml().getBytes(UTF_8)));
        if (!load(printed, directory, Set.of()).toYaml().equals(project.toYaml())) {
            differences.add("the printed project reads differently");
        }
        return differences;
    }

    private static ComposeProject load(List<ComposeSource> sources, ProjectFiles files, Set<String> profiles)
            throws ComposeException {
        return ComposeLoader.load(
                new ComposeInput("app", sources, files, List.of(), ENVIRONMENT, profiles, Set.of()), new Diagnostics());
    }

    private static void flatten(String path, @Nullable Object value, Map<String, String> into) {
        if (path.matches("x-.*|services\\.[^.]+\\.(profiles|label_file)")) {
            return;
        }
        // Names matter even without settings.
        if (path.matches("services\\.[^.]+\\.(networks|depends_on)\\.[^.]+")) {
            put(path, "", into);
        }
        switch (value) {
            case null -> {
                if (path.contains(".labels.")) {
                    put(path, "", into);
                }
            }
            case Map<?, ?> map ->
                map.forEach((name, each) -> flatten(ComposeNode.join(path, name.toString()), each, into));
            case List<?> list -> {
                for (int i = 0; i < list.size(); i++) {
                    flatten(path + "." + i, list.get(i), into);
                }
            }
            case Number number
            when path.matches(".*\\.ulimits\\.[a-z]+") -> flatten(path, Map.of("soft", number, "hard", number), into);
            case Number mode when path.endsWith(".mode") -> put(path, "0" + Long.toOctalString(mode.longValue()), into);
            // Skep keeps a final slash, as docker stack deploy does.
            case String target when path.endsWith(".target") -> put(path, target.replaceFirst("/$", ""), into);
            case BigDecimal number -> put(path, number.stripTrailingZeros().toPlainString(), into);
            default -> put(path, value.toString(), into);
        }
    }

    private static void put(String path, String value, Map<String, String> into) {
        if (!DEFAULTS.matcher(path + "=" + value).matches()) {
            into.put(path, value);
        }
    }
}
