package io.skep.cli.address;

import io.skep.cli.command.CommandContext;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep address}: the cluster's floating address. */
@Command(
        name = "address",
        description = "Manage the floating address, which moves to another manager when its holder fails.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep address set 192.168.1.250",
        mixinStandardHelpOptions = true)
public final class AddressCommand implements Runnable {

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private AddressCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new AddressCommand())
                .addSubcommand(new AddressSetCommand(terminal))
                .addSubcommand(new AddressStatusCommand(terminal))
                .addSubcommand(new AddressUnsetCommand(terminal));
    }

    static void warnCannotWait(CommandContext terminal, String former) {
        terminal.err()
                .println("WARNING: the change is pending for a few seconds. This command cannot wait, because it"
                        + " connects through " + former + "; check with \"skep address status\" at another address");
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
