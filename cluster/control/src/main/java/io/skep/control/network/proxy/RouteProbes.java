package io.skep.control.network.proxy;

import io.skep.common.Digests;
import io.skep.common.network.ProxySyntax;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import io.skep.wire.ExternalRoute;
import io.skep.wire.ProxyRouteOrBuilder;
import io.skep.wire.ProxyRule;
import io.skep.wire.ProxySettings;
import io.skep.wire.RouteProbe;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;

/** Decides which routes are probed, and how. A route's name is {@code HOST} or {@code HOST/PATH}. */
public final class RouteProbes {
    /** The setting of a device's route that stands for the label. */
    static final String SETTING = "probe";

    /** Further names of one rule would only add load on the same application. */
    private static final int NAMES_MAX = 8;

    private RouteProbes() {}

    public static String name(ProxyRouteOrBuilder route) {
        return route.getHost() + route.getPath();
    }

    /** Returns whether a service is meant to have no reachable task now. */
    public static boolean isSuspended(ClusterState state, Service service) {
        StackUpdate update = StackUpdates.activeSafe(state, service);
        return service.getStopped()
                || service.getDown()
                || (service.getSpec().hasReplicated()
                        && service.getSpec().getReplicated().getReplicas() == 0)
                || (update != null && update.getPhaseValue() > StackUpdate.Phase.PREPARING_VALUE);
    }

    /** Returns the ID of a service's oldest running task; empty if it has none, or nothing to probe. */
    public static String oldestTask(ClusterState state, String serviceId) {
        Service service = state.services().get(serviceId);
        return service == null || !(service.getSpec().hasProxy() || ProbeLabel.isOn(service))
                ? ""
                : state.tasksOfService(serviceId).stream()
                        .filter(TaskStates::isServing)
                        .min(Comparator.comparing(TaskStates::createdAt).thenComparing(Task::getId))
                        .map(Task::getId)
                        .orElse("");
    }

    /** Returns the probes of a service, by the name of their route. */
    public static Map<String, RouteProbe> of(ClusterState state, Service service) {
        return isSuspended(state, service) || !RouteTable.settings(state).getEnabled()
                ? Map.of()
                : of(service.getSpec());
    }

    static Map<String, RouteProbe> of(ServiceSpec spec) {
        ProbeLabel label = ProbeLabel.of(spec);
        Map<String, RouteProbe> probes = new TreeMap<>();
        if (label.off()) {
            return probes;
        }
        for (ProxyRule rule : ProxyRules.of(spec)) {
            String path = label.paths().getOrDefault(rule.getPort(), "");
            if (path.isEmpty() && rule.getPort() == ProxyRules.mainPort(spec)) {
                path = label.paths().getOrDefault(ProbeLabel.MAIN, "");
            }
            RouteProbe probe = RouteProbe.newBuilder()
                    .setPath(path.isEmpty() ? startPage(rule) : path)
                    .setChosen(!path.isEmpty())
                    .setRare(label.rare())
                    .build();
            if (!onlyRedirects(rule)) {
                rule.getHostsList().stream().limit(NAMES_MAX).forEach(host -> probes.put(host + rule.getPath(), probe));
            }
        }
        return probes;
    }

    /** Returns the probes of the devices, by the name of their route. */
    public static Map<String, RouteProbe> ofDevices(ClusterState state) {
        ProxySettings settings = RouteTable.settings(state);
        Map<String, RouteProbe> probes = new TreeMap<>();
        for (ExternalRoute route : settings.getExternalRoutesList()) {
            String path = route.getSettingsOrDefault(SETTING, "");
            if (settings.getEnabled() && !path.equals(ProbeLabel.OFF) && !onlyRedirects(route.getRule())) {
                probes.put(
                        route.getName(),
                        RouteProbe.newBuilder()
                                .setPath(path)
                                .setChosen(!path.isEmpty())
                                .build());
            }
        }
        return probes;
    }

    private static boolean onlyRedirects(ProxyRule rule) {
        return rule.getOptions().getRedirect().startsWith("http");
    }

    /** Returns the path that the application gets when a client opens the route. */
    private static String startPage(ProxyRule rule) {
        String own = rule.getPath() + "/";
        String redirect = rule.getOptions().getRedirect();
        String page = redirect.startsWith(own) && ProxySyntax.isProbePath(redirect) ? redirect : own;
        return rule.getOptions().getStripPath() ? page.substring(rule.getPath().length()) : page;
    }

    /** Returns the secret by which proxies recognize probes. It is derived, so it needs no storage. */
    public static String key(ClusterState state) {
        Cluster cluster = state.cluster();
        String secret =
                cluster == null ? "" : cluster.getRootCa().getJoinTokens().getManager();
        return secret.isEmpty()
                ? ""
                : HexFormat.of()
                        .formatHex(Digests.sha256().digest(("probe key " + secret).getBytes(StandardCharsets.UTF_8)));
    }
}
