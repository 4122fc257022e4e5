package io.skep.cli.registry;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.SecretInput;
import io.skep.cli.engine.ApiCommand;
import io.skep.compose.deploy.DockerLogins;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep registry login}: stores a login where the docker CLI does. */
@Command(
        name = "login",
        description = {
            "Store the login for a private registry on this computer, for --with-registry-auth.",
            "Prompts for the password, or reads it from standard input. The daemon checks it with the registry."
        },
        footer = "skep registry login ghcr.io --username ann",
        mixinStandardHelpOptions = true)
final class RegistryLoginCommand extends ApiCommand {
    @Parameters(arity = "0..1", paramLabel = "REGISTRY", description = "Registry (default: docker.io)")
    private String registry = "docker.io";

    @Option(
            names = {"-u", "--username"},
            paramLabel = "NAME",
            required = true,
            description = "User name")
    private String user = "";

    RegistryLoginCommand(CommandContext terminal) {
        super(terminal);
    }

    @Override
    protected void run(ApiClient api) throws IOException {
        String password = SecretInput.ask(terminal, "Password");
        String server = DockerLogins.server(registry);
        api.post("/auth", Map.of("username", user, "password", password, "serveraddress", server));
        print("Stored the login, unencrypted, in "
                + new DockerLogins(terminal.environment()).store(server, user, password) + ".");
    }
}
