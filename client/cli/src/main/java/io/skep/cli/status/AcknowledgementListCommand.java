package io.skep.cli.status;

import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.status.AcknowledgementSummary;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep status acks}: lists the acknowledgements. */
@Command(
        name = "acks",
        description = "List the acknowledgements.",
        footer = "skep status acks",
        mixinStandardHelpOptions = true)
final class AcknowledgementListCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    AcknowledgementListCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView response = daemon.api().json(StatusRoutes.ACKNOWLEDGEMENTS.at());
        if (format.isJson()) {
            terminal.printJson(response);
        } else {
            List<List<String>> rows = new ArrayList<>();
            rows.add(List.of("CODE", "SUBJECT", "USER", "SINCE", "UNTIL"));
            for (AcknowledgementSummary each :
                    StatusRoutes.ACKNOWLEDGEMENTS.response().read(response)) {
                rows.add(List.of(
                        JsonEnums.name(each.code()),
                        subject(each),
                        each.user().isEmpty() ? "-" : JsonFields.printable(each.user()),
                        AvailabilityCommand.time(each.createdAt()),
                        end(each)));
            }
            TextTable.lines(rows).forEach(terminal.out()::println);
        }
        return CommandLine.ExitCode.OK;
    }

    static String subject(AcknowledgementSummary acknowledgement) {
        if (acknowledgement.objectType().isEmpty()) {
            return acknowledgement.allSubjects() ? "all subjects" : "the cluster";
        }
        return JsonFields.printable(acknowledgement.objectType() + " " + acknowledgement.name());
    }

    static String end(AcknowledgementSummary acknowledgement) {
        Instant until = acknowledgement.until();
        return until == null ? "it changes" : AvailabilityCommand.time(until);
    }
}
