package io.skep.compose.file;

import io.skep.compose.file.Diagnostic.Severity;
import io.skep.yaml.YamlException;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Chooses the Compose files of a project for which the user has named none. */
public final class ComposeFiles {
    public static final String VARIABLE = "COMPOSE_FILE";
    public static final int COUNT_MAX = 100;

    /** Docker Compose's order of preference, for the main file and for its override. */
    private static final List<List<String>> DEFAULT_NAMES = List.of(
            List.of("compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"),
            List.of(
                    "compose.override.yml",
                    "compose.override.yaml",
                    "docker-compose.override.yml",
                    "docker-compose.override.yaml"));

    private ComposeFiles() {}

    /** Returns the default file of a directory and its override file, or none if the first is missing. */
    public static List<String> defaults(ProjectFiles directory) {
        return defaults(name -> directory.kind(name).isFile());
    }

    /** The same for a directory that has the matching files. */
    public static List<String> defaults(Predicate<String> exists) {
        return choose(exists, UnaryOperator.identity());
    }

    /** Returns what Skep chose up to release 0.5.0, which preferred {@code .yaml} everywhere. */
    static List<String> formerDefaults(ProjectFiles directory) {
        return choose(name -> directory.kind(name).isFile(), Stream::sorted);
    }

    private static List<String> choose(Predicate<String> exists, UnaryOperator<Stream<String>> order) {
        return DEFAULT_NAMES.getFirst().stream().noneMatch(exists)
                ? List.of()
                : DEFAULT_NAMES.stream()
                        .flatMap(names ->
                                order.apply(names.stream()).filter(exists).limit(1))
                        .toList();
    }

    /**
     * Returns the variables that apply before the files are chosen. As in Compose, they also win over the {@code .env}
     * beside a file in another directory.
     *
     * @param variableFiles read instead of the directory's {@code .env}, if there are any
     */
    public static Map<String, String> variables(
            ProjectFiles directory,
            List<ComposeSource> variableFiles,
            Map<String, String> environment,
            Diagnostics diagnostics)
            throws IOException {
        List<ComposeSource> sources =
                variableFiles.isEmpty() && directory.kind(".env").isFile()
                        ? List.of(new ComposeSource(directory.describe(".env"), directory.readDecrypted(".env")))
                        : variableFiles;
        try {
            return variables(sources, environment, diagnostics, new LoadBudget(), _ -> {});
        } catch (YamlException e) {
            diagnostics.add(Severity.ERROR, e.position(), "", e.reason());
            throw new ComposeException(diagnostics.all());
        }
    }

    /** Merges files of variables, of which later ones win, with an environment that wins over them. */
    static Map<String, String> variables(
            List<ComposeSource> sources,
            Map<String, String> environment,
            Diagnostics diagnostics,
            LoadBudget budget,
            Consumer<String> used)
            throws YamlException {
        Map<String, String> variables = new HashMap<>();
        Function<String, @Nullable String> lookup = name -> {
            used.accept(name);
            return environment.getOrDefault(name, variables.get(name));
        };
        for (ComposeSource source : sources) {
            variables.putAll(new DotEnv(source, lookup, diagnostics, budget).parse(false));
        }
        variables.putAll(environment);
        return variables;
    }

    /**
     * Returns the files that {@value #VARIABLE} lists.
     *
     * @param defaultSeparator applies unless {@code COMPOSE_PATH_SEPARATOR} is set
     */
    public static List<String> listed(Map<String, String> variables, String defaultSeparator) throws IOException {
        String separator = variables.getOrDefault("COMPOSE_PATH_SEPARATOR", "");
        List<String> paths = Stream.of(variables
                        .getOrDefault(VARIABLE, "")
                        .split(Pattern.quote(separator.isEmpty() ? defaultSeparator : separator), -1))
                .map(String::strip)
                .filter(path -> !path.isEmpty())
                .toList();
        if (paths.size() > COUNT_MAX) {
            throw new IOException(VARIABLE + " exceeds the limit of " + COUNT_MAX + " files");
        }
        return paths;
    }

    /** Fails if a file that {@value #VARIABLE} lists is missing. */
    public static void requireListed(ProjectFiles directory, List<String> paths) throws IOException {
        for (String path : paths) {
            if (!path.equals("-") && directory.kind(path) == ProjectFiles.Kind.MISSING) {
                throw new IOException(VARIABLE + " names " + directory.describe(path) + ", which does not exist; "
                        + (path.matches(".+[:;,].+")
                                ? "if those are several files, set COMPOSE_PATH_SEPARATOR"
                                : "correct the variable, or name the files with --compose-file"));
            }
        }
    }
}
