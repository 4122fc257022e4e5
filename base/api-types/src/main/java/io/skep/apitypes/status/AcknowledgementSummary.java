package io.skep.apitypes.status;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * An acknowledgement of findings.
 *
 * @param code their code
 * @param severity the highest severity that it covers
 * @param allSubjects whether it covers every subject
 * @param objectType the type of its subject, as in a finding
 * @param id the subject's ID
 * @param name the subject's name
 * @param user who made it; empty for the local socket
 * @param createdAt when it was made
 * @param until when it ends; absent if it lasts until the finding changes
 */
public record AcknowledgementSummary(
        FindingCode code,
        Finding.Severity severity,
        boolean allSubjects,
        String objectType,
        String id,
        String name,
        String user,
        Instant createdAt,
        @Nullable Instant until) {}
