package io.skep.api.usage;

import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.status.AppState;
import io.skep.apitypes.status.CurrentState;
import io.skep.apitypes.usage.AppAvailability;
import io.skep.apitypes.usage.AvailabilityReport;
import io.skep.apitypes.usage.StateHistory;
import io.skep.apitypes.usage.UsageRoutes;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.model.Lookups;
import io.skep.control.project.Project;
import io.skep.control.status.explain.AppSubjects;
import io.skep.control.status.explain.ObservedApp;
import io.skep.control.status.state.AppStates;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.operations.usage.AppTimeline;
import io.skep.operations.usage.AvailabilityHistory;
import io.skep.operations.usage.AvailabilityRunner;
import io.skep.operations.usage.AvailabilitySpans;
import io.skep.operations.usage.AvailabilitySummary;
import io.skep.operations.usage.MovedProjects;
import io.skep.operations.usage.StateSpans;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.AvailabilityLog;
import io.skep.wire.AvailabilitySpan;
import io.skep.wire.AvailabilitySubject;
import io.skep.wire.Node;
import io.skep.wire.Service;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** {@code /skep/availability}: the present state and this manager's history of the apps that the caller may see. */
public final class AvailabilityEndpoints {
    private final ClusterProvider clusterProvider;
    private final Path dataRoot;
    private final AppStates states;
    private final Supplier<CallerPermissions> permissions;

    /** @param clusterProvider provides the whole cluster, because any node's proxy may report an outage */
    public AvailabilityEndpoints(
            ClusterProvider clusterProvider, Path dataRoot, AppStates states, Supplier<CallerPermissions> permissions) {
        this.states = states;
        this.clusterProvider = clusterProvider;
        this.dataRoot = dataRoot;
        this.permissions = permissions;
    }

    public void addTo(Router router) {
        router.add(UsageRoutes.AVAILABILITY, call -> report(call.query().name()));
    }

    /** Returns the times in which an app was failing, newest first. */
    public List<StateHistory.Stretch> incidents(String name) throws InterruptedException {
        try {
            return report(name).apps().stream()
                    .filter(app -> app.name().equals(name))
                    .flatMap(app -> app.history().periods().stream())
                    .filter(period -> period.state() == AppState.FAILING)
                    .toList();
        } catch (ApiException _) {
            // It has never been observed.
            return List.of();
        }
    }

