package io.skep.cli.user;

import io.skep.apitypes.user.CredentialName;
import io.skep.apitypes.user.UserRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep user rename}: names a credential. */
@Command(
        name = "rename",
        description = "Rename a file, passkey or token of a user.",
        footer = "skep user rename anna passkey-k3x9 phone",
        mixinStandardHelpOptions = true)
final class UserRenameCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(index = "0", paramLabel = "USER", description = "Name of the user")
    private String user = "";

    @Parameters(index = "1", paramLabel = "CREDENTIAL", description = "Name or ID from skep user ls")
    private String credential = "";

    @Parameters(index = "2", paramLabel = "NAME", description = "New name of the credential")
    private String name = "";

    UserRenameCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        String id = UserDirectory.read(daemon).credentialId(user, credential);
        daemon.api().call(UserRoutes.RENAME.at(id).withBody(new CredentialName(name)));
        terminal.out().println("Renamed " + credential + " of " + user + ".");
        return CommandLine.ExitCode.OK;
    }
}
