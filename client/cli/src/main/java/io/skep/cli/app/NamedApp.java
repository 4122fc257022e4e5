package io.skep.cli.app;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.cli.engine.DaemonClient;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The app that a user has named. */
public sealed interface NamedApp {
    String HELP = "A stack, a project, or NODE/PROJECT";

    record OfProject(ProjectSummary project) implements NamedApp {}

    /** A stack, or a service outside any. */
    record OfServices(AppSummary app) implements NamedApp {
        /** Returns the full name of one of its services, given with or without the stack's. */
        String service(String name) throws IOException {
            return Stream.of(app.name() + "_" + name, name)
                    .filter(app.services()::contains)
                    .findFirst()
                    .orElseThrow(() -> new IOException(
                            app.name() + " has no service " + name + "; it has " + String.join(", ", app.services())));
        }

        /** Runs {@code skep service update} for one of its services, and returns the exit code. */
        int update(String service, List<String> options, DaemonClient daemon, ToIntFunction<List<String>> skep)
                throws IOException {
            return skep.applyAsInt(
                    Stream.of(List.of("service", "update"), daemon.options(), options, List.of("--", service(service)))
                            .flatMap(List::stream)
                            .toList());
        }
    }

    static NamedApp find(ApiClient api, String name) throws IOException {
        Optional<NamedApp> found = lookUp(api, name);
        if (found.isPresent()) {
            return found.get();
        }
        boolean isDown = api.call(AppRoutes.LIST.at().withQuery(new AppSummary.Query(true))).stream()
                .anyMatch(app -> app.name().equals(name) || app.reference().equals(name));
        throw new IOException(
                isDown
                        ? "project " + name
                                + " is down; run \"docker compose up -d\" in its directory, or see: skep app history "
                                + name
                        : "no such app: " + name + "; see: skep app ls");
    }

    /** A name without a node means the stack, if a project has that name too. */
    static Optional<NamedApp> lookUp(ApiClient api, String name) throws IOException {
        for (AppSummary app : api.call(AppRoutes.LIST.at())) {
            if (app.name().equals(name)) {
                return Optional.of(new OfServices(app));
            }
        }
        return project(api, name).map(OfProject::new);
    }

    /** Returns the stack of a name. A node that is no manager knows none. */
    static Optional<AppSummary> stack(ApiClient api, String name) throws IOException {
        try {
            return api.call(AppRoutes.LIST.at()).stream()
                    .filter(app -> app.name().equals(name))
                    .findFirst();
        } catch (ApiStatusException e) {
            if (e.status() != 503) {
                throw e;
            }
            return Optional.empty();
        }
    }

    static Optional<ProjectSummary> project(ApiClient api, String name) throws IOException {
        List<ProjectSummary> found = api.call(AppRoutes.PROJECTS.at()).stream()
                .filter(project -> List.of(
                                project.name(), project.qualifiedName(), project.nodeId() + "/" + project.name())
                        .contains(name))
                .toList();
        if (found.size() > 1) {
            throw new IOException("project " + name + " is on several nodes; choose one of "
                    + found.stream().map(ProjectSummary::qualifiedName).collect(Collectors.joining(", ")));
        }
        return found.stream().findFirst();
    }
}
