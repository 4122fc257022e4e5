package io.skep.cli.volume;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.JsonView;
import io.skep.http.ApiRequest;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep volume rename}: carries a volume's data over to another name. */
@Command(
        name = "rename",
        description = {
            "Give a volume's data another name, on the node that has it.",
            "The tasks of both names stop. Those of NEW restart on the data, and those of OLD wait until you deploy the"
                    + " new name. Data that NEW had is kept as the volume NEW.replaced-TIME. The rename continues if"
                    + " this command is interrupted."
        },
        footer = "skep volume rename shop_data shop_orders",
        mixinStandardHelpOptions = true)
final class VolumeRenameCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(index = "0", paramLabel = "OLD", description = "Volume that has the data")
    private String from = "";

    @Parameters(index = "1", paramLabel = "NEW", description = "Its new name, which may exist already")
    private String to = "";

    VolumeRenameCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        String path = VolumeCommand.path(from) + "/rename";
        JsonView started = daemon.api().post(path, Map.of("Name", to));
        String status = path + "?id=" + ApiRequest.encode(started.text("ID")) + "&to=" + ApiRequest.encode(to);
        PollLoop.OutageLimit outage = terminal.outageLimit("the rename");
        JsonView rename = PollLoop.every(Duration.ofMillis(200))
                .until(_ -> outage.attempt(() -> daemon.api().get(status))
                        .filter(each -> each.text("Phase").matches("completed|failed") || each.flag("NodeDown")));
        if (!rename.text("Replaced").isEmpty()) {
            terminal.out()
                    .println("The former data of " + to + " is kept. Delete it with: skep volume rm "
                            + rename.text("Replaced"));
        }
        switch (rename.text("Phase")) {
            case "completed" -> printResult(rename, started.flag("HasBackups"));
            case "failed" -> throw new IOException("failed to rename volume " + from + ": " + rename.text("Error"));
            default ->
                throw new IOException("node " + JsonFields.text(rename, "Node") + " went down during the rename; both"
                        + " volumes stay held until it returns and completes it, or is removed");
        }
        return CommandLine.ExitCode.OK;
    }

    private void printResult(JsonView rename, boolean hasBackups) {
        PrintWriter out = terminal.out();
        out.println("Renamed volume " + from + " to " + to + " on node " + JsonFields.text(rename, "Node") + ".");
        List<String> restarting = JsonFields.texts(rename.at("To"), "Services");
        if (!restarting.isEmpty()) {
            out.println("The tasks of " + String.join(", ", restarting) + " are restarting on the data.");
        }
        List<String> waiting = JsonFields.texts(rename.at("From"), "Services");
        if (!waiting.isEmpty()) {
            out.println("The tasks of " + String.join(", ", waiting) + " mount " + from
                    + ", and stay stopped. Deploy the new name, or remove the service.");
        }
        VolumeCommand.printStaleCopies(terminal, to, rename.at("To"));
        VolumeCommand.printStaleCopies(terminal, from, rename.at("From"));
        if (hasBackups) {
            out.println("Earlier backups keep the name " + from + ". Back up the new name with: skep backup run " + to);
        }
    }
}
