package io.skep.cli.image;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.ApiCommand;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.image.UpdatedImages;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep image ls}: lists the images of the connected node. */
@Command(
        name = "ls",
        description = "List the images of this node.",
        footer = "skep image ls",
        mixinStandardHelpOptions = true)
final class ImageListCommand extends ApiCommand {
    @Parameters(arity = "0..1", paramLabel = "REPOSITORY[:TAG]", description = "Only these images")
    private String reference = "";

    @Option(
            names = {"-q", "--quiet"},
            description = "Print only the IDs")
    private boolean quiet;

    @Mixin
    private FormatOption format = new FormatOption();

    ImageListCommand(CommandContext terminal) {
        super(terminal, DaemonClient.forOneNode());
    }

    @Override
    protected void run(ApiClient api) throws IOException {
        List<JsonView> images = api.list("/images/json"
                + (reference.isEmpty() ? "" : ApiRequest.filters(Map.of("reference", List.of(reference)))));
        if (quiet) {
            images.forEach(image -> print(ImageCells.shortId(image.text("Id"))));
            return;
        }
        print(
                format,
                images,
                List.of("IMAGE", "ID", "SIZE", "CREATED"),
                image -> List.of(
                        names(image),
                        ImageCells.shortId(image.text("Id")),
                        ImageCells.size(image.number("Size")),
                        ImageCells.age(
                                Instant.ofEpochSecond(image.number("Created")),
                                terminal.clock().instant())));
    }

    private static String names(JsonView image) {
        return ImageCells.orNone(
                image.strings(image.strings("RepoTags").isEmpty() ? "RepoDigests" : "RepoTags").stream()
                        .map(UpdatedImages::shortName)
                        .collect(Collectors.joining(",")));
    }
}
