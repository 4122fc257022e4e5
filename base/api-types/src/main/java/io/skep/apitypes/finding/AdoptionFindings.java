package io.skep.apitypes.finding;

import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.json.JsonEnums;
import io.skep.common.text.ControlCharacters;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Creates the findings of an adoption, and converts them to and from the output of {@code skepd adopt}. */
public final class AdoptionFindings {
    private static final String CODE = "code: ";

    private static final String PROJECT = "project: ";

    private AdoptionFindings() {}

    /** Returns a finding that the plan lists under a Compose project. */
    public static Finding ofProject(String project, Finding finding) {
        return new Finding(
                finding.code(),
                finding.severity(),
                Finding.Subject.stack(project),
                finding.message(),
                finding.details(),
                finding.hints());
    }

    /** Returns the Compose project of a finding, or an empty string. */
    public static String project(Finding finding) {
        return finding.subject().type().equals("stack") ? finding.subject().name() : "";
    }

    /** The adoption does not start. */
    public static Finding blocker(FindingCode code, String text) {
        return new Finding(code, Severity.CRITICAL, Finding.Subject.CLUSTER, text);
    }

    /** The adoption continues, but omits something. */
    public static Finding warning(FindingCode code, String text) {
        return new Finding(code, Severity.WARNING, Finding.Subject.CLUSTER, text);
    }

    public static Finding note(FindingCode code, String text) {
        return new Finding(code, Severity.NOTICE, Finding.Subject.CLUSTER, text);
    }

    public static String severityName(Severity severity) {
        return switch (severity) {
            case CRITICAL -> "blocker";
            case WARNING, UNKNOWN -> "warning";
            case NOTICE -> "note";
        };
    }

    /** Returns a finding as one printable line. */
    public static String line(Finding finding) {
        return severityName(finding.severity()) + ": "
                + ControlCharacters.escape(finding.message().replaceAll("\\s+", " "));
    }

    /** Returns a finding for the client. The code has its own line. */
    public static String encode(Finding finding) {
        String project = project(finding).isEmpty() ? "" : PROJECT + ControlCharacters.escape(project(finding)) + "\n";
        return CODE + JsonEnums.name(finding.code()) + "\n" + project + line(finding);
    }

    /** Reads the results of {@link #encode}, and ignores other lines. */
    public static List<Finding> decode(String output) {
        List<Finding> findings = new ArrayList<>();
        FindingCode code = FindingCode.UNKNOWN;
        Finding.Subject subject = Finding.Subject.CLUSTER;
        for (String line : output.lines().toList()) {
            if (line.startsWith(PROJECT)) {
                subject = Finding.Subject.stack(line.substring(PROJECT.length()));
            }
            if (line.startsWith(CODE)) {
                code = Objects.requireNonNull(JsonEnums.find(FindingCode.class, line.substring(CODE.length())));
            }
            for (Severity severity : List.of(Severity.CRITICAL, Severity.WARNING, Severity.NOTICE)) {
                String prefix = severityName(severity) + ": ";
                if (line.startsWith(prefix)) {
                    findings.add(new Finding(code, severity, subject, line.substring(prefix.length())));
                    subject = Finding.Subject.CLUSTER;
                    code = FindingCode.UNKNOWN;
                }
            }
        }
        return findings;
    }
}
