package io.skep.manager.dispatcher;

import io.skep.common.container.ProjectMember;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.TaskStates;
import io.skep.control.network.proxy.ProbeLabel;
import io.skep.control.network.proxy.ProbeRing;
import io.skep.control.network.proxy.ProjectService;
import io.skep.control.network.proxy.RouteProbes;
import io.skep.control.network.proxy.RouteTable;
import io.skep.control.project.Project;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.wire.Node;
import io.skep.wire.ProbePlan;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Builds the nodes' plans for probes once per change, for all sessions of a manager. Thread-safe. */
final class ProbePlans {
    // The tables that the results were built from. They are immutable, and compared by identity.
    private Object services = List.of();
    private List<?> sources = List.of();

    private volatile List<Service> labeled = List.of();
    private Object nodes = List.of();
    private List<ProjectService> labeledProjects = List.of();
    private Map<String, ProbePlan> plans = Map.of();

    /**
     * Returns whether a commit may change the declared ports or the oldest tasks. {@link ProxyConfigs} notices all
     * other changes.
     */
    boolean isAffectedBy(Commit commit) {
        Set<String> withChangedTasks = new HashSet<>();
        for (Event<?> event : commit.events()) {
            if (isLabeled(commit.after(), event.before())
                    || isLabeled(commit.after(), event.after())
                    || (!labeled.isEmpty() && (event.as(Kind.NODE) != null || event.as(Kind.STACK_UPDATE) != null))) {
                return true;
            }
            if (isServing(event.before()) != isServing(event.after())
                    && (event.after() == null ? event.before() : event.after()) instanceof Task task) {
                withChangedTasks.add(task.getServiceId());
            }
        }
        return withChangedTasks.stream()
                .anyMatch(id -> !RouteProbes.oldestTask(commit.before(), id)
                        .equals(RouteProbes.oldestTask(commit.after(), id)));
    }

    private static boolean isServing(@Nullable Object object) {
        return object instanceof Task task && TaskStates.isServing(task);
    }

    private static boolean isLabeled(ClusterState state, @Nullable Object object) {
        if (object instanceof Node node) {
            return mayHaveLabeledProjects(node);
        }
        return (object instanceof Task task ? state.services().get(task.getServiceId()) : object)
                        instanceof Service service
                && ProbeLabel.isOn(service);
    }

    private static boolean mayHaveLabeledProjects(Node node) {
        return node.getProjectNames().getProbesCount() > 0
                || Project.of(node).stream()
                        .flatMap(project -> project.containers().stream())
                        .anyMatch(container ->
                                container.containsLabels(SkepLabel.PROBE.key()) || container.getPagesCount() > 0);
    }

    /** Returns null if the node has nothing to probe. */
    synchronized @Nullable ProbePlan of(ClusterState state, String nodeId) {
        if (!services.equals(state.services())) {
            services = state.services();
            labeled =
                    state.services().values().stream().filter(ProbeLabel::isOn).toList();
        }
        if (!nodes.equals(state.nodes())) {
            nodes = state.nodes();
            labeledProjects = state.nodes().values().stream()
                    .filter(ProbePlans::mayHaveLabeledProjects)
                    .flatMap(node -> Project.of(node).stream())
                    .flatMap(project -> ProjectService.of(project).stream())
                    .filter(service -> service.hasDirectProbes() && Project.isUp(service.container()))
                    .toList();
        }
        if (labeled.isEmpty()
                && labeledProjects.isEmpty()
                && !RouteTable.settings(state).getEnabled()) {
            sources = List.of();
            return null;
        }
        List<?> latest = List.of(state.nodes(), services, state.tasks(), state.table(Kind.STACK_UPDATE));
        if (!latest.equals(sources)) {
            ProbeRing ring = ProbeRing.of(state);
            plans = ring.plans(
                    Stream.concat(
                                    labeled.stream().flatMap(service -> ring.ports(state, service).stream()),
                                    labeledProjects.stream().flatMap(service -> ring.ports(service).stream()))
                            .toList(),
                    oldestTasks(state));
            sources = latest;
        }
        return plans.get(nodeId);
    }

    private Map<String, String> oldestTasks(ClusterState state) {
        Map<String, String> tasks = new TreeMap<>();
        for (Service service : state.services().values()) {
            String task = RouteProbes.oldestTask(state, service.getId());
            if (!task.isEmpty()) {
                tasks.put(service.getId(), task);
            }
        }
        for (Node node : state.nodes().values()) {
            node.getProjectNames().getClaimsList().stream()
                    .filter(claim -> !claim.getContainerId().isEmpty())
                    .forEach(claim -> tasks.put(
                            ProjectMember.serviceId(node.getId(), claim.getProject(), claim.getService()),
                            claim.getContainerId()));
        }
        labeledProjects.forEach(
                service -> tasks.put(service.id(), service.container().getId()));
        return tasks;
    }
}
