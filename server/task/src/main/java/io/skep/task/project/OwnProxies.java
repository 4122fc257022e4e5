package io.skep.task.project;

import io.skep.common.container.LabeledRoute;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.record.ContainerRecord;
import io.skep.wire.ProjectContainer;
import io.skep.wire.ProjectContainer.Page;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Finds the pages that the owner's own proxy on this node serves from a container. */
final class OwnProxies {
    /** Further names would only add load on the same app. */
    private static final int PAGES_MAX = 4;

    private static final int HTTP_PORT = 80;
    private static final int HTTPS_PORT = 443;

    /** The address and ports of each proxy, as a page without a host. */
    private final Map<LabeledRoute.Proxy, Page> entrances = new EnumMap<>(LabeledRoute.Proxy.class);

    OwnProxies(Containers containers, Map<String, String> drivers) {
        // A proxy that its owner has stopped is no fault of the apps, but one that has crashed is their outage.
        List<ContainerRecord> candidates = containers.listed().stream()
                .map(Container::record)
                .filter(record ->
                        record.getState().hasStartedAt() && !record.getState().getStoppedByUser())
                .sorted(Comparator.comparing(
                                (ContainerRecord record) -> record.getState().getPid() == 0)
                        .thenComparing(ContainerRecord::getName))
                .toList();
        for (LabeledRoute.Proxy proxy : LabeledRoute.Proxy.values()) {
            candidates.stream()
                    .filter(record -> proxy.isIn(record.getConfig().getImage()))
                    .map(record -> entrance(new ContainerNetworking(record, containers, drivers)))
                    .filter(entrance -> entrance.getPort() != 0 || entrance.getTlsPort() != 0)
                    .findFirst()
                    .ifPresent(entrance -> entrances.put(proxy, entrance));
        }
    }

    private static Page entrance(ContainerNetworking networking) {
        ProjectContainer.Builder proxy = ProjectContainer.newBuilder();
        networking.describe(proxy);
        Page.Builder entrance = Page.newBuilder();
        if (proxy.getLanNetwork().equals("host")) {
            return entrance.setPort(HTTP_PORT).setTlsPort(HTTPS_PORT).build();
        }
        published(proxy, HTTP_PORT)
                .ifPresent(port -> entrance.setAddress(port.getAddress()).setPort(port.getPublished()));
        published(proxy, HTTPS_PORT)
                .ifPresent(port -> entrance.setAddress(port.getAddress()).setTlsPort(port.getPublished()));
        return entrance.build();
    }

    private static Optional<ProjectContainer.Port> published(ProjectContainer.Builder proxy, int number) {
        return proxy.getPortsList().stream()
                .filter(port -> port.getProtocol().equals("tcp")
                        && (port.getPublished() == number || port.getTarget() == number))
                .findFirst();
    }

    List<Page> pagesOf(ContainerRecord record) {
        Map<String, String> labels = record.getConfig().getLabelsMap();
        // Sablier stops an app that gets no requests.
        if (entrances.isEmpty() || labels.containsKey("sablier.enable")) {
            return List.of();
        }
        Map<String, Page> pages = new LinkedHashMap<>();
        for (LabeledRoute route : LabeledRoute.of(labels, record.getConfig().getEnvList())) {
            Page entrance = entrances.get(route.proxy());
            if (entrance != null && (!route.needsTls() || entrance.getTlsPort() != 0)) {
                // Beside a route with TLS, one without usually only redirects.
                pages.merge(
                        route.host() + route.path(),
                        entrance.toBuilder()
                                .setHost(route.host())
                                .setPath(route.path())
                                .setPort(route.needsTls() ? 0 : entrance.getPort())
                                .build(),
                        (first, second) -> first.getPort() == 0 ? first : second);
            }
        }
        return pages.values().stream().limit(PAGES_MAX).toList();
    }
}
