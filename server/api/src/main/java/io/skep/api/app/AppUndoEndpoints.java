package io.skep.api.app;

import io.skep.api.http.Router;
import io.skep.api.usage.AvailabilityEndpoints;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.RouteCall;
import io.skep.apitypes.app.AppHistory;
import io.skep.apitypes.app.AppHistory.Entry;
import io.skep.apitypes.app.AppRollback;
import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.apitypes.backup.ForgottenApp;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.run.BackupCluster;
import io.skep.backup.run.ProjectRunner;
import io.skep.backup.run.RepositoryView;
import io.skep.common.container.SavedApps;
import io.skep.common.text.HumanDuration;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.volume.BackupRepositories;
import io.skep.control.deployment.update.RejectedServiceImages;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.linux.HostMachine;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.operations.NodeRequests;
import io.skep.operations.backup.BackupEntries;
import io.skep.operations.backup.BackupForgetter;
import io.skep.operations.backup.NamedTarget;
import io.skep.operations.update.ProjectUpdates;
import io.skep.operations.update.UpdateEntries;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ProjectVersions;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The timeline of an app, its rollback and its deletion, for administrators. A manager passes a project's part to its
 * node, and a node without a manager serves its own projects.
 */
public final class AppUndoEndpoints {
    private final SwarmNode self;
    private final ClusterProvider provider;
    private final @Nullable ProjectUpdates updates;
    private final ResticDirectories directories;
    private final Supplier<BackupCluster> backups;
    private final AvailabilityEndpoints availability;

    /** @param updates null if this node has no container engine */
    public AppUndoEndpoints(
            SwarmNode self,
            @Nullable ProjectUpdates updates,
            ResticDirectories directories,
            Supplier<BackupCluster> backups,
            AvailabilityEndpoints availability) {
        this.self = self;
        this.provider = new ClusterProvider(self);
        this.updates = updates;
        this.directories = directories;
        this.backups = backups;
        this.availability = availability;
    }

    public void addTo(Router router) {
        router.add(AppRoutes.ROLL_BACK, call -> reporting(() -> rollBack(call.body())));
        router.add(AppRoutes.HISTORY, call -> history(call.query().app()));
        router.add(AppRoutes.FORGET, call -> reporting(() -> forget(call.body())));
    }

    /** Adds a node's side, which only node calls reach. */
    public static void addToNode(Router router, ProjectUpdates updates) {
        router.add(AppRoutes.ROLL_BACK, call -> reporting(() -> rollBackHere(updates, call.bodyFromNode())));
        router.add(AppRoutes.HISTORY, call -> historyHere(updates, call.query().app()));
        router.add(AppBackupCalls.FORGET, call -> reporting(() -> updates.remove(call.bodyFromNode())));
    }

    private interface Work<T> {
        T run() throws IOException, InterruptedException;
    }

