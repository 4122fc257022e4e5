package io.skep.cli.backup;

import com.google.protobuf.Timestamp;
import io.skep.backup.file.StateBackup;
import io.skep.cli.command.TextTable;
import io.skep.common.label.StackLabels;
import io.skep.store.ClusterState;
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
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What a backup has for {@code skep recover}, and which lost node the new machine replaces. */
final class RecoveryPlan {
    private final StateBackup backup;
    private final List<String> selected;
    private final @Nullable Node lost;

    /**
     * @param nodeId the new machine's, or empty before it is in the cluster
     * @param replaced the name or ID of the lost node; empty to choose it
     * @param selected the names of the apps to restore; empty for all
     */
    RecoveryPlan(StateBackup backup, String hostname, String nodeId, String replaced, List<String> selected)
            throws IOException {
        this.backup = backup;
        this.selected = selected;
        this.lost = choose(hostname, nodeId, replaced);
        List<String> known = Stream.concat(
                        backups().getAppsList().stream().map(RecoveryPlan::name),
                        backups().getProjectsList().stream().map(ProjectBackup::getName))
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

    private @Nullable Node choose(String hostname, String nodeId, String replaced) throws IOException {
        // After an earlier run, the newest backup may be the new cluster's own.
        boolean ownBackup = backup.state().nodes().get(nodeId) != null;
        List<Node> others = backup.state().nodes().values().stream()
                .filter(node -> !node.getId().equals(nodeId)
                        && (!ownBackup || node.getStatus().getState() == NodeStatus.State.DOWN))
                .toList();
        String wanted = replaced.isEmpty() ? hostname : replaced;
        List<Node> found = others.stream()
                .filter(node -> List.of(node.getId(), DisplayFormat.name(node)).contains(wanted))
                .toList();
        if (found.isEmpty() && replaced.isEmpty()) {
            found = others.stream()
                    .filter(node -> ownBackup ? backup.state().nodes().size() == 2 : node.getRole() == NodeRole.MANAGER)
                    .toList();
        }
        if (found.size() > 1) {
            // A machine that was reinstalled has several nodes, of which one was ready.
            found = found.stream()
                    .filter(node -> node.getStatus().getState() == NodeStatus.State.READY)
                    .toList();
        }
        if (found.size() == 1 || ownBackup) {
            return found.size() == 1 ? found.getFirst() : null;
        }
        throw new IOException("choose the lost node whose apps this machine gets with --replace; the backup has "
                + others.stream().map(DisplayFormat::name).sorted().collect(Collectors.joining(", ")));
    }

    /** Returns null if an earlier run has replaced it. */
    @Nullable
    Node lostNode() {
        return lost;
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
                .filter(project ->
                        lost != null && project.getNodeId().equals(lost.getId()) && wasUp(backup.state(), project))
                .flatMap(project -> project.getNetworksList().stream())
                .distinct()
                .toList();
    }

    List<String> lines() {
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
            if (project.getOutcome().hasSucceededAt()) {
                rows.add(List.of(
                        project.getName(),
                        "project",
                        time(project.getOutcome().getSucceededAt()),
                        project.getDirectory()));
                project.getOmissionsList()
                        .forEach(omission ->
                                notes.add("The backup of " + project.getName() + " lacks " + omission.getText()));
                if (!wasUp(backup.state(), project)) {
                    notes.add(project.getName() + " was down, and is left out; to get it back, run: skep app restore "
                            + project.getKey() + " --to NODE");
                }
            }
        }
        unsaved().forEach(project -> notes.add("Project " + project + " has no backup."));

        List<String> lines = new ArrayList<>(List.of("The repository has a backup of " + backup.origin(), ""));
        lines.addAll(TextTable.lines(rows));
        lines.add("");
        lines.addAll(notes);
        if (lost != null) {
            lines.add("This machine replaces node " + DisplayFormat.name(lost)
                    + (isPartial() ? ", for now only with " + String.join(", ", selected) : "") + ".");
        }
        return lines;
    }

    /** Returns the lost node's projects that have no backup. */
    List<String> unsaved() {
        Node node = lost;
        return node == null
                ? List.of()
                : node.getDescription().getProjects().getProjectsList().stream()
                        .map(ReportedProject::getName)
                        .filter(name -> backups().getProjectsList().stream()
                                .noneMatch(saved -> saved.getNodeId().equals(node.getId())
                                        && saved.getName().equals(name)
                                        && saved.getOutcome().hasSucceededAt()))
                        .toList();
    }

    private static String time(Timestamp time) {
        return Instant.ofEpochSecond(time.getSeconds()).toString();
    }
}
