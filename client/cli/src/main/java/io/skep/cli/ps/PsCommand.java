package io.skep.cli.ps;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.ApiCommand;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep ps}: lists the cluster's containers as {@code docker ps} lists those of a Compose host. */
@Command(
        name = "ps",
        description = {
            "List the containers of all nodes.",
            "Containers without a service are listed only for the connected node."
        },
        footer = {"skep ps", "skep ps -q --filter name=shop-web"},
        mixinStandardHelpOptions = true)
public final class PsCommand extends ApiCommand {
    @Mixin
    private ListingFormat format = new ListingFormat();

    @Option(
            names = {"-a", "--all"},
            description = "Include stopped containers")
    private boolean all;

    @Option(
            names = {"-q", "--quiet"},
            description = "Print only IDs")
    private boolean quiet;

    @Option(
            names = {"-f", "--filter"},
            paramLabel = "KEY=VALUE",
            description = "Condition, such as name=web, status=exited, health=healthy or label=KEY=VALUE")
    private List<String> filters = new ArrayList<>();

    @Option(
            names = {"-n", "--last"},
            paramLabel = "COUNT",
            description = "List only this many of the newest containers, in any state")
    private int last;

    @Option(
            names = {"-l", "--latest"},
            description = "The same as --last 1")
    private boolean latest;

    public PsCommand(CommandContext terminal) {
        super(terminal);
    }

    @Override
    protected void run(ApiClient api) throws IOException {
        Predicate<ListedContainer> wanted = ListingFilters.parse(filters);
        int limit = latest ? 1 : last;
        boolean anyState =
                all || limit > 0 || filters.stream().anyMatch(filter -> filter.matches("(status|exited)=.*"));
        List<ListedContainer> containers = Stream.concat(
                        ContainerListing.ofCluster(api).stream(), ContainerListing.withoutTask(api).stream())
                .filter(wanted.and(each -> anyState || each.isUp()))
                .sorted(Comparator.comparing(ListedContainer::createdAt).reversed())
                .limit(limit > 0 ? limit : Long.MAX_VALUE)
                .toList();
        if (quiet) {
            containers.forEach(container -> print(format.id(container)));
        } else {
            format.print(terminal, containers, "ID", "Image", "Command", "RunningFor", "Status", "Ports", "Names");
        }
    }
}
