package io.skep.cli.status;

import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.status.AcknowledgementRequest;
import io.skep.apitypes.status.AcknowledgementSummary;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep status ack}: acknowledges findings. */
@Command(
        name = "ack",
        description = {
            "Acknowledge a finding, until it changes or for a time.",
            "It then causes no notification, and does not change the exit code of skep status."
        },
        footer = {"skep status ack node_undervoltage pi-4", "skep status ack backup_overdue --for 7d"},
        mixinStandardHelpOptions = true)
final class AcknowledgeCommand implements Callable<Integer> {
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

    @Option(
            names = "--for",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "How long it lasts, even if the finding ends and returns (default: until it changes)")
    private @Nullable Duration duration;

    AcknowledgeCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView response = daemon.api()
                .json(StatusRoutes.ACKNOWLEDGE
                        .at()
                        .withBody(new AcknowledgementRequest(
                                code, name, duration == null ? null : duration.toSeconds())));
        if (format.isJson()) {
            terminal.printJson(response);
        } else {
            for (AcknowledgementSummary added :
                    StatusRoutes.ACKNOWLEDGE.response().read(response)) {
                terminal.out()
                        .println("Acknowledged " + JsonEnums.name(added.code()) + " for "
                                + AcknowledgementListCommand.subject(added) + " until "
                                + AcknowledgementListCommand.end(added) + ".");
            }
        }
        return CommandLine.ExitCode.OK;
    }
}
