package io.skep.provision.apply;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.common.text.ControlCharacters;
import java.util.List;

/** Receives progress reports, from several threads. */
public interface ProvisionProgress {
    /** Reports the current activity or the result of a host, or of the {@code cluster}. */
    void status(String subject, String text);

    /** Reports a line that must stay visible. */
    void note(String text);

    /** Reports a part of an adoption's plan. {@code host} is empty if it is about the cluster. */
    default void section(String heading, String host, List<Finding> findings) {
        note(heading + ":");
        findings.forEach(finding -> {
            String project = AdoptionFindings.project(finding);
            note("  " + AdoptionFindings.line(finding)
                    + (project.isEmpty() || heading.startsWith("Project ")
                            ? ""
                            : " (project " + ControlCharacters.escape(project) + ")"));
        });
    }

    /** Reports a finding of an adoption. */
    default void finding(Finding finding) {
        note(AdoptionFindings.line(finding));
    }
}
