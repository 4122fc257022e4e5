package io.skep.provision.recover;

import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import io.skep.wire.ProjectBackup;
import java.io.IOException;
import java.time.Instant;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Restores the projects of lost nodes from their backups, on other nodes. */
final class ProjectRecovery {
    private final ApiClient api;
    private final RecoveryConsole console;
    private final @Nullable Instant at;
    private final Map<String, String> failures;
    private final Map<ProjectBackup, String> projects = new LinkedHashMap<>();
    private final Set<ProjectBackup> replacing = new HashSet<>();
    private final Set<String> restoredProjects = new HashSet<>();

    /** @param failures receives why projects are not restored, by name */
    ProjectRecovery(ApiClient api, RecoveryConsole console, @Nullable Instant at, Map<String, String> failures) {
        this.api = api;
        this.console = console;
        this.at = at;
        this.failures = failures;
    }

    /**
     * Decides about the data that the nodes have already, and changes nothing.
     *
     * @param targets the ID of each project's new node
     */
    void prepare(Map<ProjectBackup, String> targets, ExistingData existing) throws IOException {
        projects.putAll(targets);
        for (Map.Entry<ProjectBackup, String> project : projects.entrySet()) {
            AppRestoreReport found;
            try {
                found = send(project.getKey(), project.getValue(), true, true);
            } catch (ApiStatusException _) {
                // The restore itself reports that, and replaces nothing.
                continue;
            }
            List<String> places = found.outcome().existing();
            if (!found.outcome().alreadyRestored() && !places.isEmpty() && !existing.keeps(found.node(), places)) {
                replacing.add(project.getKey());
            }
        }
    }

    /** Returns the names of the restored projects. */
    Set<String> run() throws IOException {
        // One may need a container or a volume of another.
        for (int before = Integer.MAX_VALUE; !projects.isEmpty() && projects.size() < before; ) {
            before = projects.size();
            for (ProjectBackup project : List.copyOf(projects.keySet())) {
                if (restore(project, projects.getOrDefault(project, ""), !replacing.contains(project))) {
                    projects.remove(project);
                }
            }
        }
        return restoredProjects;
    }

    private boolean restore(ProjectBackup project, String nodeId, boolean keepExisting) throws IOException {
        try {
            AppRestoreReport report = send(project, nodeId, keepExisting, false);
            console.restored("project " + report.app(), report.snapshot(), report.time());
            // The plan has listed what the backup lacks.
            report.outcome().warnings().stream()
                    .filter(warning -> project.getOmissionsList().stream()
                            .noneMatch(omission -> warning.endsWith(omission.getText())))
                    .forEach(console::warn);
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
}
