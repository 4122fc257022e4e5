package io.skep.provision.apply;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;

/** Receives progress reports, from several threads. */
public interface ProvisionProgress {
    /** Reports the current activity or the result of a host, or of the {@code cluster}. */
    void status(String subject, String text);

    /** Reports a line that must stay visible. */
    void note(String text);

    /** Reports a finding of an adoption. */
    default void finding(Finding finding) {
        note(AdoptionFindings.line(finding));
    }
}
