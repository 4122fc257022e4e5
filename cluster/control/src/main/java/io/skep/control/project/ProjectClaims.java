package io.skep.control.project;

import io.skep.common.container.SavedApps;
import io.skep.common.label.StackLabels;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectClaim;
import io.skep.wire.ProjectClaim.Role;
import io.skep.wire.ProjectGrant;
import io.skep.wire.ProtectedProject;
import io.skep.wire.StaleCopy;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Tells each node whether it may run the projects that can change their node. */
public final class ProjectClaims {
    private ProjectClaims() {}

    /** Returns the claims on a node, by the project's name. Reads all volume records. */
    public static List<ProjectClaim> on(ClusterState state, String nodeId) {
        Map<String, ProjectClaim> claims = new TreeMap<>();
        for (ProjectBackup backup : ProjectBackups.all(state)) {
            if (SavedApps.isProject(backup.getName()) && backup.containsFormerNodes(nodeId)) {
                claims.put(
                        backup.getName(),
                        away(state, backup.getName(), backup.getNodeId(), false)
                                .setDeparture(backup.getKey() + "/" + backup.getFormerNodesOrThrow(nodeId))
                                .build());
            }
        }
        for (VolumeRecord recipe : ProtectedProjects.recipes(state)) {
            ProjectClaim.Builder claim =
                    recipe.getNodeId().equals(nodeId) ? ofOwner(state, recipe) : ofOther(state, recipe, nodeId);
            if (claim != null) {
                claims.put(claim.getName(), claim.build());
            }
        }
        return List.copyOf(claims.values());
    }

    private static ProjectClaim.Builder ofOwner(ClusterState state, VolumeRecord recipe) {
        ProtectedProject project = recipe.getProject();
        ProjectClaim.Builder claim = ProjectClaim.newBuilder().setName(project.getName());
        Node standby = state.nodes().get(PeriodicCopies.standbyId(recipe));
        if (recipe.hasHold() || PeriodicCopies.isInstalling(recipe)) {
            return claim.setRole(Role.HELD)
                    .setReason("is moving to node " + Nodes.name(state, PeriodicCopies.standbyId(recipe)));
        }
        return claim.setRole(Role.OWNER)
                .setConfirmed(
                        !PeriodicCopies.set(recipe).hasTakeover() && (Nodes.isReady(standby) || Nodes.isLost(standby)))
                .setNeedsConfirmation(PeriodicCopies.hasCopy(recipe)
                        && (recipe.getPeriodicWish().hasAcceptedLoss()
                                || project.getNeeds().getGrantsList().stream()
                                        .anyMatch(grant -> grant.getKind() == ProjectGrant.Kind.SHARE)));
    }

    private static ProjectClaim.@Nullable Builder ofOther(ClusterState state, VolumeRecord recipe, String nodeId) {
        String name = recipe.getProject().getName();
        boolean keepsCopy = PeriodicCopies.locations(recipe)
                .anyMatch(location -> location.getNodeId().equals(nodeId));
        boolean home = recipe.getPeriodic().getHomeId().equals(nodeId);
        StaleCopy left = recipe.getStaleCopiesList().stream()
                .filter(copy -> copy.getNodeId().equals(nodeId))
                .findFirst()
                .orElse(null);
        Node node = state.nodes().get(nodeId);
        if (node == null
                || (left == null && !home)
                || (PeriodicCopies.isInstalling(recipe)
                        && PeriodicCopies.standbyId(recipe).equals(nodeId))) {
            return keepsCopy ? ProjectClaim.newBuilder().setName(name).setRole(Role.STANDBY) : null;
        }
        boolean joinedSince = left == null
                || ProtoTimes.instant(node.getMeta().getCreatedAt()).isAfter(ProtoTimes.instant(left.getSince()));
        return away(state, name, recipe.getNodeId(), home)
                // A restored state may lack a return to that node, which has then seen the rest of this already.
                .setDeparture(recipe.getUid() + "/" + recipe.getRestored().getNext()
                        + (left == null
                                ? ""
                                : "/" + ProtoTimes.instant(left.getSince()).toEpochMilli()))
                .setOnlyWithUid(joinedSince ? recipe.getUid() : "")
                .setKeepsCopy(keepsCopy);
    }

    private static ProjectClaim.Builder away(ClusterState state, String name, String ownerId, boolean home) {
        return ProjectClaim.newBuilder()
                .setName(name)
                .setRole(Role.AWAY)
                .setReason("is on node " + Nodes.name(state, ownerId)
                        + " now; use it there, or bring it back with \"skep app "
                        + (home ? "failback " + name : "move " + name + " --to NODE") + "\"");
    }

    /**
     * Returns whether {@code skep recover} on another machine could replace a node without its knowledge. One of three
     * managers is replaced by the others, which it then needs for its quorum.
     */
    public static boolean isReplaceable(ClusterState state, String nodeId) {
        Node node = state.nodes().get(nodeId);
        Cluster cluster = state.cluster();
        return node != null
                && node.getRole() == NodeRole.MANAGER
                && cluster != null
                && !cluster.getRehearsal()
                && (state.nodes().size() > 1 || cluster.getBackups().hasSettings())
                && state.nodes().values().stream()
                                .filter(each -> each.getRole() == NodeRole.MANAGER)
                                .count()
                        < 3;
    }

    /** Returns whether an event may change the claims on any node. */
    public static boolean isAffectedBy(Event<?> event, ClusterState state) {
        return switch (event.object()) {
            case VolumeRecord volume -> volume.hasProject() && !PeriodicCopies.isOnlyPass(event);
            case Cluster _ ->
                !departures(event.before()).equals(departures(event.after()))
                        || hasRepository(event.before()) != hasRepository(event.after());
            case Node _ ->
                changesManagers(event, state)
                        || (Activities.mayChange(event)
                                && ProtectedMounts.choices(state).keySet().stream()
                                        .anyMatch(StackLabels::isProject));
            default -> false;
        };
    }

    private static boolean changesManagers(Event<?> event, ClusterState state) {
        if (event.before() instanceof Node before && event.after() instanceof Node after) {
            return before.getRole() != after.getRole();
        }
        return state.nodes().size() <= 2 || (event.object() instanceof Node node && node.getRole() == NodeRole.MANAGER);
    }

    private static boolean hasRepository(@Nullable Object cluster) {
        return cluster instanceof Cluster found && found.getBackups().hasSettings();
    }

    private static List<?> departures(@Nullable Object cluster) {
        return cluster instanceof Cluster found
                ? found.getBackups().getProjectsList().stream()
                        .map(ProjectBackup::getFormerNodesMap)
                        .filter(nodes -> !nodes.isEmpty())
                        .toList()
                : List.of();
    }
}
