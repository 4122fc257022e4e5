package io.skep.cli.backup;

import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.backup.file.StateBackup;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.engine.ResponseText;
import io.skep.http.ApiClient;
import io.skep.http.ApiExchange;
import io.skep.http.ApiStatusException;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.ProjectBackup;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Restores the apps of lost nodes in a restored cluster, and waits until they answer. A second run continues the first.
 */
final class AppRecovery {
    private final ApiClient api;
    private final CommandContext terminal;
    private final RecoveryPlan plan;
    private final ExistingData existing;
    private final @Nullable Instant at;
    /** Why apps are not restored, by name. */
    private final Map<String, String> failures = new TreeMap<>();

    private final Set<String> restoredProjects = new HashSet<>();

    AppRecovery(
            ApiClient api, CommandContext terminal, RecoveryPlan plan, ExistingData existing, @Nullable Instant at) {
        this.api = api;
        this.terminal = terminal;
        this.plan = plan;
        this.existing = existing;
        this.at = at;
    }

    void run(Duration timeout) throws IOException, InterruptedException {
        String self = api.get("/info").text("Swarm", "NodeID");
        AppAnswers.awaitReady(api, self, timeout);
        Node lost = plan.lostNode();
        Map<String, String> replacements = lost == null ? Map.of() : Map.of(lost.getId(), self);

        // Before anything is written, because apps may share data.
        Map<ProjectBackup, String> projects = lostProjects(replacements);
        Set<ProjectBackup> replacing = new HashSet<>();
        for (Map.Entry<ProjectBackup, String> project : projects.entrySet()) {
            AppRestoreReport.Outcome found = preview(project.getKey(), project.getValue());
            if (!found.alreadyRestored() && !found.existing().isEmpty() && !existing.keeps(found.existing())) {
                replacing.add(project.getKey());
            }
        }
        try {
            new LostNodeRestore(api, terminal, replacements, null, at)
                    .forRecovery(plan::includes, existing)
                    .run(Duration.ZERO);
        } catch (ApiExchange.UnreachableException e) {
            throw e;
        } catch (IOException e) {
            failures.put("volumes", String.valueOf(e.getMessage()));
        }
        // One may need a container or a volume of another.
        for (int before = Integer.MAX_VALUE; !projects.isEmpty() && projects.size() < before; ) {
            before = projects.size();
            for (ProjectBackup project : List.copyOf(projects.keySet())) {
                if (restore(project, projects.getOrDefault(project, ""), !replacing.contains(project))) {
                    projects.remove(project);
                }
            }
        }

        if (failures.isEmpty()) {
            List<String> unsaved = plan.unsaved();
            failures.putAll(new AppAnswers(
                            api,
                            plan::includes,
                            project -> plan.includes(project) && !unsaved.contains(project),
                            restoredProjects)
                    .await(timeout));
        }
        failures.forEach((app, reason) -> terminal.err().println("  " + JsonFields.printable(app + ": " + reason)));
        if (!failures.isEmpty()) {
            throw new IOException(
                    "the cluster is restored, but not all of its apps answer; fix the causes above, and run this command again");
        }
        if (lost != null && !plan.isPartial()) {
            api.deleteIfExists("/nodes/" + lost.getId() + "?force=1");
        }
        say(
                plan.isPartial()
                        ? "The chosen apps answer. Run this command without --app for the others."
                        : "All apps in the backup answer.");
    }

    /** Returns the projects whose nodes are not ready, each with the ID of the node that replaces its own. */
    private Map<ProjectBackup, String> lostProjects(Map<String, String> replacements) throws IOException {
        StateBackup current = StateDownload.current(api);
        Collection<Node> nodes = current.state().nodes().values().stream()
                .filter(node -> node.getStatus().getState() == NodeStatus.State.READY)
                .toList();
        Map<ProjectBackup, String> projects = new LinkedHashMap<>();
        for (ProjectBackup project : current.cluster().getBackups().getProjectsList()) {
            Node home = current.state().nodes().get(project.getNodeId());
            if (home == null
                    || nodes.contains(home)
                    || !project.getOutcome().hasSucceededAt()
                    || !RecoveryPlan.wasUp(current.state(), project)
                    || !plan.includes(project.getName())) {
                continue;
            }
            Optional.ofNullable(replacements.get(home.getId()))
                    .or(() -> nodes.stream()
                            .filter(node -> DisplayFormat.name(node).equals(DisplayFormat.name(home)))
                            .map(Node::getId)
                            .findFirst())
                    .ifPresent(target -> projects.put(project, target));
        }
        return projects;
    }

    private AppRestoreReport.Outcome preview(ProjectBackup project, String nodeId) throws IOException {
        try {
            return send(project, nodeId, true, true).outcome();
        } catch (ApiStatusException _) {
            // The restore itself reports that, and replaces nothing.
            return new AppRestoreReport.Outcome(List.of(), List.of(), false, List.of(), List.of());
        }
    }

    private boolean restore(ProjectBackup project, String nodeId, boolean keepExisting) throws IOException {
        try {
            AppRestoreReport report = send(project, nodeId, keepExisting, false);
            say("Restored project " + report.app() + " from "
                    + ResponseText.describeSnapshot(report.snapshot(), report.time()) + ".");
            // The plan has listed what the backup lacks.
            ResponseText.printWarnings(
                    terminal,
                    report.outcome().warnings().stream()
                            .filter(warning -> project.getOmissionsList().stream()
                                    .noneMatch(omission -> warning.endsWith(omission.getText())))
                            .toList());
            failures.remove(project.getName());
            restoredProjects.add(project.getName());
            if (!report.outcome().silent().isEmpty()) {
                failures.put(
                        project.getName(),
                        String.join(", and ", report.outcome().silent()));
            }
            return true;
        } catch (ApiStatusException e) {
            failures.put(project.getName(), String.valueOf(e.getMessage()));
            return false;
        }
    }

    private AppRestoreReport send(ProjectBackup project, String nodeId, boolean keepExisting, boolean dryRun)
            throws IOException {
        return api.call(BackupRoutes.RESTORE_APP
                .at()
                .withBody(new AppRestoreReport.Request(
                        project.getNodeId() + "/" + project.getName(),
                        at == null ? "" : at.toString(),
                        nodeId,
                        keepExisting,
                        dryRun)));
    }

    private void say(String line) {
        terminal.out().println(JsonFields.printable(line));
        terminal.out().flush();
    }
}
