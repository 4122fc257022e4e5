package io.skep.cli.volume;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.JsonView;
import io.skep.http.ApiRequest;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep volume move}: starts a move and shows its progress, or cancels it. */
@Command(
        name = "move",
        description = {
            "Move a pinned volume and its tasks to another node.",
            "The data is copied while the tasks run, and they stop only for the last changes. The other pinned volumes"
                    + " of these tasks move too. The move continues if this command is interrupted; repeat the command"
                    + " to follow it again.",
            VolumeTasks.HELP
        },
        footer = "skep volume move shop_data --to elm",
        mixinStandardHelpOptions = true)
final class VolumeMoveCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NAME", description = "Volume name")
    private String name = "";

    @Option(names = "--to", paramLabel = "NODE", description = "Node to move the volume to")
    private String node = "";

    @Option(
            names = "--keep",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "How long the old node keeps its copy, such as 0, 12h or 30d (default: 7d)")
    private @Nullable Duration keep;

    @Option(
            names = {"-d", "--detach"},
            description = "Start the move and exit")
    private boolean detach;

    @Option(names = "--cancel", description = "Cancel the volume's move; its tasks continue on the old node")
    private boolean cancel;

    VolumeMoveCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (cancel ? !node.isEmpty() || keep != null || detach : node.isEmpty()) {
            throw new ParameterException(spec.commandLine(), "specify either --to NODE, or --cancel alone");
        }
        String path = VolumeCommand.path(name) + "/move";
        if (cancel) {
            JsonView move = daemon.api().delete(path);
            terminal.out()
                    .println("Cancelled the move. " + volumes(move, "Volume", " stays", " stay") + " on node "
                            + JsonFields.text(move, "From") + ".");
            return CommandLine.ExitCode.OK;
        }
        Map<String, Object> request = new HashMap<>(Map.of("Node", node));
        if (keep != null) {
            request.put("Retention", TimeUnit.NANOSECONDS.convert(keep));
        }
        JsonView move = daemon.api().post(path, request);
        terminal.out()
                .println("Moving " + volumes(move, "volume", "", "") + " from " + JsonFields.text(move, "From") + " to "
                        + JsonFields.text(move, "To") + ".");
        return detach ? CommandLine.ExitCode.OK : finish(follow(path, move));
    }

    private static String volumes(JsonView move, String noun, String singular, String plural) {
        List<String> names = JsonFields.texts(move, "Volumes");
        return names.size() == 1
                ? noun + " " + names.getFirst() + singular
                : noun + "s " + String.join(", ", names) + plural;
    }

    /** Prints each new status, and returns the move when it has ended. */
    private JsonView follow(String path, JsonView started) throws IOException, InterruptedException {
        JsonView move = started;
        PollLoop.OutageLimit outage = terminal.outageLimit("the move");
        String printed = "";
        while (!List.of("completed", "failed", "cancelled").contains(JsonFields.text(move, "Phase"))) {
            String message = JsonFields.text(move, "Message");
            if (!message.equals(printed)) {
                terminal.out().println("  " + message);
                printed = message;
            }
            String nextChange = path + "?after=" + ApiRequest.encode(JsonFields.text(move, "Version"));
            move = PollLoop.every(Duration.ofSeconds(1))
                    .until(_ -> outage.attempt(() -> daemon.api().get(nextChange)));
            if (!JsonFields.text(move, "ID").equals(JsonFields.text(started, "ID"))) {
                throw new IOException(
                        "this move has ended and another has started; see \"skep volume inspect " + name + "\"");
            }
        }
        return move;
    }

    private int finish(JsonView move) throws IOException, InterruptedException {
        String source = JsonFields.text(move, "From");
        String phase = JsonFields.text(move, "Phase");
        if (!phase.equals("completed")) {
            throw new IOException(
                    "the move " + (phase.equals("cancelled") ? "was " : "") + JsonFields.text(move, "Message") + "\n"
                            + volumes(move, "Volume", " stays", " stay") + " on node " + source + ".");
        }
        terminal.out().println("Moved " + volumes(move, "volume", "", "") + " to " + JsonFields.text(move, "To") + ".");
        if (move.number("Retention") > 0) {
            Instant expiry =
                    Instant.parse(JsonFields.text(move, "PhaseStartedAt")).plusNanos(move.number("Retention"));
            terminal.out()
                    .println("Node " + source + " keeps the old data until " + expiry.truncatedTo(ChronoUnit.SECONDS)
                            + ". To delete it now:");
            JsonFields.texts(move, "Volumes")
                    .forEach(each -> terminal.out().println("  skep volume rm " + each + " --node " + source));
        }
        VolumeTasks.awaitOrWarn(terminal, daemon, JsonFields.texts(move, "Volumes"));
        return CommandLine.ExitCode.OK;
    }
}
