package io.skep.cli.address;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.JsonView;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep address status}: shows the floating address and the state of each manager. */
@Command(
        name = "status",
        description = "Show which manager holds the floating address, and which ones can take over.",
        footer = "skep address status",
        mixinStandardHelpOptions = true)
final class AddressStatusCommand implements Callable<Integer> {

    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    AddressStatusCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView status = daemon.api().get(AddressCommand.PATH);
        if (format.isJson()) {
            terminal.printJson(status);
        } else if (status.text("Address").isEmpty()) {
            terminal.out().println("No floating address is set. Set one with \"skep address set ADDRESS\".");
        } else {
            print(status);
        }
        return status.text("Problem").isEmpty() ? CommandLine.ExitCode.OK : CommandLine.ExitCode.SOFTWARE;
    }

    private void print(JsonView status) {
        terminal.out().println("Address: " + status.text("Address"));
        if (!status.text("Problem").isEmpty()) {
            terminal.out().println("Problem: " + status.text("Problem"));
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("MANAGER", "STATE", "INTERFACE", "REASON"));
        for (JsonView manager : status.list("Managers")) {
            rows.add(List.of(
                    manager.text("Name"), manager.text("State"), manager.text("Interface"), manager.text("Reason")));
        }
        terminal.out().println();
        TextTable.lines(rows).forEach(terminal.out()::println);
    }
}
