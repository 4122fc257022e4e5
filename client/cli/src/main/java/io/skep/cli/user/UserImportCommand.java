package io.skep.cli.user;

import io.skep.apitypes.access.AccessRoutes;
import io.skep.apitypes.access.OwnAccess;
import io.skep.certs.CredentialException;
import io.skep.certs.api.ContextFile;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.DockerConfigDirectory;
import io.skep.common.json.JsonView;
import io.skep.provision.apply.DockerContexts;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep user import}: stores the file of {@code skep user add} as a docker context. */
@Command(
        name = "import",
        description = "Set up skep and docker on this computer with the file from \"skep user add\".",
        footer = "skep user import anna.dockercontext",
        mixinStandardHelpOptions = true)
final class UserImportCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Parameters(paramLabel = "FILE", description = "File to import")
    private Path file = Path.of("");

    @Option(names = "--name", paramLabel = "CONTEXT", description = "Name of the context (default: the cluster's name)")
    private @Nullable String name;

    UserImportCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, CredentialException {
        ContextFile imported = ContextFile.read(file);
        String user = imported.identity().name();
        JsonView metadata = JsonView.read(imported.metadata().toByteArray());
        String context = Objects.requireNonNullElse(name, metadata.text("Name"));
        String endpoint = metadata.text("Endpoints", "docker", "Host");
        if (!context.matches("[a-zA-Z0-9][a-zA-Z0-9_.+-]+") || context.equals("default")) {
            throw new IOException(
                    "invalid context name \"" + context
                            + "\": expected two or more letters, digits and _.+-, other than \"default\"; choose one with --name");
        }
        if (!endpoint.startsWith("tcp://")) {
            throw new IOException("invalid address \"" + endpoint + "\" in " + file + ": expected tcp://HOST:PORT");
        }
        new DockerContexts(DockerConfigDirectory.of(terminal.environment()).path(), context)
                .importFile(imported, endpoint);
        terminal.out().println("Created the context " + context + " for " + user + "; you can delete " + file + ".");
        try {
            OwnAccess self = new DaemonClient(terminal, null, context).api().call(AccessRoutes.SELF.at());
            terminal.out().println("Connected to " + endpoint + " as " + self.role() + ".");
        } catch (IOException e) {
            throw new IOException("the context does not work: " + e.getMessage(), e);
        }
        terminal.out()
                .println("If you have other clusters, or use the docker CLI, set DOCKER_CONTEXT=" + context + ".");
        return CommandLine.ExitCode.OK;
    }
}