    private AvailabilityReport report(String name) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState state = cluster.lastKnownState();
        boolean observes = AvailabilityRunner.observes(cluster);
        List<String> warnings = new ArrayList<>();
        Map<AvailabilitySubject, AvailabilityLog.App> byPlace = recorded(cluster, state, observes, warnings);
        Instant now = cluster.now();
        long end = now.getEpochSecond();
        Map<AvailabilitySubject, ObservedApp> existing = ObservedApp.all(state, now);
        Map<AvailabilitySubject, AvailabilityLog.App> recorded = MovedProjects.follow(byPlace, existing.keySet());
        if (existing.size() > AvailabilityHistory.APPS_MAX) {
            warnings.add("only " + AvailabilityHistory.APPS_MAX + " apps have a history");
        }
        List<AppAvailability> apps = new ArrayList<>();
        for (AvailabilitySubject app :
                select(state, Stream.concat(recorded.keySet().stream(), existing.keySet().stream()), name)) {
            ObservedApp observed = existing.get(app);
            AppSummary.Health health = observed == null
                    ? AppSummary.Health.REMOVED
                    : observes ? AppSummary.Health.of(states.current(observed, now)) : AppSummary.Health.UNOBSERVED;
            List<AvailabilitySpan> spans =
                    StateSpans.read(recorded.getOrDefault(app, AvailabilityLog.App.getDefaultInstance()));
            apps.add(AvailabilitySummary.of(app, health, timeline(spans, health, end), end, !name.isEmpty()));
        }
        if (apps.isEmpty() && !name.isEmpty()) {
            throw new ApiException(404, "app " + name + " not found; skep status history lists the apps");
        }
        Instant last = Instant.ofEpochSecond(end);
        return new AvailabilityReport(last.minusSeconds(AppTimeline.KEPT_SECONDS), last, apps, warnings);
    }

    /** Bridges the seconds since the last observation, and applies a transition that the next one will record. */
    private static AppTimeline timeline(List<AvailabilitySpan> spans, AppSummary.Health health, long end) {
        AppTimeline timeline = new AppTimeline();
        spans.forEach(timeline::fill);
        AvailabilitySpan last = spans.reversed().stream()
                .filter(span -> span.getEndEpochSecond() <= end)
                .findFirst()
                .orElse(null);
        CurrentState current = health.current();
        if (last != null && health.state() == AppAvailability.State.REMOVED) {
            timeline.fill(AvailabilitySpans.during(StateSpans.REMOVED, last.getEndEpochSecond(), end));
        } else if (last != null && current != null) {
            AvailabilitySpan present = StateSpans.of(current);
            if (end - last.getEndEpochSecond() <= AppStates.OBSERVATION_SECONDS_MAX) {
                timeline.fill(AvailabilitySpans.during(present, last.getEndEpochSecond(), end));
            }
            if (last.getState() != present.getState()) {
                timeline.correct(
                        AvailabilitySpans.during(present, current.since().getEpochSecond(), end));
            }
        }
        return timeline;
    }

    /** A call to this node needs its session, and so a quorum; the file does not. */
    private Map<AvailabilitySubject, AvailabilityLog.App> recorded(
            ClusterAccess cluster, ClusterState state, boolean hasQuorum, List<String> warnings)
            throws InterruptedException {
        Node self = state.nodes().get(clusterProvider.nodeId());
        AvailabilityLog log = self == null || !hasQuorum
                ? null
                : AvailabilityRunner.ask(cluster, List.of(self)).getFirst().orElse(null);
        if (log == null) {
            warnings.add("this manager is not connected to a leader, so its last ten minutes may be missing");
            log = AvailabilityHistory.saved(dataRoot);
        }
        return log.getClusterId().equals(Lookups.requireCluster(state).getId())
                ? log.getAppsList().stream().collect(Collectors.toMap(AvailabilityLog.App::getSubject, app -> app))
                : Map.of();
    }

    private List<AvailabilitySubject> select(ClusterState state, Stream<AvailabilitySubject> apps, String name) {
        CallerPermissions rights = permissions.get();
        Map<AvailabilitySubject, List<Service>> services = AppSubjects.services(state);
        Service named = state.services().byName(name);
        Set<String> projects = Project.all(AuthorizedView.of(state, rights)).stream()
                .map(Project::qualifiedName)
                .collect(Collectors.toSet());
        return apps.distinct()
                .filter(app -> name.isEmpty()
                        || app.getName().equals(name)
                        || (app.getKind().equals(AppSubjects.PROJECT)
                                && app.getName().endsWith("/" + name))
                        || (named != null && AppSubjects.appOf(named).equals(app)))
                .filter(app -> app.getKind().equals(AppSubjects.PROJECT)
                        ? rights.isAdministrator() || projects.contains(app.getName())
                        : isVisible(rights, app, services.getOrDefault(app, List.of())))
                .sorted(Comparator.comparing(AvailabilitySubject::getName).thenComparing(AvailabilitySubject::getKind))
                .toList();
    }

    /** A cause may name any service of the app, so a role by labels has to cover them all. */
    private static boolean isVisible(CallerPermissions rights, AvailabilitySubject app, List<Service> services) {
        Role role = app.getKind().equals(AppSubjects.STACK)
                ? rights.roleForStack(app.getName())
                : rights.roleFor(Annotations.getDefaultInstance());
        return role != Role.NONE
                || (!services.isEmpty()
                        && services.stream()
                                .allMatch(service ->
                                        rights.roleFor(service.getSpec().getAnnotations()) != Role.NONE));
    }
}
