package io.skep.control.network.proxy;

import io.skep.common.NodeCondition;
import io.skep.common.container.ProjectMember;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.project.Project;
import io.skep.store.ClusterState;
import io.skep.wire.DeclaredPort;
import io.skep.wire.HostOptions.BoundPort;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.PortConfig;
import io.skep.wire.ProbePlan;
import io.skep.wire.ProjectContainer;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The nodes that send probes, each to the next one. Applications are probed through the first {@value #COVERED_MAX}
 * only, so that their load does not grow with the cluster. Managers come first, because they hold the floating address.
 */
public record ProbeRing(List<Node> nodes) {
    private static final int COVERED_MAX = 5;

    public static ProbeRing of(ClusterState state) {
        return new ProbeRing(state.nodes().values().stream()
                .filter(ProbeRing::isMember)
                .sorted(Comparator.comparing((Node node) -> node.getRole() != NodeRole.MANAGER)
                        .thenComparing(Node::getId))
                .toList());
    }

    private static boolean isMember(Node node) {
        return Nodes.isReady(node) && !node.getStatus().getAddr().isEmpty() && NodeCapabilities.runsProxy(node);
    }

    /** Returns the nodes through which applications are probed regularly. */
    public List<Node> covered() {
        return nodes.subList(0, Math.min(nodes.size(), COVERED_MAX));
    }

    /**
     * Returns each member's plan, by its ID.
     *
     * @param oldestTasks as in {@link ProbePlan}
     */
    public Map<String, ProbePlan> plans(List<DeclaredPort> ports, Map<String, String> oldestTasks) {
        Map<String, ProbePlan.Builder> byPeer = new LinkedHashMap<>();
        Map<String, ProbePlan.Builder> bySelf = new LinkedHashMap<>();
        for (int i = 0; i < nodes.size(); i++) {
            ProbePlan.Builder plan = ProbePlan.newBuilder()
                    .setSelf(proxy(i))
                    .setPeer(proxy((i + 1) % nodes.size()))
                    .putAllOldestTasks(oldestTasks);
            byPeer.put(plan.getPeer().getNodeId(), plan);
            bySelf.put(plan.getSelf().getNodeId(), plan);
        }
        for (DeclaredPort port : nodes.isEmpty() ? List.<DeclaredPort>of() : ports) {
            // Only its own node is sent to the address that a project reports.
            ProbePlan.Builder plan = isLoopback(port.getAddress()) || ProjectMember.isServiceId(port.getServiceId())
                    ? bySelf.get(port.getNodeId())
                    : byPeer.getOrDefault(
                            port.getNodeId(), bySelf.get(nodes.getFirst().getId()));
            if (plan != null) {
                plan.addPorts(port);
            }
        }
        Map<String, ProbePlan> plans = new LinkedHashMap<>();
        bySelf.forEach((id, plan) -> plans.put(id, plan.build()));
        return plans;
    }

    private ProbePlan.Proxy proxy(int index) {
        Node node = nodes.get(index);
        return ProbePlan.Proxy.newBuilder()
                .setNodeId(node.getId())
                .setAddress(node.getStatus().getAddr())
                .setCovered(index < COVERED_MAX)
                .build();
    }

    /** Returns the addresses and ports at which a service has declared that it speaks HTTP. */
    public List<DeclaredPort> ports(ClusterState state, Service service) {
        ServiceSpec spec = service.getSpec();
        ProbeLabel label = ProbeLabel.of(spec);
        if (label.paths().isEmpty() || RouteProbes.isSuspended(state, service)) {
            return List.of();
        }
        Set<DeclaredPort> found = new LinkedHashSet<>();
        for (PortConfig port : service.getEndpoint().getPortsList()) {
            if (port.getPublishMode() == PortConfig.PublishMode.INGRESS) {
                covered()
                        .forEach(node -> add(
                                found,
                                service.getId(),
                                spec,
                                node,
                                node.getStatus().getAddr(),
                                port));
            }
        }
        for (BoundPort port : BoundPorts.of(spec.getTask())) {
            if (port.getAddress().equals("0.0.0.0")) {
                covered().stream()
                        .filter(NodeCapabilities::isSkep)
                        .forEach(node -> add(
                                found,
                                service.getId(),
                                spec,
                                node,
                                node.getStatus().getAddr(),
                                BoundPorts.portConfig(port)));
            }
            // An address that no node has belongs to some other host.
            nodes.stream()
                    .filter(node -> isLoopback(port.getAddress())
                            || node.getDescription().getHostAddressesList().contains(port.getAddress()))
                    .limit(1)
                    .forEach(node ->
                            add(found, service.getId(), spec, node, port.getAddress(), BoundPorts.portConfig(port)));
        }
        List<Task> tasks = state.tasksOfService(service.getId()).stream()
                .filter(TaskStates::isServing)
                .sorted(Comparator.comparing(Task::getNodeId).thenComparing(Task::getId))
                .limit(COVERED_MAX)
                .toList();
        for (Task task : tasks) {
            Node node = state.nodes().get(task.getNodeId());
            if (node != null) {
                hostPorts(state, spec, task)
                        .forEach(port -> add(
                                found,
                                service.getId(),
                                spec,
                                node,
                                node.getStatus().getAddr(),
                                port));
            }
        }
        return List.copyOf(found);
    }

    /**
     * Returns the same for the container that gets a project's requests, while it runs. Its ports need not be
     * published, and its pages behind the owner's own proxy count too.
     */
    public List<DeclaredPort> ports(ProjectService service) {
        Node node = service.project().node();
        if (!service.hasDirectProbes() || !Project.isUp(service.container()) || !isMember(node)) {
            return List.of();
        }
        ServiceSpec spec = service.spec();
        Set<DeclaredPort> found = new LinkedHashSet<>();
        for (ProjectContainer.Port port : service.container().getPortsList()) {
            String address = port.getAddress().isEmpty() ? node.getStatus().getAddr() : port.getAddress();
            add(found, service.id(), spec, node, address, ProjectService.portConfig(port));
        }
        ProbeLabel label = ProbeLabel.of(spec);
        String own = service.container().getAddress();
        DeclaredPort common = DeclaredPort.newBuilder()
                .setServiceId(service.id())
                .setNodeId(node.getId())
                .build();
        label.paths().forEach((port, path) -> {
            if (port != ProbeLabel.MAIN && !own.isEmpty() && !ProbeLabel.isPublishedOrRouted(spec, port)) {
                found.add(common.toBuilder()
                        .setAddress(own)
                        .setPort(port)
                        .setTargetPort(port)
                        .setProbe(label.probeOf(path))
                        .build());
            }
        });
        String chosen = label.paths().getOrDefault(ProbeLabel.MAIN, "");
        for (ProjectContainer.Page page : label.off()
                ? List.<ProjectContainer.Page>of()
                : service.container().getPagesList()) {
            found.add(common.toBuilder()
                    .setAddress(page.getAddress().isEmpty() ? node.getStatus().getAddr() : page.getAddress())
                    .setHost(page.getHost())
                    .setPort(page.getPort())
                    .setTlsPort(page.getTlsPort())
                    // Skep does not know whether that proxy strips a route's path.
                    .setProbe((page.getPath().equals("/")
                                    ? label.probeOf(chosen)
                                    : label.probeOf("").setPath(page.getPath()))
                            .setAutomatic(true))
                    .build());
        }
        return List.copyOf(found);
    }

    private static Stream<PortConfig> hostPorts(ClusterState state, ServiceSpec spec, Task task) {
        return ProxyResolver.isOnHost(state, spec)
                ? ProbeLabel.of(spec).paths().keySet().stream()
                        .map(port -> PortConfig.newBuilder()
                                .setPublishedPort(port)
                                .setTargetPort(port)
                                .build())
                : task.getStatus().getPortStatus().getPortsList().stream();
    }

    private static void add(
            Set<DeclaredPort> found, String serviceId, ServiceSpec spec, Node node, String address, PortConfig port) {
        ProbeLabel label = ProbeLabel.of(spec);
        String path = label.pathOf(spec, port);
        if (path != null && !address.isEmpty() && !isTaken(node, port.getPublishedPort())) {
            found.add(DeclaredPort.newBuilder()
                    .setServiceId(serviceId)
                    .setNodeId(node.getId())
                    .setAddress(address)
                    .setPort(port.getPublishedPort())
                    .setTargetPort(port.getTargetPort())
                    .setProbe(label.probeOf(path))
                    .build());
        }
    }

    /** Another program would get the request. */
    private static boolean isTaken(Node node, int port) {
        return node.getDescription().getConditionsList().stream()
                .anyMatch(condition -> condition.getType().equals(NodeCondition.Type.PORT_CONFLICT.id())
                        && (":" + condition.getSubject()).endsWith(":" + port + "/tcp"));
    }

    private static boolean isLoopback(String address) {
        return address.startsWith("127.") || address.equals("::1");
    }
}
