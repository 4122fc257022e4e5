package io.skep.cli.service;

import io.skep.cli.command.CommandContext;
import io.skep.cli.stack.StackFileOptions;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Compose's options that select a project, whose stack gives short service names their meaning. */
public final class ProjectOptions {
    @Option(
            names = {"-p", "--project-name"},
            paramLabel = "STACK",
            description = "Name of the stack (default: the one that skep stack deploy takes from the Compose files)")
    private String name = "";

    @Option(
            names = {"--file", "--compose-file"},
            paramLabel = "FILE",
            description = "Compose file of the project; before the command, also -f")
    private List<String> files = new ArrayList<>();

    @Option(names = "--project-directory", paramLabel = "DIR", description = "Directory of the project")
    private @Nullable Path directory;

    @Option(names = "--env-file", paramLabel = "FILE", description = "File of variables to read instead of .env")
    private List<String> variableFiles = new ArrayList<>();

    /** Returns the name of the project's stack, or null outside a project. */
    public @Nullable String stack(CommandContext terminal) throws IOException {
        return name.isEmpty()
                ? new StackFileOptions(files, directory, variableFiles).projectName(terminal.environment())
                : name;
    }

    /** Lists the cluster's services, to resolve names among them. */
    public ServiceResolver resolver(CommandContext terminal, ApiClient api) throws IOException {
        return new ServiceResolver(api, stack(terminal));
    }
}
