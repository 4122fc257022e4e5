package io.skep.cli.compose;

import io.skep.apitypes.stack.NodeImage;
import io.skep.apitypes.stack.ReplicaImage;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.TextTable;
import io.skep.cli.image.ImageCells;
import io.skep.common.container.ComposeNames;
import io.skep.common.image.UpdatedImages;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose images}: lists the images of the project's containers. */
@Command(name = "images", description = "List the images of the project's containers.", footer = "skep compose images")
final class ComposeImagesCommand extends ComposeVerb {
    enum Format {
        TABLE,
        JSON
    }

    @Parameters(paramLabel = "SERVICE", description = "Service (default: all)")
    private List<String> services = new ArrayList<>();

    @Option(names = "--format", paramLabel = "FORMAT", description = "Output format: table (default) or json")
    private Format format = Format.TABLE;

    @Option(
            names = {"-q", "--quiet"},
            description = "Print only the IDs")
    private boolean quiet;

    private record Row(
            String container,
            String repository,
            String tag,
            @Nullable NodeImage image) {
        List<String> cells(Instant now) {
            return image == null
                    ? List.of(container, repository, ImageCells.orNone(tag), "-", "-", "-", "-")
                    : List.of(
                            container,
                            repository,
                            ImageCells.orNone(tag),
                            image.platform(),
                            ImageCells.shortId(image.id()),
                            ImageCells.size(image.sizeBytes()),
                            ImageCells.age(image.created(), now));
        }

        Map<String, Object> json(Instant now) {
            Map<String, Object> fields =
                    new TreeMap<>(Map.of("ContainerName", container, "Repository", repository, "Tag", tag));
            if (image != null) {
                fields.putAll(Map.of(
                        "ID",
                        image.id(),
                        "Platform",
                        image.platform(),
                        "Size",
                        image.sizeBytes(),
                        "Created",
                        image.created(),
                        "LastTagTime",
                        now.minusMillis(image.ageMillis()).toString()));
            }
            return fields;
        }
    }

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException {
        List<Row> rows = rows(session);
        CommandContext terminal = session.terminal();
        Instant now = terminal.clock().instant();
        if (quiet) {
            rows.stream()
                    .flatMap(row -> Stream.ofNullable(row.image()))
                    .map(image -> image.id().replace("sha256:", ""))
                    .distinct()
                    .forEach(terminal.out()::println);
        } else if (format == Format.JSON) {
            terminal.printJson(rows.stream().map(row -> row.json(now)).toList());
        } else {
            List<List<String>> table = new ArrayList<>();
            table.add(List.of("CONTAINER", "REPOSITORY", "TAG", "PLATFORM", "IMAGE ID", "SIZE", "CREATED"));
            rows.forEach(row -> table.add(row.cells(now)));
            TextTable.lines(table).forEach(terminal.out()::println);
        }
        return 0;
    }

    private List<Row> rows(ComposeSession session) throws IOException {
        String stack = session.name();
        List<ReplicaImage> replicas = session.api().call(StackRoutes.IMAGES.at(stack));
        Map<String, JsonView> specs = new HashMap<>();
        session.api()
                .list("services", stack)
                .forEach(service -> specs.put(service.text("Spec", "Name"), service.at("Spec")));
        return replicas.stream()
                .filter(replica -> services.isEmpty()
                        || services.stream().anyMatch(key -> replica.service().equals(stack + "_" + key)))
                .map(replica -> new Row(
                        ComposeNames.container(specs.getOrDefault(replica.service(), JsonView.EMPTY), replica.slot()),
                        UpdatedImages.repository(replica.reference()),
                        UpdatedImages.tag(replica.reference()),
                        replica.image()))
                .sorted(Comparator.comparing(Row::container))
                .toList();
    }
}
