package io.skep.cli.compose;

import io.skep.cli.ps.ListedContainer;
import io.skep.cli.ps.ListingFilters;
import io.skep.cli.ps.ListingFormat;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose ps}: lists the project's containers. */
@Command(name = "ps", description = "List the project's containers.", footer = "skep compose ps --all")
final class ComposePsCommand extends ComposeVerb {
    @Parameters(paramLabel = "SERVICE", description = "Service (default: all)")
    private List<String> names = new ArrayList<>();

    @Mixin
    private ListingFormat format = new ListingFormat();

    @Option(
            names = {"-a", "--all"},
            description = "Include stopped containers, and those of skep compose run")
    private boolean all;

    @Option(
            names = {"-q", "--quiet"},
            description = "Print only IDs")
    private boolean quiet;

    @Option(names = "--services", description = "Print only the names of services")
    private boolean servicesOnly;

    @Option(
            names = "--status",
            paramLabel = "STATE",
            description = "State to list, such as running, restarting, created or exited")
    private List<String> states = new ArrayList<>();

    @Option(names = "--filter", paramLabel = "status=STATE", description = "The same as --status")
    private String filter = "";

    @Option(
            names = "--orphans",
            fallbackValue = "true",
            arity = "0..1",
            paramLabel = "BOOLEAN",
            description = "With false, omit the services that the files lack (default: true)")
    private boolean orphans = true;

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        List<String> filters =
                new ArrayList<>(states.stream().map(state -> "status=" + state).toList());
        if (filter.startsWith("status=")) {
            filters.add(filter);
        } else if (!filter.isEmpty()) {
            throw new IOException("invalid filter \"" + filter + "\": expected status=STATE");
        }
        Predicate<ListedContainer> wanted = ListingFilters.parse(filters)
                .and(each -> all || !filters.isEmpty() || (each.isUp() && !each.isOneOff()));
        SelectedServices services = SelectedServices.of(session, names);
        List<ListedContainer> containers =
                services.with(names.isEmpty() && orphans ? services.all() : List.of()).containers(session).stream()
                        .filter(wanted)
                        .toList();
        if (quiet || servicesOnly) {
            containers.stream()
                    .map(each -> quiet ? each.id() : each.owner().shortName())
                    .distinct()
                    .forEach(session.terminal().out()::println);
        } else {
            format.print(
                    session.terminal(),
                    containers,
                    "Name",
                    "Image",
                    "Command",
                    "Service",
                    "RunningFor",
                    "Status",
                    "Ports");
        }
        return 0;
    }
}
