package io.skep.cli.user;

import io.skep.apitypes.user.UserRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep user rm}: revokes credentials. */
@Command(
        name = "rm",
        description = {
            "Revoke all files, passkeys, tokens and rules of a user, or one credential.",
            DaemonClient.AWAITS_NODES
        },
        footer = {"skep user rm anna", "skep user rm anna --name phone"},
        mixinStandardHelpOptions = true)
final class UserRemoveCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "USER|ID", description = "User, or ID from skep user ls")
    private String name = "";

    @Option(names = "--name", paramLabel = "NAME", description = "Revoke only this credential; the user keeps the role")
    private @Nullable String credential;

    UserRemoveCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        String target = credential == null ? name : UserDirectory.read(daemon).credentialId(name, credential);
        daemon.api().call(UserRoutes.REMOVE.at(target));
        daemon.awaitApplied("access");
        terminal.out().println("Revoked " + (credential == null ? "" : credential + " of ") + name + ".");
        return CommandLine.ExitCode.OK;
    }
}