    private static <T> T reporting(Work<T> work) throws InterruptedException {
        try {
            return work.run();
        } catch (NodeRequests.RejectedException e) {
            throw new ApiException(e.status(), String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw new ApiException(500, String.valueOf(e.getMessage()));
        }
    }

    private static AppRollback rollBackHere(ProjectUpdates updates, AppRollback.Request request)
            throws IOException, InterruptedException {
        return updates.rollbacks().run(NamedTarget.projectName(request.app()), request);
    }

    private static AppHistory historyHere(ProjectUpdates updates, String app) {
        ProjectVersions versions = updates.versions(NamedTarget.projectName(app));
        if (!versions.hasSince()) {
            throw noSuchApp(app);
        }
        return new AppHistory(app, UpdateEntries.ofProject(versions, app), List.of());
    }

    private static ApiException noSuchApp(String app) {
        return new ApiException(404, "no such app: " + app + "; see \"skep app ls\"");
    }

    private ProjectUpdates local() {
        if (updates == null) {
            throw new ApiException(404, "this node runs no containers; name the project as NODE/NAME");
        }
        return updates;
    }

    private NamedTarget find(String app) {
        ClusterAccess cluster = self.status().controlAvailable() ? provider.cluster() : null;
        if (cluster == null
                && app.contains("/")
                && !app.startsWith(provider.nodeId() + "/")
                && !app.startsWith(HostMachine.hostname() + "/")) {
            throw new ApiException(
                    503, "this node is no manager, and serves only its own projects; omit the node's name");
        }
        return cluster == null
                ? new NamedTarget.OfProject(provider.nodeId(), NamedTarget.projectName(app), app)
                : NamedTarget.find(cluster.lastKnownState(), app, provider.nodeId());
    }

    private <R> R onNode(String nodeId, RouteCall<?, ?, R> call, Work<R> here)
            throws IOException, InterruptedException {
        return nodeId.equals(provider.nodeId())
                ? here.run()
                : NodeRequests.call(
                        provider.cluster(),
                        ProjectRunner.ready(provider.cluster().lastKnownState(), nodeId),
                        call);
    }

    private AppRollback rollBack(AppRollback.Request request) throws IOException, InterruptedException {
        return switch (find(request.app())) {
            case NamedTarget.OfProject project ->
                onNode(
                        project.nodeId(),
                        AppRoutes.ROLL_BACK.at().withBody(request),
                        () -> rollBackHere(local(), request));
            case NamedTarget.Stack(String stack) -> {
                if (!request.allow()) {
                    throw new ApiException(
                            400, request.app() + " is a stack; use POST " + DeploymentRoutes.ROLL_BACK.pattern());
                }
                List<AppRollback.Change> allowed =
                        RejectedServiceImages.of(provider.cluster().read(), stack);
                if (!request.dryRun() && !allowed.isEmpty()) {
                    var _ = provider.execute(command -> command.getChangeStackUpdateBuilder()
                            .setStack(stack)
                            .setAllowImages(true));
                }
                yield AppRollback.allowed(request.app(), allowed);
            }
        };
    }

    private AppHistory history(String name) throws InterruptedException {
        NamedTarget app = find(name);
        List<Entry> entries = new ArrayList<>();
        List<String> warnings = new ArrayList<>();
        boolean known = true;
        try {
            entries.addAll(
                    switch (app) {
                        case NamedTarget.Stack(String stack) ->
                            UpdateEntries.ofStack(provider.cluster().lastKnownState(), stack);
                        case NamedTarget.OfProject project ->
                            onNode(
                                            project.nodeId(),
                                            AppRoutes.HISTORY.at().withQuery(new AppHistory.Query(name)),
                                            () -> historyHere(local(), name))
                                    .entries();
                    });
        } catch (ApiException _) {
            known = false;
        } catch (IOException e) {
            known = !(e instanceof NodeRequests.RejectedException rejected && rejected.status() == 404);
            if (known) {
                warnings.add("its updates are not listed, because " + e.getMessage());
            }
        }
        if (self.status().controlAvailable()) {
            entries.addAll(new BackupEntries(backups.get(), directories, app).list(warnings));
            if (known || !entries.isEmpty()) {
                entries.addAll(incidents(app));
            }
        } else {
            warnings.add("only a manager lists its backups and incidents");
        }
        if (!known && entries.isEmpty()) {
            throw noSuchApp(name);
        }
        return new AppHistory(
                name,
                entries.stream()
                        .sorted(Comparator.comparing(Entry::time).reversed())
                        .map(each -> new Entry(
                                each.time().truncatedTo(ChronoUnit.SECONDS),
                                each.kind(),
                                each.text(),
                                each.notes(),
                                each.command()))
                        .toList(),
                warnings);
    }

    private List<Entry> incidents(NamedTarget app) throws InterruptedException {
        String name = app instanceof NamedTarget.OfProject project
                ? Nodes.name(provider.cluster().lastKnownState(), project.nodeId()) + "/" + project.name()
                : app.reference();
        return availability.incidents(name).stream()
                .map(period -> new Entry(
                        period.start(),
                        AppHistory.Kind.INCIDENT,
                        "failing for "
                                + HumanDuration.format(Duration.between(period.start(), period.end()))
                                        .toLowerCase(Locale.ROOT)
                                + (period.cause().isEmpty() ? "" : ": " + period.cause()),
                        List.of(),
                        ""))
                .toList();
    }

    private ForgottenApp forget(ForgottenApp.Request request) throws IOException, InterruptedException {
        NamedTarget app = request.stack() ? new NamedTarget.Stack(request.app()) : find(request.app());
        List<String> deleted = new ArrayList<>();
        List<String> kept = new ArrayList<>();
        List<String> volumes = new ArrayList<>();
        List<BackupForgetter> repositories = new ArrayList<>();
        Set<String> nodes = new TreeSet<>();
        if (self.status().controlAvailable()) {
            ClusterState state = provider.cluster().read();
            if (app instanceof NamedTarget.Stack(String stack)) {
                StackUpdates.services(state, stack)
                        .forEach(service -> deleted.add("service " + DisplayFormat.serviceName(service)));
                selectVolumes(state, stack, request, kept).forEach(volume -> {
                    if (volume.getHostPath().isEmpty()) {
                        deleted.add("volume " + volume.getName());
                    } else {
                        kept.add(volume.getHostPath() + ", which is yours to delete");
                    }
                    volumes.add(volume.getName());
                    nodes.add(volume.getNodeId());
                });
            } else if (app instanceof NamedTarget.OfProject project
                    && ProtectedProjects.on(state, project.nodeId(), project.name())
                            .isPresent()) {
                throw new ApiException(
                        409,
                        request.app() + " has a standby; first run \"skep app protect --off " + request.app() + "\"");
            }
            for (String name : BackupRepositories.names(state)) {
                repositories.add(
                        new BackupForgetter(new RepositoryView(backups.get(), name), directories, app, volumes));
            }
            nodes.removeIf(id -> !Nodes.isReady(state, id));
        } else if (self.status().state() != SwarmNode.LocalState.INACTIVE) {
            throw new ApiException(
                    503, "only a manager can delete the backups of " + request.app() + "; run this there");
        }
        if (app instanceof NamedTarget.OfProject project
                && (project.nodeId().equals(provider.nodeId())
                        || provider.cluster().localState().nodes().get(project.nodeId()) != null)) {
            nodes.add(project.nodeId());
        }
        AppBackupCalls.Remains remains = new AppBackupCalls.Remains(
                switch (app) {
                    case NamedTarget.Stack(String stack) -> SavedApps.ofStack(stack);
                    case NamedTarget.OfProject project -> project.name();
                },
                volumes,
                request.dryRun());
        for (String nodeId : nodes) {
            ForgottenApp part =
                    onNode(nodeId, AppBackupCalls.FORGET.at().withBody(remains), () -> local().remove(remains));
            deleted.addAll(part.deleted());
            kept.addAll(part.kept());
        }
        for (BackupForgetter repository : repositories) {
            repository.describe(deleted, kept);
            if (!request.dryRun()) {
                repository.run();
            }
        }
        if (deleted.isEmpty() && app instanceof NamedTarget.OfProject) {
            throw noSuchApp(request.app());
        }
        return new ForgottenApp(request.app(), app instanceof NamedTarget.Stack, deleted, kept);
    }

    /** Returns the volumes of a stack that no other uses. */
    private static List<VolumeRecord> selectVolumes(
            ClusterState state, String stack, ForgottenApp.Request request, List<String> kept) {
        if (!request.dryRun() && !StackUpdates.services(state, stack).isEmpty()) {
            throw new ApiException(409, request.app() + " still has services; remove them first");
        }
        List<VolumeRecord> own = new ArrayList<>();
        for (VolumeRecord volume : NamedTarget.volumes(state, stack)) {
            Optional<Service> other = state.services().values().stream()
                    .filter(service -> !StackUpdates.stackOf(service).equals(stack)
                            && NamedMount.ofAllSlots(state, service).stream()
                                    .anyMatch(mount -> mount.name().equals(volume.getName())))
                    .findFirst();
            if (other.isPresent()) {
                kept.add("volume " + volume.getName() + " and its backups, which service "
                        + DisplayFormat.serviceName(other.get()) + " uses too");
            } else {
                own.add(volume);
            }
        }
        return own;
    }
}
