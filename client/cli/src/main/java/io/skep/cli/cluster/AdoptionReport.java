package io.skep.cli.cluster;

import io.skep.cli.engine.JsonFields;
import io.skep.common.adopt.AdoptionFinding;
import io.skep.provision.apply.ProvisionProgress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;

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
        AdoptionFinding finding = Objects.requireNonNullElse(AdoptionFinding.parse(text), AdoptionFinding.note(text));
        findings.add(JsonFields.object(
                Map.entry("Severity", finding.severity().name().toLowerCase(Locale.ROOT)),
                Map.entry("Message", finding.text())));
    }

    synchronized Map<String, Object> json() {
        return Map.of("Findings", List.copyOf(findings));
    }
}
