package io.skep.compose.adopt;

import io.skep.common.json.JsonView;
import io.skep.common.text.ShellWords;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.ComposeFiles;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostics;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The files from which Compose reads a project on its host.
 *
 * @param files the Compose files; empty for the default ones
 * @param variableFiles read instead of {@code .env}, if there are any
 */
record ProjectSources(HostProjectFiles host, List<String> files, List<String> variableFiles) {
    private static final String LABEL = "com.docker.compose.project.";

    /** Returns the files that a container's labels name, as far as they still exist. */
    static ProjectSources of(ProjectShell shell, JsonView container) throws IOException {
        String directory = DockerSnapshot.label(container, LABEL + "working_dir");
        // Old versions of Compose record none, and one that ran on Windows names a drive.
        HostProjectFiles host = new HostProjectFiles(shell, directory.startsWith("/") ? directory : "/");
        List<String> variables = existing(host, DockerSnapshot.label(container, LABEL + "environment_file"));
        ProjectSources defaults =
                new ProjectSources(host, List.of(), variables.equals(List.of(".env")) ? List.of() : variables);
        List<String> files = existing(host, DockerSnapshot.label(container, LABEL + "config_files"));
        return files.equals(defaults.paths()) ? defaults : new ProjectSources(host, files, defaults.variableFiles());
    }

    /** Compose 1 records paths as they were typed, relative to an unknown directory. */
    private static List<String> existing(HostProjectFiles host, String label) {
        return Stream.of(label.split(",", -1))
                .filter(path -> !path.isEmpty() && !path.matches("/(dev|proc)/.*"))
                .map(path -> path.startsWith("/") || host.kind(path).isFile() ? path : path.replaceFirst(".*/", ""))
                .filter(path -> host.kind(path).isFile())
                .map(path -> shortened(host, path))
                .toList();
    }

    private static String shortened(HostProjectFiles host, String path) {
        return Objects.requireNonNullElse(host.inProject(path), host.absolute(path))
                .replaceFirst("^\\./", "");
    }

    String directory() {
        return host.absolute(".");
    }

    /** Returns the Compose files; none if they are missing. */
    List<String> paths() throws IOException {
        if (!files.isEmpty() || directory().equals("/")) {
            return files;
        }
        List<String> listed;
        try {
            listed = ComposeFiles.listed(
                    ComposeFiles.variables(host, read(variableFiles), Map.of(), new Diagnostics()), ":");
        } catch (ComposeException e) {
            // Loading the project reports it.
            listed = List.of();
        }
        return listed.isEmpty() ? ComposeFiles.defaults(host) : existing(host, String.join(",", listed));
    }

    ComposeInput input(String name, Map<String, String> variables) throws IOException {
        List<ComposeSource> sources = read(paths());
        if (sources.isEmpty()) {
            throw new IOException(directory() + " has no Compose file");
        }
        Map<String, String> environment = new HashMap<>(variables);
        environment.put("PWD", directory());
        environment.put("HOME", host.home());
        return new ComposeInput(name, sources, host, read(variableFiles), environment, Set.of(), Set.of());
    }

    private List<ComposeSource> read(List<String> paths) throws IOException {
        List<ComposeSource> sources = new ArrayList<>();
        for (String path : paths) {
            sources.add(new ComposeSource(host.describe(path), host.read(path)));
        }
        return sources;
    }

    /** Returns the command that reads these files in the project's directory. */
    String command(ComposeProject project) {
        List<String> words = new ArrayList<>(List.of("skep", "compose"));
        if (!project.name().equals(project.defaultName())) {
            Collections.addAll(words, "-p", project.name());
        }
        if (!files.isEmpty() && files.getFirst().contains("/")) {
            Collections.addAll(words, "--project-directory", ".");
        }
        files.forEach(file -> Collections.addAll(words, "-f", file));
        variableFiles.forEach(file -> Collections.addAll(words, "--env-file", file));
        return words.stream().map(ShellWords::quote).collect(Collectors.joining(" "));
    }
}
