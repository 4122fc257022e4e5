package io.skep.cli.compose;

import io.skep.apitypes.service.ServiceRoutes;
import io.skep.cli.ps.ListedContainer;
import io.skep.cli.service.ServiceTarget;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose kill}: sends a signal to containers. */
@Command(
        name = "kill",
        description = "Stop services at once, or send them a signal.",
        footer = "skep compose kill -s SIGHUP web")
final class ComposeKillCommand extends ComposeVerb {
    @Parameters(paramLabel = "SERVICE", description = "Service (default: all)")
    private List<String> names = new ArrayList<>();

    @Option(
            names = {"-s", "--signal"},
            paramLabel = "SIGNAL",
            description = "Signal to send (default: SIGKILL, after which the service stays stopped)")
    private String signal = "SIGKILL";

    @Option(names = "--remove-orphans", description = "Include the services that the files lack")
    private boolean orphans;

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        SelectedServices services = SelectedServices.of(session, names);

        if (names.isEmpty() && (orphans || session.isEnabled("COMPOSE_REMOVE_ORPHANS"))) {
            services = services.with(services.orphans());
        }
        List<ListedContainer> containers = services.containers(session).stream()
                .filter(each -> each.isUp() && (orphans || !each.isOneOff()))
                .toList();
        if (containers.isEmpty()) {
            session.progress("No container to kill");
        }
        // Stopping comes first, or the restart policy would replace the killed containers.
        List<ServiceTarget> stopped = signal.matches("(?i)9|(SIG)?KILL")
                ? containers.stream()
                        .filter(each -> !each.isOneOff())
                        .map(ListedContainer::owner)
                        .distinct()
                        .toList()
                : List.of();
        session.differences().ofKill(stopped);
        ProjectLifecycle lifecycle = new ProjectLifecycle(session, 0);
        for (ServiceTarget service : stopped) {
            lifecycle.send(ServiceRoutes.STOP, "stop", service);
        }
        for (ListedContainer container : containers) {
            session.progress((session.dryRun() ? "Would send " : "Sending ") + signal + " to " + container.name());
            // A stop that was already in progress keeps its own grace period.
            boolean ends = stopped.contains(container.owner())
                    && !container.isOneOff()
                    && !container.service().flag("Stopped");
            if (container.hasProcess() && !ends && !session.dryRun()) {
                kill(session, container);
            }
        }
        lifecycle.awaitStopped(stopped);
        return 0;
    }

    private void kill(ComposeSession session, ListedContainer container) throws IOException {
        try {
            session.api()
                    .send(ApiRequest.of(
                            "POST", "/containers/" + container.id() + "/kill?signal=" + ApiRequest.encode(signal)));
        } catch (ApiStatusException e) {
            // These mean that it has exited in the meantime.
            if (e.status() != 404 && e.status() != 409) {
                throw e;
            }
        }
    }
}
