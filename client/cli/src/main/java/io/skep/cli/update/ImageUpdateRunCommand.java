package io.skep.cli.update;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.JsonView;
import io.skep.common.UpdatedImages;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep update run}: installs the newest images now, one safe update after another. */
@Command(
        name = "run",
        description = {
            "Install the newest allowed images now, as safe updates.",
            "Ignores the window and the minimum age. Exits with 1 if a check or an update fails. Interrupting the command does not stop an update."
        },
        footer = {"skep update run", "skep update run blog_web --retry"},
        mixinStandardHelpOptions = true)
final class ImageUpdateRunCommand implements Callable<Integer> {
    private final CommandContext terminal;
    private final Set<String> knownUpdates = new HashSet<>();
    private final Set<String> updatedServices = new HashSet<>();
    private boolean failed;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(
            arity = "0..*",
            paramLabel = "SERVICE",
            description = "Services to update (default: all whose policy is not notify)")
    private List<String> names = new ArrayList<>();

    @Option(names = "--retry", description = "Also install an image that failed or was rolled back")
    private boolean retry;

    ImageUpdateRunCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        daemon.api().list(ImageUpdateCommand.HISTORY_PATH).stream()
                .filter(update -> update.flag("Finished"))
                .forEach(update -> knownUpdates.add(update.text("ID")));
        List<JsonView> services = ImageUpdateCommand.check(daemon.api(), names, true).stream()
                .filter(service -> !names.isEmpty() || !service.text("Policy").equals("notify"))
                .toList();
        if (services.isEmpty()) {
            terminal.out()
                    .println("No service has the label " + SkepLabel.UPDATE.key() + " with digest, patch or minor.");
        }
        for (JsonView service : services) {
            if (!awaitUpdates(service)) {
                update(
                        service.text("State").equals("updating")
                                ? ImageUpdateCommand.check(daemon.api(), List.of(service.text("ID")), false)
                                        .getFirst()
                                : service);
            }
        }
        return failed ? CommandLine.ExitCode.SOFTWARE : CommandLine.ExitCode.OK;
    }

    private void update(JsonView service) throws IOException, InterruptedException {
        String name = service.text("Name");
        String state = service.text("State");
        if (state.equals("current")) {
            String detail = service.text("Detail");
            terminal.out().println(name + ": up to date" + (detail.isEmpty() ? "" : "; " + detail));
        } else if (state.equals("error")) {
            fail("failed to check the image of " + name + ": " + service.text("Detail"));
        } else if (state.equals("unsuitable") || (state.equals("skipped") && !retry)) {
            terminal.out()
                    .println(name + ": skipping " + UpdatedImages.shortName(service.text("Available")) + ": "
                            + service.text("Detail"));
        } else {
            try {
                daemon.api().post(ImageUpdateCommand.PATH + "/" + service.text("ID") + "/run?retry=" + retry, Map.of());
            } catch (ApiStatusException e) {
                if (!awaitUpdates(service)) {
                    fail("failed to update " + name + ": " + e.getMessage());
                }
                return;
            }
            var _ = awaitUpdates(service);
        }
    }

    /**
     * Follows the new updates of a service's stack, and returns whether one has included the service. The check may
     * have started an automatic update, and one update can include several services.
     */
    private boolean awaitUpdates(JsonView service) throws IOException, InterruptedException {
        for (JsonView update : daemon.api()
                .list(ImageUpdateCommand.HISTORY_PATH + "?stack=" + ApiRequest.encode(service.text("Stack")))
                .reversed()) {
            if (knownUpdates.add(update.text("ID"))) {
                follow(update);
                updatedServices.addAll(update.strings("Services"));
            }
        }
        return updatedServices.contains(service.text("Name"));
    }

    private void follow(JsonView started) throws IOException, InterruptedException {
        String services = String.join(", ", started.strings("Services"));
        String target = started.text("Origin").isEmpty() ? "" : " to " + started.text("Origin");
        terminal.out().println("Updating " + services + target);
        PollLoop.OutageLimit outages = terminal.outageLimit("the update");
        JsonView update = ImageUpdateCommand.POLL.until(_ -> outages.attempt(
                        () -> daemon.api().get(ImageUpdateCommand.HISTORY_PATH + "/" + started.text("ID")))
                .filter(each -> each.flag("Finished")));
        if (update.text("Phase").equals("succeeded")) {
            terminal.out().println(services + ": updated");
        } else {
            fail(services + ": " + update.text("Status"));
            update.strings("Details").forEach(line -> terminal.err().println("  " + line));
        }
    }

    private void fail(String message) {
        terminal.err().println("skep: " + message);
        failed = true;
    }
}
