package io.skep.cli.image;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.ApiCommand;
import io.skep.compose.deploy.DockerLogins;
import io.skep.compose.deploy.ImagePuller;
import io.skep.compose.deploy.ServiceImage;
import io.skep.http.ApiClient;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep image pull}: pulls one image, as {@code skep compose pull} does. */
@Command(
        name = "pull",
        description = "Pull an image, for the next skep compose up.",
        footer = "skep image pull postgres:17",
        mixinStandardHelpOptions = true)
final class ImagePullCommand extends ApiCommand {
    @Parameters(paramLabel = "IMAGE", description = "Name, with a tag or digest")
    private String image = "";

    @Option(names = "--platform", paramLabel = "PLATFORM", description = "Such as linux/arm64 (default: the node's)")
    private String platform = "";

    @Option(
            names = {"-q", "--quiet"},
            description = "Print no progress")
    private boolean quiet;

    ImagePullCommand(CommandContext terminal) {
        super(terminal);
    }

    @Override
    protected void run(ApiClient api) throws IOException {
        String name = ServiceImage.familiar(image);
        new ImagePuller(
                        api,
                        new DockerLogins(terminal.environment()),
                        terminal.clock(),
                        quiet ? _ -> {} : terminal.err()::println)
                .pull(name, platform);
        print(name);
    }
}
