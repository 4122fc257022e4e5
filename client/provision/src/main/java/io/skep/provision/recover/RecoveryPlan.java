package io.skep.provision.recover;

import com.google.protobuf.Timestamp;
import io.skep.backup.file.StateBackup;
import io.skep.common.container.SavedApps;
import io.skep.common.label.StackLabels;
import io.skep.provision.recover.RecoveryRequest.Replacement;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.StateExport;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AppBackup;
import io.skep.wire.ClusterBackups;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ReportedProject;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What a backup has for {@code skep recover}, and which machines replace its lost nodes. */
final class RecoveryPlan {
    private final StateBackup backup;
    private final List<String> selected;
    private final boolean rehearsal;

    /** The nodes that this machine replaces. */
    private final List<Node> lost = new ArrayList<>();

    /** The other machines that the user has named, by the nodes that they replace. */
    private final Map<Node, String> successors = new LinkedHashMap<>();

    /** @param nodeId the new machine's, or empty before it is in the cluster */
    RecoveryPlan(StateBackup backup, String hostname, String nodeId, RecoveryRequest request) throws IOException {
        this.backup = backup;
        this.selected = request.apps();
        this.rehearsal = request.rehearsal() || backup.cluster().getRehearsal();
        choose(hostname, nodeId, request.replacements());
        List<String> known = Stream.concat(
                        backups().getAppsList().stream().map(RecoveryPlan::name),
                        backups().getProjectsList().stream()
                                .map(ProjectBackup::getName)
                                .filter(SavedApps::isProject))
                .distinct()
                .sorted()
                .toList();
        for (String app : selected) {
            if (!known.contains(app)) {
                throw new IOException("the backup has no app " + app + "; it has " + String.join(", ", known));
            }
        }
    }

    private ClusterBackups backups() {
        return backup.cluster().getBackups();
    }

    private static String name(AppBackup app) {
        return StackLabels.appName(app.getName());
    }

    private void choose(String hostname, String nodeId, List<Replacement> replacements) throws IOException {
        // After an earlier run, the newest backup may be the new cluster's own.
        boolean ownBackup = backup.state().nodes().get(nodeId) != null;
        List<Node> others = backup.state().nodes().values().stream()
                .filter(node -> !node.getId().equals(nodeId)
                        && (!ownBackup || node.getStatus().getState() == NodeStatus.State.DOWN))
                .toList();
        String names = others.stream().map(DisplayFormat::name).sorted().collect(Collectors.joining(", "));
        List<Node> rest = new ArrayList<>(others);
        for (Replacement replacement : replacements) {
            Node node = only(named(rest, replacement.lost()));
            String successor = replacement.successor();
            if (node == null) {
                if (!ownBackup) {
                    throw new IOException("--replace " + replacement.lost()
                            + " does not name one more node of the backup, which has " + names);
                }
            } else if (successor == null || successor.equals(hostname) || successor.equals(nodeId)) {
                lost.add(node);
            } else {
                successors.put(node, successor);
            }
            rest.remove(node);
        }

        if (rehearsal) {
            lost.addAll(rest);
        } else if (replacements.stream().allMatch(replacement -> replacement.successor() != null)) {
            List<Node> found = named(rest, hostname);
            if (found.isEmpty()) {
                found = rest.stream()
                        .filter(node ->
                                ownBackup ? backup.state().nodes().size() == 2 : node.getRole() == NodeRole.MANAGER)
                        .toList();
            }
            Stream.ofNullable(only(found)).forEach(lost::addFirst);
        }
        if (lost.isEmpty() && !ownBackup) {
            throw new IOException(
                    "choose the lost node whose apps this machine gets with --replace; the backup has " + names);
        }
    }

    static List<Node> named(List<Node> nodes, String reference) {
        return nodes.stream()
                .filter(node -> List.of(node.getId(), DisplayFormat.name(node)).contains(reference))
                .toList();
    }

    /** A machine that was reinstalled has several nodes, of which one was ready. */
    private static @Nullable Node only(List<Node> nodes) {
        List<Node> found = nodes.stream()
                .filter(node -> nodes.size() == 1 || node.getStatus().getState() == NodeStatus.State.READY)
                .toList();
        return found.size() == 1 ? found.getFirst() : null;
    }

    /**
     * Returns the nodes that this machine replaces, first the one whose settings it gets; none after an earlier run.
     */
    List<Node> lostNodes() {
        return List.copyOf(lost);
    }

