package io.skep.cli.cluster;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.json.JsonEnums;
import io.skep.cli.engine.JsonFields;
import io.skep.provision.apply.ProvisionProgress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Collects the findings of an adoption for {@code --format json}, and forwards all progress. */
final class AdoptionReport implements ProvisionProgress {
    private final ProvisionProgress progress;
    private final List<Map<String, Object>> findings = new ArrayList<>();

    AdoptionReport(ProvisionProgress progress) {
        this.progress = progress;
    }

    @Override
    public void status(String subject, String text) {
        progress.status(subject, text);
    }

    @Override
    public synchronized void note(String text) {
        progress.note(text);
        add(AdoptionFindings.note(FindingCode.ADOPTION_PROGRESS, text), "");
    }

    @Override
    public synchronized void finding(Finding finding) {
        progress.finding(finding);
        add(finding, "");
    }

    @Override
    public synchronized void section(String heading, String host, List<Finding> own) {
        progress.section(heading, host, own);
        own.forEach(finding -> add(finding, host));
    }

    private void add(Finding finding, String host) {
        findings.add(JsonFields.object(
                Map.entry("Code", JsonEnums.name(finding.code())),
                Map.entry("Severity", AdoptionFindings.severityName(finding.severity())),
                Map.entry("Message", finding.message()),
                Map.entry("Host", host),
                Map.entry("Project", AdoptionFindings.project(finding))));
    }

    synchronized Map<String, Object> json() {
        return Map.of("Findings", List.copyOf(findings));
    }
}
