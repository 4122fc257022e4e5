package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.container.ProjectMember;
import io.skep.common.text.ControlCharacters;
import io.skep.common.text.ShellWords;
import io.skep.control.project.ImageVersions;
import io.skep.control.project.Project;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ImageChange;
import io.skep.wire.ReportedUpdates;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** What the owner should know about the updates of a project. */
record ProjectUpdateFindings(Project project, Instant now) {
    /** A fault that begins later has probably another cause. */
    private static final Duration SUSPECT = Duration.ofDays(1);

    private ReportedUpdates updates() {
        return project.report().getUpdates();
    }

    private String rollback() {
        return "skep app rollback " + ShellWords.quote(project.qualifiedName());
    }

    private boolean isSoonAfterUpdate(Instant time) {
        return updates().hasAt() && time.getEpochSecond() - updates().getAt().getSeconds() < SUSPECT.toSeconds();
    }

    /** Adds the update that may have caused a fault, and the command that undoes it. */
    Finding addTo(Finding fault, Instant since) {
        if (!isSoonAfterUpdate(since)) {
            return fault;
        }
        Finding named = fault.withDetails(Stream.concat(
                        updates().getChangesList().stream()
                                .map(change -> "its last update changed " + ImageVersions.text(change)),
                        fault.details().stream())
                .toList());
        return updates().getCanRollBack()
                ? named.withHints(Stream.concat(
                                Stream.of(new Hint("if the update is the cause, undo it with its data", rollback())),
                                fault.hints().stream())
                        .toList())
                : named;
    }

    List<Finding> list() {
        List<Finding> findings = new ArrayList<>();
        if (!updates().getShortfall().isEmpty() && isSoonAfterUpdate(now)) {
            findings.add(new Finding(
                    FindingCode.PROJECT_NO_RESTORE_POINT,
                    Severity.WARNING,
                    FindingSubjects.of(project),
                    "its last update has " + ControlCharacters.escape(updates().getShortfall()),
                    new Hint(
                            "check that it works; only a backup can undo that update",
                            "skep app history " + ShellWords.quote(project.qualifiedName()))));
        }
        for (ImageChange rejected : updates().getRejectedList()) {
            findings.add(new Finding(
                            FindingCode.IMAGE_ROLLED_BACK,
                            Severity.NOTICE,
                            FindingSubjects.of(project),
                            ControlCharacters.escape(rejected.getService()) + " keeps "
                                    + ImageVersions.text(rejected.getFrom()) + ", because you have rolled back "
                                    + ImageVersions.text(rejected.getTo()),
                            new Hint("to try that image again, allow it", rollback() + " --allow"))
                    .withKey(rejected.getService() + " " + rejected.getTo().getId()));
        }
        String former = updates().getFormerName();
        if (ProjectMember.isName(former)) {
            findings.add(new Finding(
                    FindingCode.PROJECT_RENAMED,
                    Severity.WARNING,
                    FindingSubjects.of(project),
                    "it runs on new volumes, because its directory was renamed; its data is in the volumes of project "
                            + former,
                    new Hint(
                            "to use that data, take the project down, add \"name: " + former
                                    + "\" to its Compose file, and start it again",
                            ""),
                    Hint.unsafe(
                            "if you no longer need that data, delete it",
                            "skep app forget " + ShellWords.quote(DisplayFormat.name(project.node()) + "/" + former))));
        }
        return findings;
    }
}
