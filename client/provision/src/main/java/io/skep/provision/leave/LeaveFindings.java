package io.skep.provision.leave;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.provision.apply.ProvisionProgress;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Collects the lines of the plan for one stack, or for the host if {@code stack} is empty. */
record LeaveFindings(String stack, List<Finding> all) {
    LeaveFindings of(String other) {
        return new LeaveFindings(other, all);
    }

    void note(String text) {
        add(AdoptionFindings.note(FindingCode.LEAVE_CARRIED_OVER, text));
    }

    void warn(String text) {
        add(AdoptionFindings.warning(FindingCode.LEAVE_DIFFERS, text));
    }

    void block(String text) {
        add(AdoptionFindings.blocker(FindingCode.LEAVE_UNSUPPORTED, text));
    }

    void add(Finding finding) {
        all.add(stack.isEmpty() ? finding : AdoptionFindings.ofProject(stack, finding));
    }

    /** Prints the findings by stack, and fails if there is a blocker. */
    void print(String host, ProvisionProgress progress) throws IOException {
        all.stream()
                .distinct()
                .sorted(Comparator.comparing(Finding::severity).reversed())
                .collect(Collectors.groupingBy(AdoptionFindings::project, TreeMap::new, Collectors.toList()))
                .forEach((project, findings) -> {
                    progress.note(project.isEmpty() ? "Host " + host : "Stack " + project);
                    findings.forEach(finding -> progress.note("  " + AdoptionFindings.line(finding)));
                });
        if (all.stream().anyMatch(finding -> finding.severity() == Finding.Severity.CRITICAL)) {
            throw new IOException("stopped because of the blockers above; nothing was changed");
        }
    }
}
