package io.skep.control.data.verdict;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.project.Project;
import io.skep.control.status.explain.FindingSubjects;
import io.skep.store.ClusterState;
import java.util.List;
import java.util.stream.Stream;

/**
 * Names the apps that have come since the owner protected all of them. A project needs an approval to get a standby.
 */
public final class UnprotectedApps {
    private UnprotectedApps() {}

    public static List<Finding> of(ClusterState state) {
        if (ProtectedMounts.choices(state).values().stream()
                .noneMatch(choice -> choice.getSettings().getWithAll())) {
            return List.of();
        }
        Stream<Finding> stacks = ClusterApp.all(state).stream()
                .filter(app -> app.isStack() && !ProtectedMounts.isProtected(state, app.name()))
                .map(app -> finding(Subject.stack(app.name()), app.name()));
        Stream<Finding> projects = Project.all(state).stream()
                .filter(project -> !ProtectedMounts.isProtected(state, StackLabels.PROJECT + project.name()))
                .map(project -> finding(FindingSubjects.of(project), project.name()));
        return Stream.concat(stacks, projects).toList();
    }

    private static Finding finding(Subject app, String name) {
        return new Finding(
                FindingCode.APP_NOT_PROTECTED,
                Severity.WARNING,
                app,
                "it has no standby, unlike the apps that were there when you protected all",
                new Hint("protect it too", "skep app protect " + ShellWords.quote(name)));
    }
}
