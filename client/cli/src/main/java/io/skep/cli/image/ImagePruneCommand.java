package io.skep.cli.image;

import io.skep.apitypes.stack.PrunedImages;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.engine.ApiCommand;
import io.skep.http.ApiClient;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code skep image prune}: removes unneeded images from the nodes. */
@Command(
        name = "prune",
        description = {
            "Remove unused images without a tag from all nodes.",
            "Keeps those of containers, of stacks, also when they are down, and of the deployments that they can return to."
        },
        footer = {"skep image prune", "skep image prune -af --filter until=720h"},
        mixinStandardHelpOptions = true)
final class ImagePruneCommand extends ApiCommand {
    @Option(
            names = {"-a", "--all"},
            description = "Remove unused images with a tag too")
    private boolean all;

    @Option(
            names = {"-f", "--force", "--yes"},
            description = "Do not ask for confirmation")
    private boolean force;

    @Option(
            names = "--filter",
            paramLabel = "FILTER",
            description = "Only images that match until=TIME, label=KEY[=VALUE] or label!=KEY[=VALUE]; repeatable")
    private List<String> filters = new ArrayList<>();

    @Option(names = "--node", paramLabel = "NODE", description = "Only on this node")
    private @Nullable String node;

    ImagePruneCommand(CommandContext terminal) {
        super(terminal);
    }

    @Override
    protected void run(ApiClient api) throws IOException {
        // An unset shell variable must not turn the pruning of one node into that of all.
        if (node != null && node.isEmpty()) {
            throw new IOException("--node is empty; name a node, or omit the option");
        }
        PrunedImages.Query query = query();
        if (!force) {
            print("This removes " + (query.all() ? "all unused images" : "the unused images without a tag") + " from "
                    + (node == null ? "every node" : "node " + node) + ".");
            Confirmation.require(terminal, "no image was removed");
        }
        List<PrunedImages> results = api.call(StackRoutes.PRUNE_IMAGES.at().withQuery(query));
        for (PrunedImages result : results) {
            if (!result.deleted().isEmpty()) {
                print("Deleted images on " + result.node() + ":");
                result.untagged().forEach(name -> print("untagged: " + name));
                result.deleted().forEach(id -> print("deleted: " + id));
                print("");
            }
        }
        print("Total reclaimed space: "
                + ImageCells.size(
                        results.stream().mapToLong(PrunedImages::reclaimedBytes).sum()));
        List<String> failures = results.stream()
                .filter(result -> !result.error().isEmpty())
                .map(result -> "failed to prune node " + result.node() + ": " + result.error())
                .toList();
        if (!failures.isEmpty()) {
            throw new IOException(String.join("; ", failures));
        }
    }

    private PrunedImages.Query query() throws IOException {
        Map<String, List<String>> byKey = new TreeMap<>();
        for (String filter : filters) {
            String[] parts = filter.split("=", 2);
            if (parts.length < 2) {
                throw new IOException("invalid filter \"" + filter + "\": expected KEY=VALUE, such as until=24h");
            }
            // Scripts often spell out this default.
            if (all || !filter.equals("dangling=true")) {
                byKey.computeIfAbsent(parts[0], _ -> new ArrayList<>()).add(parts[1]);
            }
        }
        return new PrunedImages.Query(all, JsonText.compactWithoutNulls(byKey), node == null ? "" : node);
    }
}
