package io.skep.cli.stack;

import io.skep.compose.deploy.CommandSites;
import io.skep.compose.deploy.ServiceSelection;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackPlanner;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.ComposeFiles;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.LocalProjectFiles;
import io.skep.compose.file.ProjectFiles;
import io.skep.compose.file.ProjectIdentity;
import io.skep.compose.file.ProjectIdentity.Stacks;
import io.skep.compose.file.ProjectPaths;
import io.skep.compose.spec.BindOptions;
import io.skep.compose.spec.CommandSite;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The options that say which Compose files make a stack, and how to read them. */
public final class StackFileOptions {
    private static final Path HERE = Path.of("");

    @Parameters(
            paramLabel = "NAME",
            arity = "0..1",
            description = "Name of the stack (default: name in the file, or its directory)")
    private String name = "";

    @Option(
            names = {"-c", "--compose-file"},
            paramLabel = "FILE",
            split = ",",
            description = "Compose file, or - for standard input; later ones override earlier ones"
                    + " (default: COMPOSE_FILE, or compose.yaml or docker-compose.yml, with its override file)")
    private List<String> files = new ArrayList<>();

    @Option(
            names = "--project-directory",
            paramLabel = "DIR",
            description = "Base of relative paths, with the .env file (default: directory of the first file)")
    private @Nullable Path directory;

    @Option(names = "--env-file", paramLabel = "FILE", description = "File of variables to read instead of .env")
    private List<String> variableFiles = new ArrayList<>();

    @Option(
            names = "--profile",
            paramLabel = "PROFILE",
            split = ",",
            description = "Profile to activate, or * for all (default: COMPOSE_PROFILES)")
    private List<String> profiles = new ArrayList<>();

    @Option(
            names = "--ignore",
            paramLabel = "KEY",
            split = ",",
            description = "Key to leave out, such as cpu_shares, or web.cpu_shares for one service")
    private List<String> ignored = new ArrayList<>();

    @Option(
            names = "--relative-binds",
            paramLabel = "MODE",
            description =
                    "Bind mounts of relative paths: ship sends the files to the nodes (default); config turns files"
                            + " into configs; volume also turns directories into empty pinned volumes; host mounts the same"
                            + " absolute paths on the nodes")
    private RelativeBinds binds = RelativeBinds.SHIP;

    @Option(
            names = "--overwrite",
            paramLabel = "PATH",
            description = "Mounted file or directory whose content replaces that in its volume; the old data is kept")
    private List<String> overwrite = new ArrayList<>();

    private boolean searchesParents;
    private boolean readsDotEnv = true;

    /** Standard input and pipes can be read only once. */
    private final Map<String, ComposeSource> contents = new HashMap<>();

    StackFileOptions() {}

    public StackFileOptions(List<String> files, @Nullable Path directory, List<String> variableFiles) {
        this.files = files;
        this.directory = directory;
        this.variableFiles = variableFiles;
    }

    /** Takes the options of {@code skep compose}, which also finds the files in a directory above. */
    public StackFileOptions asCompose(String name, List<String> profiles, List<String> ignored, boolean readsDotEnv) {
        this.name = name;
        this.profiles = profiles;
        this.ignored = ignored;
        this.readsDotEnv = readsDotEnv;
        this.searchesParents = true;
        return this;
    }

    /** Returns the name under which the files are deployed, or null if there are none. They need not be complete. */
    public @Nullable String projectName(Map<String, String> environment, Stacks stacks) throws IOException {
        if (!exist(environment) && (directory == null || searchesParents)) {
            String given = variablesOutsideProject(environment).getOrDefault(ComposeLoader.PROJECT_NAME, "");
            return given.isEmpty() ? null : given;
        }
        Diagnostics diagnostics = new Diagnostics();
        return ComposeLoader.name(input(environment, stacks, diagnostics), diagnostics);
    }

    /** Returns whether any Compose file is named or found. */
    public boolean exist(Map<String, String> environment) throws IOException {
        return !files.isEmpty()
                || defaultDirectory() != null
                || !ComposeFiles.listed(variablesOutsideProject(environment), File.pathSeparator)
                        .isEmpty();
    }

    private Map<String, String> variablesOutsideProject(Map<String, String> environment) throws IOException {
        try {
            return ComposeFiles.variables(
                    new LocalProjectFiles(start()), variableSources(), environment, new Diagnostics());
        } catch (ComposeException e) {
            // This .env belongs to some other program.
            return environment;
        }
    }

    private Path start() {
        return Objects.requireNonNullElse(directory, HERE);
    }

    private List<ComposeSource> variableSources() throws IOException {
        return variableFiles.isEmpty() && !readsDotEnv
                ? List.of(new ComposeSource(".env", new byte[0]))
                : read(variableFiles);
    }

