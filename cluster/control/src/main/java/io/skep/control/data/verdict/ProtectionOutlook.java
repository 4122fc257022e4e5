package io.skep.control.data.verdict;

import io.skep.apitypes.volume.ReplicationDetails.Method;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ControlCharacters;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.move.ProjectFit;
import io.skep.control.data.protect.AppMethod;
import io.skep.control.data.protect.ProtectionScope;
import io.skep.control.data.replica.Failover;
import io.skep.control.data.replica.Standbys;
import io.skep.control.data.volume.CpuShortfall;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Lookups;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.ProtectedProject;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Finds the standbys of a stack's data, and what limits its protection. */
public final class ProtectionOutlook {
    private final ClusterState state;
    private final ProtectionScope scope;
    private final boolean enabled;
    private final List<VolumeRecord> volumes;
    private final Map<String, Node> standbys = new HashMap<>();
    private final Set<String> obstacles = new LinkedHashSet<>();

    public ProtectionOutlook(ClusterState state, String stack) {
        this.state = state;
        this.scope = ProtectionScope.of(state, stack);
        this.enabled = ProtectedMounts.isProtected(state, stack);
        this.volumes = enabled ? scope.volumes(state) : scope.volumesWithUnused(state);
        for (VolumeRecord volume : volumes) {
            if (method(volume) != Method.NONE && state.nodes().get(volume.getNodeId()) != null) {
                Standbys.Choice choice = Standbys.preview(state, volume, NodeFit.RULES);
                Node node = choice.node();
                if (node != null) {
                    standbys.put(volume.getName(), node);
                }
                if (!choice.problem().isEmpty()) {
                    obstacles.add((node == null ? "no standby" : "standby " + DisplayFormat.name(node)) + ": "
                            + choice.problem());
                }
            }
        }
        scope.services().forEach(this::checkPlacement);
        ProtectedProjects.recipe(state, stack).ifPresent(this::checkProject);
    }

    public ProtectionScope scope() {
        return scope;
    }

    public boolean isEnabled() {
        return enabled;
    }

    public List<VolumeRecord> volumes() {
        return volumes;
    }

    /** Returns the node that has or would get a volume's second copy, or null. */
    public @Nullable Node standby(VolumeRecord volume) {
        return standbys.get(volume.getName());
    }

    /** Returns what would keep the stack from running on another node. */
    public List<String> obstacles() {
        return List.copyOf(obstacles);
    }

    /** Returns whether the loss of a node with its data would cost the quorum. */
    public boolean dependsOnQuorumNode() {
        return !quorumNodes().isEmpty();
    }

    public static Method method(VolumeRecord volume) {
        return volume.getReplication().getWanted()
                ? Method.SYNC
                : volume.hasPeriodicWish() ? Method.PERIODIC : Method.NONE;
    }

    private void checkProject(VolumeRecord recipe) {
        ProtectedProject project = recipe.getProject();
        if (!project.getStandbyProblem().isEmpty()) {
            obstacles.add("standby " + Nodes.name(state, PeriodicCopies.standbyId(recipe)) + ": "
                    + project.getStandbyProblem());
        }
    }

    /** The choice of a standby checks the tasks with data. The others need any second node. */
    private void checkPlacement(Service service) {
        List<Task> tasks = state.tasksOfService(service.getId()).stream()
                .filter(TaskStates::isServing)
                .toList();
        Set<String> nodeIds = tasks.stream().map(Task::getNodeId).collect(Collectors.toSet());
        Task next = tasks.isEmpty() ? Task.getDefaultInstance() : tasks.getFirst();
        if (nodeIds.size() == 1 && !TaskStates.isJob(service) && !TaskStates.isReplacedWhenEvicted(next)) {
            obstacles.add("service " + DisplayFormat.serviceName(service)
                    + " has the restart condition none; give it a restart policy");
        } else if (nodeIds.size() == 1
                && service.getSpec().hasGlobal()
                && state.nodes().size() > 1) {
            obstacles.add("the global service " + DisplayFormat.serviceName(service) + " runs on only one node");
        }
        if (nodeIds.size() != 1
                || TaskStates.isGlobal(service)
                || NetworkModes.isCompanion(next.getSpec())
                || !VolumePlacement.of(state, next).volumes().isEmpty()) {
            return;
        }
        SortedSet<String> reasons = new TreeSet<>();
        for (Node node : state.nodes().values()) {
            if (Nodes.isAvailable(node) && !nodeIds.contains(node.getId())) {
                String rejection = NodeFit.rejection(state, List.of(next), node);
                if (rejection == null) {
                    return;
                }
                reasons.add(DisplayFormat.name(node) + ": " + rejection);
            }
        }
        if (!reasons.isEmpty()) {
            obstacles.add(
                    "service " + DisplayFormat.serviceName(service) + " has no second node; " + reasons.getFirst());
        }
    }

