package io.skep.cli.compose;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.service.ServiceResolver;
import io.skep.cli.stack.StackFileOptions;
import io.skep.cli.stack.StackFindings;
import io.skep.cli.stack.StackOutput;
import io.skep.compose.deploy.DockerLogins;
import io.skep.compose.deploy.ExistingStacks;
import io.skep.compose.deploy.RegistryLogins;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.ProjectIdentity;
import java.io.IOException;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The project, the daemon and the output of one {@code skep compose} command. It reads and connects on first use. */
final class ComposeSession implements AutoCloseable {
    private final CommandContext raw;
    private final CommandContext terminal;
    private final ComposeOptions options;
    private final DaemonClient daemon;
    private final StackFileOptions files;
    private final Set<Diagnostic> reported = new HashSet<>();
    private Map<String, String> variables;
    private @Nullable StackApi api;
    private String name;
    private ProjectIdentity.Stacks stacks;
    private RegistryLogins logins;
    private boolean usesDependencies = true;

    ComposeSession(CommandContext raw, ComposeOptions options, DaemonClient daemon) {
        this.raw = raw;
        this.terminal = raw.escaping();
        this.options = options;
        this.daemon = daemon;
        this.variables = raw.environment();
        this.name = options.name;
        this.stacks = new ExistingStacks(daemon::connect);
        this.logins = new DockerLogins(raw.environment());
        List<String> variableFiles = options.variableFiles.isEmpty()
                        && !variable("COMPOSE_ENV_FILES").isEmpty()
                ? List.of(variable("COMPOSE_ENV_FILES").split(",", -1))
                : options.variableFiles;
        this.files = new StackFileOptions(options.files, options.directory, variableFiles)
                .asCompose(options.name, options.profiles, options.ignored, !isEnabled("COMPOSE_DISABLE_ENV_FILE"));
    }

    /** Returns streams that escape control characters. */
    CommandContext terminal() {
        return terminal;
    }

    CommandContext rawTerminal() {
        return raw;
    }

    DaemonClient daemon() {
        return daemon;
    }

    StackApi api() {
        if (api == null) {
            api = new StackApi(daemon::connect);
        }
        return api;
    }

    /** Lets a verb that only reads the files work without a cluster. */
    void allowOffline() {
        stacks = new ExistingStacks(daemon::connect).ifReachable();
    }

    /** Sets whether the verb may deploy the dependencies of its services. If not, they need no {@code env_file}. */
    void usesDependencies(boolean uses) {
        usesDependencies = uses;
    }

    /** Returns the name of the project's stack. With {@code -p} or {@code COMPOSE_PROJECT_NAME}, it needs no files. */
    String name() throws IOException {
        if (name.isEmpty()) {
            String found = files.projectName(terminal.environment(), stacks);
            if (found == null) {
                throw noFiles();
            }
            name = found;
        }
        return name;
    }

    /**
     * Returns whether a verb that also works without files should read them. As in Compose, {@code -p} without
     * {@code -f} means the deployed project, whatever this directory holds.
     */
    boolean hasFiles() throws IOException {
        return (options.name.isEmpty() || !options.files.isEmpty()) && files.exist(terminal.environment());
    }

    /** Reads the files, with the profiles of these services active too. Fails if the files lack one of them. */
    ComposeProject project(List<String> services) throws IOException, InterruptedException {
        return report(false, diagnostics -> project(services, diagnostics));
    }

    ComposeProject project(List<String> services, Diagnostics diagnostics) throws IOException {
        ComposeProject project = ComposeLoader.load(input(diagnostics), services, usesDependencies, diagnostics);
        name = project.name();
        variables = project.variables();
        requireServices(project, services);
        return project;
    }

    static void requireServices(ComposeProject project, Collection<String> services) throws IOException {
        for (String service : services) {
            if (!project.services().containsKey(service)) {
                throw new IOException("no such service: " + service + "; the files have "
                        + String.join(", ", project.services().keySet()));
            }
        }
    }

    ComposeInput input(Diagnostics diagnostics) throws IOException {
        if (!files.exist(terminal.environment())) {
            throw noFiles();
        }
        return files.input(terminal.environment(), stacks, diagnostics);
    }

    private static IOException noFiles() {
        return new IOException("no configuration file provided: found no compose.yaml or docker-compose.yml here or in"
                + " a directory above; name a file with -f");
    }

    /** Runs a step, and prints the findings that no earlier step had. */
    <T> T report(boolean withNotes, StackFindings.Step<T> step) throws IOException, InterruptedException {
        return StackFindings.report(
                terminal.err(),
                finding -> (finding.severity() != Diagnostic.Severity.NOTE
                                || (withNotes && !isQuiet() && !isForStackDeploy(finding)))
                        && reported.add(finding),
                step);
    }

    private static boolean isForStackDeploy(Diagnostic note) {
        return note.key().matches(".*\\.depends_on\\..*\\.restart");
    }

    /** Returns the login for an image's registry. Most images need none, so an unreadable one is only a warning. */
    String login(String image) {
        try {
            return logins.headerFor(image);
        } catch (IOException e) {
            progress("WARNING: continuing without registry logins: " + e.getMessage());
            logins = RegistryLogins.NONE;
            return "";
        }
    }

    /** Lists the cluster's services, to resolve names among them. */
    ServiceResolver resolver() throws IOException {
        return new ServiceResolver(api(), name());
    }

    /** Begins the deployment of these services of the files, or of all active ones if there are none. */
    ProjectDeployment deployment(List<String> services) {
        return new ProjectDeployment(this, services);
    }

    /**
     * Returns a variable of the environment or, once the project has been read, of its {@code .env}; empty if unset.
     */
    String variable(String key) {
        return variables.getOrDefault(key, "");
    }

    boolean isEnabled(String variable) {
        return variable(variable).strip().matches("(?i)1|t|true|y");
    }

    DifferenceNotes differences() {
        return new DifferenceNotes(this::progress);
    }

    boolean dryRun() {
        return options.dryRun;
    }

    void silence() {
        options.progress = ComposeOptions.Progress.QUIET;
    }

    boolean isQuiet() {
        return options.progress == null
                ? variable("COMPOSE_PROGRESS").equals("quiet")
                : options.progress == ComposeOptions.Progress.QUIET;
    }

    boolean usesColors() {
        String when = options.noAnsi ? "never" : options.ansi == null ? variable("COMPOSE_ANSI") : options.ansi.name();
        return when.equalsIgnoreCase("always")
                || (!when.equalsIgnoreCase("never") && variable("NO_COLOR").isEmpty() && CommandContext.hasTerminal());
    }

    /** Prints a line of progress, by default on standard error. Warnings also appear in quiet mode. */
    void progress(String line) {
        if (!isQuiet() || line.startsWith("WARNING")) {
            new StackOutput(isEnabled("COMPOSE_STATUS_STDOUT") ? terminal : terminal.withOutputOnError()).print(line);
        }
    }

    @Override
    public void close() {
        if (api != null) {
            api.close();
        }
    }
}