    /** Returns the names or IDs of the new nodes, by the IDs of the lost ones. */
    Map<String, String> replacements(String ownId) {
        Map<String, String> replacements = new HashMap<>();
        lost.forEach(node -> replacements.put(node.getId(), ownId));
        successors.forEach((node, successor) -> replacements.put(node.getId(), successor));
        return replacements;
    }

    /** Returns the state to restore. The cluster would wait for a worker to reconnect, unless it is marked as down. */
    StateBackup backup() {
        ClusterState state = backup.state();
        for (Node node :
                Stream.concat(lost.stream(), successors.keySet().stream()).toList()) {
            if (node.getRole() == NodeRole.WORKER) {
                Node.Builder down = node.toBuilder();
                down.getStatusBuilder().setState(NodeStatus.State.DOWN);
                state = StateExport.withObject(state, Kind.NODE, node.getId(), down.build());
            }
        }
        return new StateBackup(backup.header(), state);
    }

    boolean isRehearsal() {
        return rehearsal;
    }

    boolean isPartial() {
        return !selected.isEmpty();
    }

    boolean includes(String app) {
        return selected.isEmpty() || selected.contains(app);
    }

    /** Returns whether a project had containers, as its node has last reported. */
    static boolean wasUp(ClusterState state, ProjectBackup project) {
        Node node = state.nodes().get(project.getNodeId());
        return node != null
                && node.getDescription().getProjects().getProjectsList().stream()
                        .anyMatch(each -> each.getName().equals(project.getName()));
    }

    /** Returns the networks of the projects that come to this machine, now or later. */
    List<ProjectBackup.Network> networks() {
        return backups().getProjectsList().stream()
                .filter(project -> !rehearsal
                        && lost.stream().anyMatch(node -> node.getId().equals(project.getNodeId()))
                        && !project.getGone())
                .flatMap(project -> project.getNetworksList().stream())
                .distinct()
                .toList();
    }

    RecoverySummary summary() {
        List<List<String>> rows = new ArrayList<>(List.of(List.of("APP", "KIND", "BACKED UP", "DIRECTORY")));
        List<String> notes = new ArrayList<>();
        for (AppBackup app : backups().getAppsList()) {
            rows.add(List.of(
                    name(app),
                    name(app).equals(app.getName()) ? "stack" : "service",
                    time(backup.header().getCreatedAt()),
                    app.getDirectory().getPath()));
            app.getOmissionsList()
                    .forEach(omission -> notes.add("The backup of " + name(app) + " lacks " + omission.getText()));
        }
        for (ProjectBackup project : backups().getProjectsList()) {
            if (project.getOutcome().hasSucceededAt() && !project.getGone()) {
                if (SavedApps.isProject(project.getName())) {
                    rows.add(List.of(
                            project.getName(),
                            wasUp(backup.state(), project) ? "project" : "project, down",
                            time(project.getOutcome().getSucceededAt()),
                            project.getDirectory()));
                }
                project.getOmissionsList().stream()
                        .filter(omission -> !omission.getUnmatched())
                        .forEach(omission -> notes.add("The backup of " + SavedApps.appName(project.getName())
                                + " lacks " + omission.getText()));
            }
        }
        unsaved().forEach(project -> notes.add("Project " + project + " has no backup."));

        if (rehearsal
                && backups().getProjectsList().stream()
                        .map(ProjectBackup::getName)
                        .anyMatch(SavedApps::isProject)) {
            notes.add("A rehearsal runs no project; try each on the real cluster with: skep backup drill NAME");
        }

        successors.forEach(
                (node, successor) -> notes.add(successor + " replaces node " + DisplayFormat.name(node) + "."));
        if (!lost.isEmpty()) {
            notes.add("This machine replaces " + (lost.size() == 1 ? "node " : "the nodes ")
                    + lost.stream().map(DisplayFormat::name).collect(Collectors.joining(", "))
                    + (isPartial() ? ", for now only with " + String.join(", ", selected) : "") + ".");
        }
        return new RecoverySummary(
                List.of("Backup of " + backup.origin(), ""), rows.size() == 1 ? List.of() : rows, notes);
    }

    /** Returns the lost nodes' projects that have no backup. */
    List<String> unsaved() {
        return lost.stream()
                .flatMap(node -> node.getDescription().getProjects().getProjectsList().stream()
                        .map(ReportedProject::getName)
                        .filter(name -> backups().getProjectsList().stream()
                                .noneMatch(saved -> saved.getNodeId().equals(node.getId())
                                        && saved.getName().equals(name)
                                        && saved.getOutcome().hasSucceededAt())))
                .toList();
    }

    private static String time(Timestamp time) {
        return Instant.ofEpochSecond(time.getSeconds()).toString();
    }
}
