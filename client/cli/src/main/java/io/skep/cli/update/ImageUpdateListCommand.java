package io.skep.cli.update;

import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.apitypes.update.ImageUpdateRoutes;
import io.skep.apitypes.update.WatchedImage;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.image.UpdatedImages;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import java.io.IOException;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep update ls}: lists the available images, and the history of safe updates. */
@Command(
        name = "ls",
        description = {
            "List available images and recent updates.",
            "The history includes all safe updates, also those from git and skep stack deploy --safe. Times are in UTC."
        },
        footer = {"skep update ls", "skep update ls --check"},
        mixinStandardHelpOptions = true)
final class ImageUpdateListCommand implements Callable<Integer> {
    private static final int HISTORY_DEFAULT = 10;
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm", Locale.ROOT).withZone(ZoneOffset.UTC);

    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Option(names = "--check", description = "Query the registries first; updates that are due then start")
    private boolean check;

    @Option(
            names = {"-a", "--all"},
            description = "Show the whole history, not only the last " + HISTORY_DEFAULT + " updates")
    private boolean all;

    ImageUpdateListCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        List<WatchedImage> services = check
                ? ImageUpdateCommand.check(daemon.api(), List.of(), false)
                : daemon.api().call(ImageUpdateRoutes.LIST.at()).services();
        List<StackDeployment> history = new ArrayList<>();
        List<JsonView> historyJson = new ArrayList<>();
        for (JsonView json : daemon.api().json(DeploymentRoutes.LIST.at()).list()) {
            StackDeployment update = JsonDecoder.read(StackDeployment.class, json);
            if (!update.plain() && (all || history.size() < HISTORY_DEFAULT)) {
                history.add(update);
                historyJson.add(json);
            }
        }
        if (format.isJson()) {
            terminal.printJson(new TreeMap<>(
                    Map.of("Services", JsonEncoder.tree(services), "History", JsonEncoder.tree(historyJson))));
            return CommandLine.ExitCode.OK;
        }
        if (services.isEmpty()) {
            terminal.out().println("No service has the label " + SkepLabel.UPDATE.key() + ".");
        } else {
            print(
                    List.of("SERVICE", "POLICY", "IMAGE", "AVAILABLE", "CHECKED", "STATE"),
                    services.stream().map(ImageUpdateListCommand::service));
        }
        if (!history.isEmpty()) {
            terminal.out().println();
            print(
                    List.of("STARTED", "STACK", "UPDATE TO", "RESULT"),
                    history.stream().map(ImageUpdateListCommand::update));
        }
        return CommandLine.ExitCode.OK;
    }

    private void print(List<String> heading, Stream<List<String>> rows) {
        TextTable.lines(Stream.concat(Stream.of(heading), rows)
                        .map(row -> row.stream()
                                .map(cell -> cell.isEmpty() ? "-" : JsonFields.printable(cell))
                                .toList())
                        .toList())
                .forEach(terminal.out()::println);
    }

    private static List<String> service(WatchedImage service) {
        String image = service.image();
        String available = service.available();
        String version = available.isEmpty()
                ? ""
                : UpdatedImages.tag(available) + (UpdatedImages.isSameTag(available, image) ? " (new digest)" : "");
        String state =
                JsonEnums.name(service.state()) + (service.dueAt() != null ? " until " + time(service.dueAt()) : "");
        return List.of(
                service.name(),
                service.policy(),
                image.split("@", 2)[0],
                version,
                time(service.checkedAt()),
                withCause(state, service.detail()));
    }

    private static List<String> update(StackDeployment update) {
        return List.of(
                time(update.startedAt()),
                update.stack(),
                update.undoes().isEmpty() ? update.origin() : "the previous version",
                withCause(JsonEnums.name(update.phase()).replace('_', ' '), update.error()));
    }

    private static String withCause(String state, String cause) {
        return cause.isEmpty() ? state : state + ": " + cause;
    }

    private static String time(@Nullable Instant instant) {
        return instant == null ? "" : TIME.format(instant);
    }
}
