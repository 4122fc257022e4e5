package io.skep.manager.dispatcher;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.model.Lookups;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.wire.ClusterNames;
import io.skep.wire.Node;
import io.skep.wire.NodeDescription;
import io.skep.wire.PortConfig;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Builds the data for nodes that run the LAN DNS server: node addresses, and the names of services that have published
 * ports, a name label or a proxy route. No other service data leaves the managers.
 */
final class LanDnsNames {

    private LanDnsNames() {}

    /** Returns whether an event may change the names. */
    static boolean isAffectedBy(ClusterState state, Event<?> event) {
        Event<Task> task = event.as(Kind.TASK);
        if (task != null) {
            return isRunning(task.before()) != isRunning(task.after()) && publishesOnlyHostPorts(state, task);
        }
        return event.as(Kind.NODE) != null || event.as(Kind.SERVICE) != null;
    }

    private static boolean publishesOnlyHostPorts(ClusterState state, Event<Task> event) {
        Task task = event.after() == null ? event.before() : event.after();
        Service service = task == null ? null : state.services().get(task.getServiceId());
        return service != null && publishesOnlyHostPorts(service.getSpec());
    }

    private static boolean isRunning(@Nullable Task task) {
        return task != null && task.getStatus().getState() == TaskState.RUNNING;
    }

    private static boolean publishesOnlyHostPorts(ServiceSpec spec) {
        List<PortConfig> ports = spec.getEndpoint().getPortsList();
        return !ports.isEmpty()
                && ports.stream().allMatch(port -> port.getPublishMode() == PortConfig.PublishMode.HOST);
    }

    static ClusterNames of(ClusterState state) {
        ClusterNames.Builder names = ClusterNames.newBuilder();
        Map<String, Integer> places = new HashMap<>();
        for (Node node : state.nodes().values()) {
            places.put(node.getId(), names.getNodesCount());
            names.addNodes(node(node));
        }
        addProxyNames(state, places, names);
        for (Service service : state.services().values()) {
            ServiceSpec spec = service.getSpec();
            List<String> own = labelNames(spec);
            if (service.getPendingDelete()
                    || service.getDown()
                    || (own.isEmpty() && spec.getEndpoint().getPortsCount() == 0)) {
                continue;
            }
            ClusterNames.Service.Builder told = names.addServicesBuilder()
                    .setName(spec.getAnnotations().getName())
                    .setStack(spec.getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, ""))
                    .addAllOwnNames(own);
            if (publishesOnlyHostPorts(spec)) {
                told.setOnlyThere(true);
                state.tasksOfService(service.getId()).stream()
                        .filter(LanDnsNames::isRunning)
                        .map(task -> places.get(task.getNodeId()))
                        .filter(place -> place != null)
                        .distinct()
                        .sorted()
                        .forEach(told::addNodes);
            }
        }
        return names.build();
    }

    /**
     * Adds the proxy's names, which resolve to the floating address, or else to the nodes that run the proxy. They
     * precede the services, because the first alias wins.
     */
    private static void addProxyNames(ClusterState state, Map<String, Integer> places, ClusterNames.Builder names) {
        RouteTable routes = RouteTable.of(state);
        List<String> outside = LocalProxyNames.outsideLanDomain(state, routes);
        List<String> lanNames = routes.hosts().stream()
                .map(host -> RouteTable.withoutLanDomain(state, host))
                .filter(each -> !each.isEmpty())
                .toList();
        if (lanNames.isEmpty() && outside.isEmpty()) {
            return;
        }
        // No client asks for the default, so it hides no service.
        String name = lanNames.stream()
                .filter(each -> !each.startsWith("*"))
                .findFirst()
                .orElse("_proxy");
        ClusterNames.Service.Builder proxy = names.addServicesBuilder()
                .setName(name)
                .addAllOutsideNames(outside)
                .addAllOwnNames(lanNames)
                .setOnlyThere(true);
        String floating = Lookups.requireCluster(state).getFloatingAddress();
        if (floating.isEmpty()) {
            state.nodes().values().stream()
                    .filter(NodeCapabilities::runsProxy)
                    .forEach(node -> proxy.addNodes(Objects.requireNonNull(places.get(node.getId()))));
        } else {
            // The floating address is listed as a node.
            proxy.addNodes(names.getNodesCount());
            names.addNodesBuilder().setName(name).addAddresses(floating).setReady(true);
        }
    }

    private static ClusterNames.Node node(Node node) {
        NodeDescription description = node.getDescription();
        Set<String> addresses = new LinkedHashSet<>(description.getAddressesList());
        if (addresses.isEmpty() && !node.getStatus().getAddr().isEmpty()) {
            addresses.add(node.getStatus().getAddr());
        }
        return ClusterNames.Node.newBuilder()
                .setName(description.getHostname())
                .addAllAddresses(addresses)
                .setReady(Nodes.isReady(node))
                .setPublishesPorts(!description.getEngine().containsLabels(SkepLabel.WITHOUT_EXECUTOR.key()))
                .setAnswersNames(description.getAnswersNames())
                .build();
    }

    private static List<String> labelNames(ServiceSpec spec) {
        String written = spec.getAnnotations()
                .getLabelsOrDefault(
                        SkepLabel.NAME.key(),
                        spec.getTask().getContainer().getLabelsOrDefault(SkepLabel.NAME.key(), ""));
        List<String> names = new ArrayList<>();
        for (String name : written.split("[,\\s]+", -1)) {
            if (!name.isEmpty()) {
                names.add(name);
            }
        }
        return names;
    }
}
