package io.skep.cli.address;

import io.skep.apitypes.address.AddressRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep address unset}: removes the floating address. */
@Command(
        name = "unset",
        description = "Remove the floating address, and wait until its holder has released it.",
        footer = "skep address unset",
        mixinStandardHelpOptions = true)
final class AddressUnsetCommand implements Callable<Integer> {

    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    AddressUnsetCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        String before = daemon.api().call(AddressRoutes.STATUS.at()).address();
        boolean canWait = daemon.avoid(before);
        daemon.api().call(AddressRoutes.UNSET.at());
        if (canWait) {
            daemon.awaitApplied("address");
        } else {
            AddressCommand.warnCannotWait(terminal, before);
        }
        terminal.out().println("The cluster has no floating address now.");
        return CommandLine.ExitCode.OK;
    }
}
