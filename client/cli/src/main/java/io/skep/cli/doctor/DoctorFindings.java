package io.skep.cli.doctor;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.json.JsonEnums;
import io.skep.cli.engine.JsonFields;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** Creates and lays out the findings of {@code skep doctor}, whose subjects are the names of its checks. */
final class DoctorFindings {
    private DoctorFindings() {}

    static Finding ok(String check, String message) {
        return of(FindingCode.HOST_CHECK_PASSED, Severity.NOTICE, check, message, "");
    }

    /** Skep runs, but lacks a feature or may fail later. */
    static Finding warn(FindingCode code, String check, String message, String fix) {
        return of(code, Severity.WARNING, check, message, fix);
    }

    /** Skep cannot run. */
    static Finding fail(FindingCode code, String check, String message, String fix) {
        return of(code, Severity.CRITICAL, check, message, fix);
    }

    static Finding of(FindingCode code, Severity severity, String check, String message, String fix) {
        return new Finding(
                code,
                severity,
                new Finding.Subject("check", check, check),
                message,
                List.of(),
                fix.isEmpty() ? List.of() : List.of(new Hint(fix, "")));
    }

    static String fix(Finding finding) {
        return finding.hints().stream().map(Hint::text).collect(Collectors.joining("; "));
    }

    static String line(Finding finding) {
        return "%-5s %-13s %s%s"
                .formatted(
                        level(finding),
                        finding.subject().name(),
                        finding.message(),
                        finding.hints().isEmpty() ? "" : ": " + fix(finding));
    }

    static Map<String, Object> json(Finding finding) {
        return JsonFields.object(
                Map.entry("Code", JsonEnums.name(finding.code())),
                Map.entry("Level", level(finding).toLowerCase(Locale.ROOT)),
                Map.entry("Subject", finding.subject().name()),
                Map.entry("Message", finding.message()),
                Map.entry("Fix", fix(finding)));
    }

    private static String level(Finding finding) {
        return switch (finding.severity()) {
            case NOTICE -> "OK";
            case WARNING, UNKNOWN -> "WARN";
            case CRITICAL -> "FAIL";
        };
    }
}
