package io.skep.cli.compose;

import io.skep.cli.command.Confirmation;
import io.skep.cli.ps.ListedContainer;
import io.skep.cli.service.ServiceTarget;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose rm}: takes stopped services down. */
@Command(
        name = "rm",
        description = "Remove the containers of stopped services.",
        footer = "skep compose rm --stop --force db")
final class ComposeRemoveCommand extends ComposeVerb {
    @Parameters(paramLabel = "SERVICE", description = "Service (default: all)")
    private List<String> names = new ArrayList<>();

    @Option(
            names = {"-f", "--force"},
            description = "Do not ask for confirmation")
    private boolean force;

    @Option(
            names = {"-s", "--stop"},
            description = "Stop the services first")
    private boolean stop;

    @Option(
            names = {"-v", "--volumes"},
            description = "Delete their anonymous volumes")
    private boolean volumes;

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        SelectedServices services = SelectedServices.of(session, names);

        ProjectLifecycle lifecycle = new ProjectLifecycle(session, null);
        if (stop) {
            lifecycle.stop(services.created());
        }
        List<ListedContainer> containers = services.containers(session);
        List<ServiceTarget> stopped = services.created().stream()
                .filter(each -> stop || each.service().flag("Stopped") || ProjectLifecycle.hasExited(each, containers))
                .collect(Collectors.toCollection(ArrayList::new));
        for (ListedContainer container : containers) {
            // Taking its service down would end it.
            if (container.isOneOff()
                    && container.isUp()
                    && stopped.removeIf(
                            each -> each.id().equals(container.owner().id()))) {
                session.progress("WARNING: service " + container.owner().shortName() + " keeps its containers while "
                        + container.name() + " runs");
            }
        }
        if (stopped.isEmpty()) {
            session.progress("No stopped containers");
            return 0;
        }
        List<ListedContainer> removed = stopped.stream()
                .flatMap(each -> ProjectLifecycle.replicas(containers, each.name()).stream())
                .toList();
        session.terminal()
                .out()
                .println("Going to remove "
                        + removed.stream().map(ListedContainer::name).collect(Collectors.joining(", ")));
        if (force || session.dryRun() || Confirmation.ask(session.terminal())) {
            session.differences().ofRemoval(removed, volumes);
            lifecycle.takeDown(stopped);
            if (volumes) {
                new ProjectVolumeRemoval(session, new SelectedServices(services.project(), services.all(), stopped))
                        .deleteAnonymous();
            }
        }
        return 0;
    }
}
