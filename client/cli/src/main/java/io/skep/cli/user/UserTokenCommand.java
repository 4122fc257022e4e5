package io.skep.cli.user;

import io.skep.apitypes.user.IssuedToken;
import io.skep.apitypes.user.UserRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep user token}: creates a token for one app. */
@Command(
        name = "token",
        description = "Print a header with which a phone app or a script passes the login of one name.",
        footer = "skep user token anna photos.home",
        mixinStandardHelpOptions = true)
final class UserTokenCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    @Parameters(index = "0", paramLabel = "USER", description = "Name of the user")
    private String user = "";

    @Parameters(index = "1", paramLabel = "NAME", description = "The app's HTTPS name")
    private String host = "";

    @Option(names = "--name", paramLabel = "TEXT", description = "Name of the token, such as phone")
    private String name = "";

    UserTokenCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        UserDirectory users = UserDirectory.read(daemon);
        JsonView json = daemon.api().json(UserRoutes.ADD_TOKEN.at(user).withBody(new IssuedToken.Request(host, name)));
        daemon.awaitApplied("access");
        if (format.isJson()) {
            terminal.printJson(json);
        } else {
            IssuedToken token = UserRoutes.ADD_TOKEN.response().read(json);
            terminal.out().println("Skep-Token: " + token.token());
            terminal.err().println("This header is shown only once. To revoke it: skep user rm " + token.id());
        }
        users.warnIfNew(terminal, user);
        return CommandLine.ExitCode.OK;
    }
}
