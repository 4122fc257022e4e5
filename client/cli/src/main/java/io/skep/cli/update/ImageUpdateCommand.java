package io.skep.cli.update;

import io.skep.apitypes.update.ImageCheckRequest;
import io.skep.apitypes.update.ImageUpdateRoutes;
import io.skep.apitypes.update.WatchedImage;
import io.skep.cli.command.CommandContext;
import io.skep.http.ApiClient;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep update}: lists and installs newer images. */
@Command(
        name = "update",
        description = {
            "List and install newer images.",
            "The label io.skep.update selects the services, and how far each may go."
        },
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep update ls",
        mixinStandardHelpOptions = true)
public final class ImageUpdateCommand implements Runnable {

    static final PollLoop POLL = PollLoop.backingOff(Duration.ofMillis(200), 5);
    private static final int CHECK_POLLS_MAX = 600;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private ImageUpdateCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new ImageUpdateCommand())
                .addSubcommand(new ImageUpdateListCommand(terminal))
                .addSubcommand(new ImageUpdateRunCommand(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }

    /**
     * Has the leader query the registries, and returns the named services, or all if there are no names.
     *
     * @param resume whether to end the pause that a restore has imposed on their updates
     */
    static List<WatchedImage> check(ApiClient api, List<String> names, boolean resume)
            throws IOException, InterruptedException {
        List<String> ids = api.call(ImageUpdateRoutes.CHECK.at().withBody(new ImageCheckRequest(names, resume)))
                .ids();
        return POLL.until(polls -> {
            List<WatchedImage> services = api.call(ImageUpdateRoutes.LIST.at()).services().stream()
                    .filter(service -> ids.isEmpty() || ids.contains(service.id()))
                    .toList();
            if (services.stream().noneMatch(service -> service.state() == WatchedImage.State.CHECKING)) {
                return Optional.of(services);
            }
            if (polls == CHECK_POLLS_MAX) {
                throw new IOException("the registries are slow to respond; see \"skep update ls\" later");
            }
            return Optional.empty();
        });
    }
}
