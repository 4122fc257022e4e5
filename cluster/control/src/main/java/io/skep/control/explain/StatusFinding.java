package io.skep.control.explain;

import io.skep.control.explain.Explanation.Hint;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Service;
import java.util.Comparator;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * A problem that {@code skep status} reports.
 *
 * @param message what is wrong, without the name of the object
 * @param details further lines about the cause
 * @param hints suggested fixes, most promising first
 * @param key tells findings of one category and subject apart, for notifications
 * @param isSilent whether no notification is sent, because a notice has reported the event
 */
public record StatusFinding(
        Severity severity,
        Category category,
        Subject subject,
        String message,
        List<String> details,
        List<Hint> hints,
        String key,
        boolean isSilent) {
    /** Most important first. */
    public static final Comparator<StatusFinding> ORDER = Comparator.comparing(StatusFinding::severity)
            .thenComparing(StatusFinding::category)
            .thenComparing(finding -> finding.subject().name());

    public StatusFinding {
        details = List.copyOf(details);
        hints = List.copyOf(hints);
    }

    public StatusFinding(Severity severity, Category category, Subject subject, String message, Hint... hints) {
        this(severity, category, subject, message, List.of(), List.of(hints));
    }

    public StatusFinding(
            Severity severity,
            Category category,
            Subject subject,
            String message,
            List<String> details,
            List<Hint> hints) {
        this(severity, category, subject, message, details, hints, "", false);
    }

    public StatusFinding withKey(String other) {
        return new StatusFinding(severity, category, subject, message, details, hints, other, isSilent);
    }

    public StatusFinding silent() {
        return new StatusFinding(severity, category, subject, message, details, hints, key, true);
    }

    public StatusFinding withHints(UnaryOperator<Hint> change) {
        return new StatusFinding(
                severity,
                category,
                subject,
                message,
                details,
                hints.stream().map(change).toList(),
                key,
                isSilent);
    }

    public enum Severity {
        CRITICAL,
        WARNING,
        /** A risk rather than a fault: the cluster still counts as healthy. */
        NOTICE
    }

    /** Causes come before their effects. */
    public enum Category {
        SWARM,
        QUORUM,
        MANAGER,
        NODE,
        CONDITION,
        ADDRESS,
        SERVICE,
        UPDATE,
        STACK,
        GIT,
        IMAGE,
        PROXY,
        CERTIFICATE,
        DATA,
        BACKUP,
        NOTIFICATION
    }

    /**
     * The object that a finding is about.
     *
     * @param type {@code node}, {@code service}, {@code stack}, {@code volume}, {@code path} or {@code channel}; empty
     *     for the whole cluster
     */
    public record Subject(String type, String id, String name) {
        public static final Subject CLUSTER = new Subject("", "", "");

        public static Subject stack(String name) {
            return new Subject("stack", name, name);
        }

        public static Subject of(Node node) {
            return new Subject("node", node.getId(), DisplayFormat.name(node));
        }

        public static Subject of(Service service) {
            return new Subject("service", service.getId(), DisplayFormat.serviceName(service));
        }
    }

    /** Converts the fix of a node condition: one line of advice, then one command per line. */
    public static List<Hint> hints(String fix) {
        List<String> lines = fix.lines().toList();
        return lines.isEmpty()
                ? List.of()
                : List.of(new Hint(lines.getFirst(), String.join("\n", lines.subList(1, lines.size()))));
    }
}
