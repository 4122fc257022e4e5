package io.skep.cli.compose;

import io.skep.cli.command.WideningOption;
import io.skep.cli.service.ServiceTarget;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose down}: takes services down, and on request deletes their volumes. */
@Command(
        name = "down",
        description = {
            "Stop and remove containers, and free their ports.",
            "The stack keeps its history, images, networks and backups; skep stack rm removes it."
        },
        footer = "skep compose down")
final class ComposeDownCommand extends ComposeVerb {
    enum ImageScope {
        LOCAL,
        ALL
    }

    @Parameters(paramLabel = "SERVICE", description = "Service (default: all)")
    private List<String> names = new ArrayList<>();

    @Option(
            names = {"-t", "--timeout"},
            paramLabel = "SECONDS",
            description = "Time until a container is killed (default: its stop_grace_period)")
    private @Nullable Integer timeout;

    @Option(
            names = {"-v", "--volumes"},
            description =
                    "Delete the services' named and anonymous volumes, but not external ones or the data of ./ paths")
    private boolean volumes;

    @Option(names = "--remove-orphans", description = "Also remove the services that the files lack")
    private boolean removeOrphans;

    @Option(
            names = "--rmi",
            paramLabel = "SCOPE",
            description = "With local or all: say how to delete the images, which the history needs")
    private @Nullable ImageScope images;

    @Mixin
    private WideningOption unusedYes = new WideningOption();

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        SelectedServices services = SelectedServices.of(session, names);

        List<ServiceTarget> orphans =
                removeOrphans || session.isEnabled("COMPOSE_REMOVE_ORPHANS") ? services.orphans() : List.of();
        session.differences().ofRemoval(services.containers(session), volumes);
        new ProjectLifecycle(session, timeout).takeDown(services.with(orphans).selected());
        for (ServiceTarget orphan : orphans) {
            session.progress((session.dryRun() ? "Would remove " : "Removing service ") + orphan.name());
            if (!session.dryRun()) {
                session.api().deleteIfExists("/services/" + orphan.id());
            }
        }
        if (volumes) {
            new ProjectVolumeRemoval(session, services.with(orphans)).deleteAll(names);
        }
        if (images != null && !services.selected().isEmpty()) {
            session.progress(
                    "WARNING: --rmi deletes no image, because the stack can still return to it. For newer images, run skep compose pull or build; to free the space, run skep stack rm "
                            + session.name() + " and skep image prune --all");
        }
        return 0;
    }
}
