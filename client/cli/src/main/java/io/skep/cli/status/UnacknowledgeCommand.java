package io.skep.cli.status;

import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.status.AcknowledgementRemoval;
import io.skep.apitypes.status.AcknowledgementSummary;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep status unack}: removes acknowledgements. */
@Command(
        name = "unack",
        description = "Remove an acknowledgement, so that its finding is reported again.",
        footer = "skep status unack node_undervoltage pi-4",
        mixinStandardHelpOptions = true)
final class UnacknowledgeCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    @Parameters(
            index = "0",
            paramLabel = "CODE",
            description = "The finding's code, which skep status shows in brackets")
    private String code = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "NAME",
            description = "One service, node or other subject (default: all)")
    private String name = "";

    UnacknowledgeCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView response =
                daemon.api().json(StatusRoutes.UNACKNOWLEDGE.at().withBody(new AcknowledgementRemoval(code, name)));
        if (format.isJson()) {
            terminal.printJson(response);
        } else {
            for (AcknowledgementSummary removed :
                    StatusRoutes.UNACKNOWLEDGE.response().read(response)) {
                terminal.out()
                        .println("Removed the acknowledgement of " + JsonEnums.name(removed.code()) + " for "
                                + AcknowledgementListCommand.subject(removed) + ".");
            }
        }
        return CommandLine.ExitCode.OK;
    }
}
