package io.skep.cli.address;

import io.skep.apitypes.address.AddressRoutes;
import io.skep.apitypes.address.AddressStatus;
import io.skep.apitypes.json.JsonEnums;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.json.JsonView;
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
        JsonView json = daemon.api().json(AddressRoutes.STATUS.at());
        AddressStatus status = AddressRoutes.STATUS.response().read(json);
        if (format.isJson()) {
            terminal.printJson(json);
        } else if (status.address().isEmpty()) {
            terminal.out().println("No floating address is set. Set one with \"skep address set ADDRESS\".");
        } else {
            print(status);
        }
        return status.problem().isEmpty() ? CommandLine.ExitCode.OK : CommandLine.ExitCode.SOFTWARE;
    }

    private void print(AddressStatus status) {
        terminal.out().println("Address: " + status.address());
        if (!status.problem().isEmpty()) {
            terminal.out().println("Problem: " + status.problem());
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("MANAGER", "STATE", "INTERFACE", "REASON"));
        for (AddressStatus.Manager manager : status.managers()) {
            rows.add(List.of(
                    manager.name(), JsonEnums.name(manager.state()), manager.interfaceName(), manager.reason()));
        }
        terminal.out().println();
        TextTable.lines(rows).forEach(terminal.out()::println);
    }
}
