package io.skep.apitypes.finding;

import java.util.List;

/**
 * A finding in a status report.
 *
 * @param code what was found, for programs
 * @param severity how urgent it is
 * @param kind its area
 * @param objectType "node", "service", "stack", "project", "volume", host "path" or "channel"; empty for the whole
 *     cluster
 * @param id the object's ID
 * @param name the object's name
 * @param message what was found, for people
 * @param details lines about its cause
 * @param hints suggested fixes, most promising first
 */
public record StatusEntry(
        FindingCode code,
        Finding.Severity severity,
        Finding.Category kind,
        String objectType,
        String id,
        String name,
        String message,
        List<String> details,
        List<Hint> hints) {
    public static StatusEntry of(Finding finding) {
        Finding.Subject subject = finding.subject();
        return new StatusEntry(
                finding.code(),
                finding.severity(),
                finding.category(),
                subject.type(),
                subject.id(),
                subject.name(),
                finding.message(),
                finding.details(),
                finding.hints());
    }
}
