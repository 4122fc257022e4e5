package io.skep.cli.compose;

import io.skep.cli.command.TextTable;
import io.skep.cli.ps.ContainerListing;
import io.skep.cli.ps.ListedContainer;
import io.skep.cli.ps.ListingFilters;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code skep compose ls}: lists the stacks that have containers. */
@Command(name = "ls", description = "List the projects that run.", footer = "skep compose ls --all")
final class ComposeListCommand extends ComposeVerb {
    enum Format {
        TABLE,
        JSON
    }

    @Option(
            names = {"-a", "--all"},
            description = "Include stopped projects")
    private boolean all;

    @Option(
            names = {"-q", "--quiet"},
            description = "Print only names")
    private boolean quiet;

    @Option(names = "--filter", paramLabel = "name=PATTERN", description = "Regular expression for the name")
    private List<String> filters = new ArrayList<>();

    @Option(names = "--format", paramLabel = "FORMAT", description = "Output format: table (default) or json")
    private Format format = Format.TABLE;

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    boolean concernsStack() {
        return false;
    }

    @Override
    int run(ComposeSession session) throws IOException {
        Predicate<String> wanted = _ -> filters.isEmpty();
        for (String filter : filters) {
            if (!filter.startsWith("name=")) {
                throw new IOException("invalid filter \"" + filter + "\": expected name=PATTERN");
            }
            wanted = wanted.or(ListingFilters.pattern(filter.substring("name=".length())));
        }
        Map<String, Map<String, Integer>> projects = new TreeMap<>();
        for (ListedContainer container : ContainerListing.ofCluster(session.api())) {
            String stack = container.owner().stack();
            if (!stack.isEmpty() && wanted.test(stack) && (all || container.isUp())) {
                projects.computeIfAbsent(stack, _ -> new TreeMap<>()).merge(container.state(), 1, Integer::sum);
            }
        }
        if (quiet) {
            projects.keySet().forEach(session.terminal().out()::println);
        } else if (format == Format.JSON) {
            session.terminal()
                    .printJson(projects.entrySet().stream()
                            .map(project -> new TreeMap<>(Map.of(
                                    "Name", project.getKey(), "Status", status(project.getValue()), "ConfigFiles", "")))
                            .toList());
        } else {
            List<List<String>> rows = new ArrayList<>(List.of(List.of("NAME", "STATUS")));
            projects.forEach((name, counts) -> rows.add(List.of(name, status(counts))));
            TextTable.lines(rows).forEach(session.terminal().out()::println);
        }
        return 0;
    }

    private static String status(Map<String, Integer> counts) {
        return counts.entrySet().stream()
                .map(count -> count.getKey() + "(" + count.getValue() + ")")
                .collect(Collectors.joining(", "));
    }
}
