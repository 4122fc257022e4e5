package io.skep.api.app;

import io.skep.api.swarm.ImageUpdateEndpoints;
import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.balance.AppVerdict;
import io.skep.common.label.StackLabels;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.verdict.ClusterApp;
import io.skep.control.data.verdict.VerdictCache;
import io.skep.control.deployment.image.UpdateOutlook;
import io.skep.control.deployment.image.WatchedService;
import io.skep.control.network.exposure.Audience;
import io.skep.control.network.exposure.Entrance;
import io.skep.control.network.exposure.Exposure;
import io.skep.control.status.explain.AppSubjects;
import io.skep.control.status.explain.CallerHints;
import io.skep.control.status.state.AppStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AvailabilitySubject;
import io.skep.wire.FollowedStack;
import io.skep.wire.Service;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Groups the cluster's observations and verdicts by app. Each is computed once for all apps. */
final class AppSummaries {
    private final ClusterState state;
    private final Instant now;
    private final Map<AvailabilitySubject, List<Service>> servicesByApp;
    private final AppHealth health;
    private final Exposure exposure;
    private final AppBackups backups;

    AppSummaries(ClusterState state, AppStates states, boolean hasQuorum, Instant now) {
        this.state = state;
        this.now = now;
        this.servicesByApp = ClusterApp.all(state).stream()
                .collect(Collectors.toMap(app -> subject(app.name(), app.isStack()), ClusterApp::services));
        this.health = new AppHealth(state, states, hasQuorum, now);
        this.exposure = Exposure.of(state);
        this.backups = new AppBackups(state, now);
    }

    /** Lists the projects too. */
    List<AppSummary> all(CallerPermissions rights, VerdictCache verdicts) {
        ClusterState visible = AuthorizedView.of(state, rights);
        Map<String, AppVerdict> ofProtected = verdicts.of(state, visible, now).list().stream()
                .filter(AppSummaries::isOfProject)
                .collect(Collectors.toMap(
                        verdict -> StackLabels.appName(verdict.app()), verdict -> forCaller(verdict, rights)));
        List<AppSummary> apps = new ArrayList<>(list(rights, verdicts));
        apps.addAll(new ProjectRows(state, backups, ofProtected)
                .of(visible, new ProjectSummaries(state, health, exposure)));
        apps.sort(Comparator.comparing(AppSummary::name));
        return apps;
    }

    List<AppSummary> list(CallerPermissions rights, VerdictCache verdicts) {
        ClusterState visible = AuthorizedView.of(state, rights);
        List<AppSummary> apps = new ArrayList<>();
        // Only an app whose services the caller all sees has a verdict.
        for (AppVerdict verdict : verdicts.of(state, visible, now).list()) {
            if (!isOfProject(verdict)) {
                apps.add(summarize(subject(verdict.app(), verdict.stack()), forCaller(verdict, rights)));
            }
        }
        for (FollowedStack followed : visible.followedStacks().values()) {
            AvailabilitySubject app = subject(followed.getId(), true);
            if (!servicesByApp.containsKey(app)) {
                apps.add(summarize(app, null));
            }
        }
        apps.sort(Comparator.comparing(AppSummary::name));
        return apps;
    }

    private static boolean isOfProject(AppVerdict verdict) {
        return !verdict.stack() && StackLabels.isProject(verdict.app());
    }

    private AppVerdict forCaller(AppVerdict verdict, CallerPermissions rights) {
        return verdict.withExplanation(
                verdict.node(),
                verdict.reason(),
                verdict.hints().stream()
                        .map(hint -> CallerHints.adapt(state, rights, hint))
                        .toList());
    }

    /** Returns the last part of an image's name, with its tag. */
    static String version(String image) {
        String name = image.replaceFirst("@.*", "");
        return name.startsWith("sha256:") ? "" : name.substring(name.lastIndexOf('/') + 1);
    }

    private static AvailabilitySubject subject(String name, boolean isStack) {
        return AvailabilitySubject.newBuilder()
                .setKind(isStack ? AppSubjects.STACK : AppSubjects.SERVICE)
                .setName(name)
                .build();
    }

    private AppSummary summarize(AvailabilitySubject app, @Nullable AppVerdict verdict) {
        List<Service> services = servicesByApp.getOrDefault(app, List.of());
        List<String> names = services.stream().map(DisplayFormat::serviceName).toList();
        List<String> volumes = services.stream()
                .flatMap(service -> NamedMount.ofAllSlots(state, service).stream())
                .map(NamedMount::name)
                .distinct()
                .sorted()
                .toList();
        List<Entrance> entrances = names.stream()
                .flatMap(name -> exposure.entrancesOf(Entrance.Owner.service(name)).stream())
                .toList();
        return new AppSummary(
                app.getName(),
                app.getName(),
                app.getKind().equals(AppSubjects.STACK),
                null,
                services.stream()
                        .min(Comparator.comparing(
                                        (Service service) -> !service.getSpec().hasProxy())
                                .thenComparing(service -> service.getEndpoint().getPortsCount() == 0))
                        .map(service -> version(
                                service.getSpec().getTask().getContainer().getImage()))
                        .orElse(""),
                names,
                volumes,
                health.of(app),
                links(entrances),
                audience(entrances),
                verdict,
                verdict == null ? "" : verdict.describe(),
                backups.of(names, volumes),
                services.stream()
                        .flatMap(service -> Stream.ofNullable(WatchedService.of(state, service.getId())))
                        .map(watched -> ImageUpdateEndpoints.describe(watched, UpdateOutlook.of(watched, now)))
                        .toList());
    }

    static List<String> links(List<Entrance> entrances) {
        return entrances.stream()
                .filter(entrance ->
                        entrance.isRoute() && !entrance.route().getHost().startsWith("*"))
                .map(Entrance::address)
                .sorted()
                .toList();
    }

    static String audience(List<Entrance> entrances) {
        return entrances.stream()
                .map(Entrance::audience)
                .reduce(Audience::union)
                .map(Audience::text)
                .orElse("");
    }
}
