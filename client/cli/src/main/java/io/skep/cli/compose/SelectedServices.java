package io.skep.cli.compose;

import io.skep.cli.ps.ContainerListing;
import io.skep.cli.ps.ListedContainer;
import io.skep.cli.service.ServiceTarget;
import io.skep.compose.file.ComposeProject;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The deployed services that a verb acts on. A service of the files that is not deployed is no error, as in Compose.
 *
 * @param project null if the verb runs without files
 * @param all the stack's services, including those that are down
 * @param selected the named ones, or else those of the active profiles
 */
record SelectedServices(@Nullable ComposeProject project, List<ServiceTarget> all, List<ServiceTarget> selected) {
    static SelectedServices of(ComposeSession session, List<String> names) throws IOException, InterruptedException {
        ComposeProject project = session.hasFiles() ? session.project(names) : null;
        String stack = session.name();
        List<ServiceTarget> all = session.api().list("services", stack).stream()
                .map(service -> new ServiceTarget(service, null))
                .sorted(Comparator.comparing(ServiceTarget::name))
                .toList();
        if (project != null) {
            return new SelectedServices(
                    project,
                    all,
                    withKeys(all, names.isEmpty() ? project.services().keySet() : names));
        }
        for (String name : names) {
            if (!all.isEmpty() && withKeys(all, List.of(name)).isEmpty()) {
                throw new IOException("no such service: " + name + "; see: skep compose -p " + stack + " ps --all");
            }
        }
        return new SelectedServices(null, all, names.isEmpty() ? all : withKeys(all, names));
    }

    /** A service's name cannot have the dots of its key. */
    private static List<ServiceTarget> withKeys(List<ServiceTarget> services, Collection<String> keys) {
        return services.stream()
                .filter(service ->
                        keys.stream().anyMatch(key -> key.replace('.', '-').equals(service.shortName())))
                .toList();
    }

    /** Returns the selected services that have containers. */
    List<ServiceTarget> created() {
        return selected.stream()
                .filter(service -> !service.service().flag("Down"))
                .toList();
    }

    /** Returns the services that the files lack. */
    List<ServiceTarget> orphans() {
        if (project == null) {
            return List.of();
        }
        List<ServiceTarget> orphans = new ArrayList<>(all);
        orphans.removeAll(withKeys(all, project.services().keySet()));
        orphans.removeAll(withKeys(all, project.inactiveServices()));
        return orphans;
    }

    /** Returns this selection with further services. */
    SelectedServices with(List<ServiceTarget> more) {
        return new SelectedServices(
                project,
                all,
                Stream.concat(selected.stream(), more.stream()).distinct().toList());
    }

    /** Lists the containers of the selected services. */
    List<ListedContainer> containers(ComposeSession session) throws IOException {
        List<String> ids = selected.stream().map(ServiceTarget::id).toList();
        return ContainerListing.ofStack(session.api(), session.name()).stream()
                .filter(container -> ids.contains(container.owner().id()))
                .toList();
    }
}