    /** Reads the files, with the profiles of these services active too. */
    ComposeProject load(Map<String, String> environment, Stacks stacks, List<String> services, Diagnostics diagnostics)
            throws IOException {
        return ComposeLoader.load(input(environment, stacks, diagnostics), services, diagnostics);
    }

    public ComposeInput input(Map<String, String> environment, Stacks stacks, Diagnostics diagnostics)
            throws IOException {
        ProjectFiles start = new LocalProjectFiles(start());
        Map<String, String> variables = files.isEmpty()
                ? ComposeFiles.variables(start, variableSources(), environment, diagnostics)
                : environment;
        List<String> listed = files.isEmpty() ? ComposeFiles.listed(variables, File.pathSeparator) : List.of();
        List<String> named = listed.isEmpty() ? files : located(listed, start);
        ProjectFiles home = named.isEmpty() ? defaultDirectory() : null;
        if (named.isEmpty() && home == null) {
            throw new IOException("found no compose.yaml or docker-compose.yml; name a file with -c");
        }
        UnaryOperator<List<String>> paths = defaults ->
                home == null ? named : defaults.stream().map(home::describe).toList();
        ProjectIdentity identity = ProjectIdentity.choose(
                home, defaults -> ComposeLoader.names(input(name, paths.apply(defaults), variables)), stacks);
        return input(name.isEmpty() ? identity.name() : name, paths.apply(identity.files()), variables);
    }

    private ComposeInput input(String stack, List<String> paths, Map<String, String> variables) throws IOException {
        // A pipe, as from <(envsubst), is in no project's directory.
        Path first = Path.of(paths.getFirst());
        Path parent = Files.isRegularFile(first) && !first.startsWith("/dev") ? first.getParent() : null;
        Path base = directory != null ? directory : Objects.requireNonNullElse(parent, HERE);
        return new ComposeInput(
                stack,
                read(paths),
                new LocalProjectFiles(base),
                variableSources(),
                variables,
                Set.copyOf(profiles),
                Set.copyOf(ignored));
    }

    /** Converts a project for the cluster's present stack: these services, or all if there are none. */
    StackModel convert(StackApi api, ComposeProject project, List<String> services, Diagnostics diagnostics)
            throws IOException {
        DeployedStack deployed = StackPlanner.deployed(api, project.name());
        ServiceSelection.checkName(api, project, deployed, diagnostics);
        CommandSite site = CommandSites.locate(api, project, deployed, false, diagnostics);
        return ServiceSelection.narrow(convert(project, deployed, site, diagnostics), services, deployed, diagnostics);
    }

    StackModel convert(ComposeProject project, DeployedStack deployed, CommandSite site, Diagnostics diagnostics)
            throws IOException {
        if (!overwrite.isEmpty() && binds != RelativeBinds.SHIP) {
            throw new IOException("--overwrite applies to shipped files; remove --relative-binds");
        }
        Set<String> paths =
                overwrite.stream().map(path -> ProjectPaths.resolve(".", path)).collect(Collectors.toSet());
        return StackConverter.convert(project, new BindOptions(binds, paths, site), deployed, diagnostics);
    }

    /** Compose resolves the listed files against the working directory, also if the project's is another. */
    private static List<String> located(List<String> listed, ProjectFiles start) throws IOException {
        ProjectFiles here = new LocalProjectFiles(HERE);
        ProjectFiles base = start.kind(listed.getFirst()) == ProjectFiles.Kind.MISSING
                        && here.kind(listed.getFirst()) != ProjectFiles.Kind.MISSING
                ? here
                : start;
        ComposeFiles.requireListed(base, listed);
        return listed.stream()
                .map(path -> path.equals("-") ? path : base.describe(path))
                .toList();
    }

    private @Nullable ProjectFiles defaultDirectory() {
        for (Path path = start();
                path != null;
                path = path.toAbsolutePath().normalize().getParent()) {
            ProjectFiles candidate = new LocalProjectFiles(path);
            if (!ComposeFiles.defaults(candidate).isEmpty()) {
                return candidate;
            } else if (!searchesParents) {
                break;
            }
        }
        return null;
    }

    private List<ComposeSource> read(List<String> paths) throws IOException {
        List<ComposeSource> sources = new ArrayList<>();
        for (String path : paths) {
            ComposeSource source = contents.get(path);
            if (source == null) {
                source = path.equals("-")
                        ? new ComposeSource("stdin", System.in.readNBytes(ComposeSource.BYTES_MAX + 1))
                        : new ComposeSource(path, new LocalProjectFiles(HERE).read(path));
                contents.put(path, source);
            }
            sources.add(source);
        }
        return sources;
    }
}
