package io.skep.api.app;

import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.balance.AppVerdict;
import io.skep.common.label.SkepLabel;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.store.ClusterState;
import io.skep.wire.ProjectContainer;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/**
 * Describes projects as apps.
 *
 * @param ofProtected the verdicts of the protected projects, by name
 */
record ProjectRows(ClusterState state, AppBackups backups, Map<String, AppVerdict> ofProtected) {
    List<AppSummary> of(ClusterState visible, ProjectSummaries summaries) {
        return summaries.list(visible, ListedProjects.of(state, visible)).stream()
                .map(this::row)
                .toList();
    }

    private AppSummary row(ProjectSummary project) {
        AppSummary.Backup backup = backups.of(project);
        AppVerdict verdict =
                ProtectedProjects.on(state, project.nodeId(), project.name()).isPresent()
                        ? ofProtected.get(project.name())
                        : unprotected(project, backup);
        return new AppSummary(
                project.name(),
                project.reference(),
                false,
                project,
                version(project),
                project.containers().stream()
                        .map(ProjectSummary.Member::service)
                        .distinct()
                        .toList(),
                List.of(),
                project.health(),
                project.links(),
                project.audience(),
                verdict,
                verdict == null ? "" : verdict.describe(),
                backup,
                List.of());
    }

    private String version(ProjectSummary project) {
        return ProtectedProjects.report(state, project.nodeId(), project.name()).stream()
                .flatMap(report -> report.getContainersList().stream())
                .min(Comparator.comparing((ProjectContainer each) ->
                                each.getPagesCount() == 0 && !each.containsLabels(SkepLabel.PROXY_HOST.key()))
                        .thenComparing(each -> each.getPortsCount() == 0))
                .map(container -> AppSummaries.version(container.getImage()))
                .orElse("");
    }

    /** Even without volumes, a project's files and settings are on its node. */
    private static AppVerdict unprotected(ProjectSummary project, AppSummary.Backup backup) {
        boolean saved = backup.time() != null && backup.state() != AppSummary.BackupState.PARTIAL;
        return new AppVerdict(
                project.reference(),
                false,
                saved ? AppVerdict.Kind.BACKUP_ONLY : AppVerdict.Kind.ONE_COPY,
                false,
                0,
                null,
                project.node(),
                "it is only on " + project.node() + (saved ? ", and in its backups" : ""),
                List.of());
    }
}
