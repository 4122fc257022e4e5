package io.skep.cli.service;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.ApiObjects;
import io.skep.cli.stack.StackFileOptions;
import io.skep.cli.stack.UndeployedEdits;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.ExistingStacks;
import io.skep.http.ApiClient;
import io.skep.http.EngineConnection;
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
    public @Nullable String stack(CommandContext terminal, EngineConnection.Dialer daemon) throws IOException {
        if (name.isEmpty() && !terminal.isLocal()) {
            return null;
        }
        return name.isEmpty()
                ? new StackFileOptions(files, directory, variableFiles)
                        .projectName(terminal.environment(), new ExistingStacks(daemon))
                : name;
    }

    /** Says which of these services differ from the project's files, which a command does not use. */
    public void noteDifferences(CommandContext terminal, ApiClient api, List<ServiceTarget> targets, String advice) {
        List<String> changed = UndeployedEdits.find(
                terminal,
                api,
                new StackFileOptions(files, directory, variableFiles),
                targets.stream().map(ServiceTarget::name).toList());
        if (!changed.isEmpty()) {
            terminal.err()
                    .println("WARNING: the project's files differ from the deployed " + String.join(", ", changed)
                            + ", and this command uses the deployed version; " + advice);
        }
    }

    /** Returns the full name of a service, or the ID of a task, for a command that has no project options. */
    public static @Nullable String reference(CommandContext terminal, ApiClient api, String name) throws IOException {
        ServiceTarget target = new ProjectOptions().resolver(terminal, api).find(name);
        JsonView task = target == null ? null : target.task();
        return target == null ? null : task == null ? target.name() : task.text("ID");
    }

    /** Returns the full name of a service, or else the name as given. A full name wins over the project's. */
    public static String serviceName(CommandContext terminal, ApiClient api, String name) throws IOException {
        if (api.find(ApiObjects.path("service", name)).has("ID")) {
            return name;
        }
        ServiceTarget target = new ProjectOptions().resolver(terminal, api).find(name);
        return target == null ? name : target.name();
    }

    /** Lists the cluster's services, to resolve names among them. */
    public ServiceResolver resolver(CommandContext terminal, ApiClient api) throws IOException {
        return new ServiceResolver(api, stack(terminal, api::connect));
    }
}