    /** Returns a note for each node to which data has failed over. */
    public List<String> absences() {
        return volumes.stream()
                .filter(PeriodicCopies::isAway)
                .map(volume -> "its data has failed over to node " + VolumeRecords.ownerName(state, volume)
                        + ", and stays there until: " + StackLabels.command("failback", scope.stack()))
                .distinct()
                .toList();
    }

    /** Returns what the owner should know about a failover. */
    public List<String> notes() {
        List<String> notes = new ArrayList<>(absences());
        List<VolumeRecord> periodic = volumes.stream()
                .filter(volume -> method(volume) == Method.PERIODIC)
                .toList();
        if (periodic.stream().map(VolumeRecord::getNodeId).distinct().count() > 1) {
            notes.add("its data is on several nodes; after the loss of one, that node's part is older than the rest");
        } else if (AppMethod.isMixed(state, scope)) {
            notes.add("after a failover, its periodically copied data is older than its synchronous volumes; "
                    + AppMethod.wayToOne(state, scope));
        }
        if (periodic.stream()
                .anyMatch(volume -> volume.getPeriodicWish().hasAcceptedLoss()
                        && volume.getPeriodicWish().getAcceptedLoss().getSeconds()
                                <= PeriodicCopies.interval(volume)
                                        .plus(Failover.DETECTION)
                                        .toSeconds())) {
            notes.add(
                    "the accepted loss does not cover the interval and the time to notice a lost node, so a failover will at times wait for your command");
        }
        if (!periodic.isEmpty() && periodic.stream().noneMatch(PeriodicCopies::mayPause)) {
            notes.add(
                    "its periodic copies do not pause it while its node is cut off, so a failover needs that node switched off, and --node-is-off");
        }
        volumes.stream()
                .filter(volume -> standbys.containsKey(volume.getName()))
                .flatMap(volume -> Stream.ofNullable(CpuShortfall.of(
                        state,
                        volume.getNodeId(),
                        Objects.requireNonNull(standby(volume)).getId())))
                .distinct()
                .forEach(notes::add);
        quorumNodes()
                .forEach(node -> notes.add("node " + DisplayFormat.name(node)
                        + " is needed for the quorum, so no failover is unattended, and after its loss you must"
                        + " first recover the cluster, with skep recover; three managers avoid both"));
        ProtectedProjects.recipe(state, scope.stack())
                .map(ProjectFit::foreignNetworks)
                .filter(networks -> !networks.isEmpty())
                .ifPresent(networks -> notes.add(
                        "the other containers on network " + ControlCharacters.escape(String.join(", ", networks))
                                + " stay behind; if one is its reverse proxy, protect that too"));
        List<String> neighbours = neighbours();
        if (!neighbours.isEmpty()) {
            notes.add("it shares a network with the unprotected data of " + String.join(", ", neighbours)
                    + "; if it needs those services, protect their stacks, or name them in the label "
                    + SkepLabel.DEPENDS_ON.key());
        }
        return notes;
    }

    private List<Node> quorumNodes() {
        List<Node> managers = state.nodes().values().stream()
                .filter(node -> node.getRole() == NodeRole.MANAGER)
                .toList();
        return managers.size() >= 3 || standbys.isEmpty()
                ? List.of()
                : managers.stream()
                        .filter(node -> standbys.containsValue(node)
                                || volumes.stream()
                                        .anyMatch(volume -> volume.getNodeId().equals(node.getId())))
                        .toList();
    }

    /** An app may use another stack's database without declaring that. */
    private List<String> neighbours() {
        Set<String> networks =
                scope.services().stream().flatMap(ProtectionOutlook::networks).collect(Collectors.toSet());
        return state.services().values().stream()
                .filter(service ->
                        !scope.services().contains(service) && networks(service).anyMatch(networks::contains))
                .filter(service -> NamedMount.ofAllSlots(state, service).stream()
                        .flatMap(mount -> Stream.ofNullable(state.volumes().get(mount.name())))
                        .anyMatch(volume -> method(volume) == Method.NONE && !VolumeRecords.isShared(volume)))
                .map(DisplayFormat::serviceName)
                .sorted()
                .toList();
    }

    private static Stream<String> networks(Service service) {
        return Lookups.networksOf(service.getSpec()).stream().map(NetworkAttachmentConfig::getTarget);
    }
}
