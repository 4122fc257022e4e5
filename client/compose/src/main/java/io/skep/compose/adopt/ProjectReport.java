package io.skep.compose.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import java.util.function.Consumer;

/** Adds the findings of one project to those of a plan. */
record ProjectReport(String project, Consumer<Finding> findings) {
    void note(String text) {
        add(AdoptionFindings.note(FindingCode.ADOPTION_PROJECT_CARRIED_OVER, text));
    }

    void differs(String text) {
        add(AdoptionFindings.warning(FindingCode.ADOPTION_PROJECT_DIFFERS, text));
    }

    void omits(String text) {
        add(AdoptionFindings.warning(FindingCode.ADOPTION_PROJECT_UNSUPPORTED, text));
    }

    void blocker(String text) {
        add(AdoptionFindings.blocker(FindingCode.ADOPTION_PROJECT_UNSUPPORTED, text));
    }

    private void add(Finding finding) {
        findings.accept(AdoptionFindings.ofProject(project, finding));
    }
}
