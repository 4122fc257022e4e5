package io.skep.compose.file;

import io.skep.apitypes.stack.StackFiles;
import io.skep.yaml.YamlException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Records the files and variables that a project reads, so that the cluster can store them and nothing else. */
public final class ProjectInputs {
    private static final int CONFIG_BYTES_MAX = 64 << 10;

    private final ComposeInput input;
    private final Map<String, StackFiles.File> read = new TreeMap<>();
    private final Set<String> omitted = new TreeSet<>();
    private final Set<String> variables = new TreeSet<>();
    private final Set<String> profiles = new TreeSet<>();

    ProjectInputs(ComposeInput input) {
        this.input = input;
    }

    void addFile(String path, StackFiles.Kind kind, byte[] content) {
        read.put(key(path), SourceFiles.file(key(path), kind, content));
    }

    /** Records the file of a config or a seccomp profile. */
    public void addConfig(String path, byte[] content) {
        if (content.length > CONFIG_BYTES_MAX) {
            omit(path);
        } else {
            // A mounted .env is still a file of variables, but its mode is part of the spec.
            StackFiles.File file =
                    read.getOrDefault(key(path), SourceFiles.file(key(path), StackFiles.Kind.OTHER, content));
            read.put(
                    file.path(),
                    new StackFiles.File(file.path(), file.kind(), input.files().mode(path), file.content()));
        }
    }

    /** Records a file or directory whose content reaches the cluster in another way. */
    public void omit(String path) {
        ProjectFiles.Kind kind = input.files().kind(path);
        if (kind != ProjectFiles.Kind.MISSING && kind != ProjectFiles.Kind.EMPTY_DIRECTORY) {
            omitted.add(key(path) + (kind == ProjectFiles.Kind.DIRECTORY ? "/" : ""));
        }
    }

    void addVariable(String name) {
        variables.add(name);
    }

    void addProfiles(Set<String> active) {
        profiles.addAll(active);
    }

    private String key(String path) {
        String inside = ProjectPaths.isAbsolute(path) ? input.files().inProject(path) : null;
        return SourceFiles.normalized(Objects.requireNonNullElse(inside, path));
    }

    /** Returns what the project has read so far. */
    StackFiles toFiles(ComposeProject project, String host) {
        for (String section : List.of("secrets", "configs")) {
            for (ComposeNode object : project.root().get(section).members().values()) {
                if (object.get("file").isSet()) {
                    omit(object.get("file").text());
                }
            }
        }
        Map<String, StackFiles.File> files = new TreeMap<>(read);
        List<String> composeFiles = addComposeFiles(files);
        List<String> envFiles = new ArrayList<>();
        for (ComposeSource source : input.variableFiles()) {
            // A file outside the project may also have the variables of other stacks.
            String path = source.content().length == 0 ? null : pathInProject(source);
            if (path != null) {
                envFiles.add(path);
                files.put(path, SourceFiles.file(path, StackFiles.Kind.VARIABLES, source.content()));
            }
        }
        Map<String, String> shell = fromShell(
                project,
                (envFiles.isEmpty() ? List.of(".env") : envFiles)
                        .stream()
                                .map(files::get)
                                .filter(Objects::nonNull)
                                .map(SourceFiles::toSource)
                                .toList());
        if (!shell.isEmpty()) {
            String path = freePath("shell", ".env", files);
            files.put(path, SourceFiles.file(path, StackFiles.Kind.SHELL, SourceFiles.formatVariables(shell)));
        }
        return SourceFiles.withinLimit(new StackFiles(
                new StackFiles.Origin(host, input.files().absolute("."), ""),
                List.copyOf(files.values()),
                composeFiles,
                envFiles,
                omitted.stream().filter(path -> !files.containsKey(path)).toList(),
                profiles.stream().filter(profile -> !profile.isEmpty()).toList(),
                input.ignoredKeys().stream().sorted().toList()));
    }

    /** The paths in these files start at the project directory, so one from elsewhere can get any name there. */
    private List<String> addComposeFiles(Map<String, StackFiles.File> files) {
        List<String> paths = new ArrayList<>();
        for (ComposeSource source : input.sources()) {
            String path = pathInProject(source);
            if (path == null || paths.contains(path)) {
                path = freePath("compose", ".yaml", files);
            }
            paths.add(path);
            files.put(path, SourceFiles.file(path, StackFiles.Kind.COMPOSE, source.content()));
        }
        return paths;
    }

    private static String freePath(String name, String extension, Map<String, ?> files) {
        String path = name + extension;
        for (int number = 2; files.containsKey(path); number++) {
            path = name + "-" + number + extension;
        }
        return path;
    }

    /** Returns null for standard input, a pipe, or a file outside the project. */
    private @Nullable String pathInProject(ComposeSource source) {
        try {
            Path directory =
                    Path.of(input.files().describe(".")).toAbsolutePath().normalize();
            Path file = Path.of(source.name()).toAbsolutePath().normalize();
            String path = file.startsWith(directory)
                    ? SourceFiles.normalized(directory.relativize(file).toString())
                    : null;
            return path != null && input.files().kind(path).isFile() ? path : null;
        } catch (InvalidPathException _) {
            return null;
        }
    }

    /** Returns the variables in use whose values are not those of the stored files. */
    private Map<String, String> fromShell(ComposeProject project, List<ComposeSource> variableFiles) {
        Set<String> names = new TreeSet<>(variables);
        for (String section : List.of("secrets", "configs")) {
            project.services().values().stream()
                    .flatMap(service -> service.get(section).items().stream())
                    .forEach(use -> names.add(project.root()
                            .get(section)
                            .get(use.get("source").text())
                            .get("environment")
                            .text()));
        }
        Map<String, String> known =
                new HashMap<>(Map.of("PWD", input.files().absolute("."), ComposeLoader.PROJECT_NAME, project.name()));
        try {
            known.putAll(ComposeFiles.variables(variableFiles, known, new Diagnostics(), new LoadBudget(), _ -> {}));
        } catch (YamlException _) {
            // The files require a variable of the shell, so all values are kept.
        }
        Map<String, String> shell = new TreeMap<>();
        for (String name : names) {
            String value = project.variables().get(name);
            if (value != null && !value.equals(known.get(name)) && name.matches("[\\w.-]+")) {
                shell.put(name, value);
            }
        }
        return shell;
    }
}
