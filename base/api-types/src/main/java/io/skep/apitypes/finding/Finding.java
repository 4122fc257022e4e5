package io.skep.apitypes.finding;

import java.util.Comparator;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The result of a check, as {@code skep status}, {@code why}, {@code doctor}, {@code cluster adopt} and notifications
 * report it. Each of them has its own layout for it, such as {@link StatusEntry}.
 *
 * @param message what was found, without the name of the subject
 * @param details further lines about the cause
 * @param hints suggested fixes, most promising first
 * @param rejections the scheduler's reasons for rejecting nodes
 * @param waitingReason only for {@link FindingCode#TASK_WAITING}
 * @param key tells findings of one category and subject apart
 * @param isSilent whether no notification is sent, because a notice has reported the event
 */
public record Finding(
        FindingCode code,
        Severity severity,
        Subject subject,
        String message,
        List<String> details,
        List<Hint> hints,
        List<RejectionGroup> rejections,
        @Nullable WaitingReason waitingReason,
        String key,
        boolean isSilent) {
    /** Most important first. */
    public static final Comparator<Finding> ORDER = Comparator.comparing(Finding::severity)
            .thenComparing(Finding::category)
            .thenComparing(finding -> finding.subject().name());

    public Finding {
        details = List.copyOf(details);
        hints = List.copyOf(hints);
        rejections = List.copyOf(rejections);
    }

    public Finding(FindingCode code, Severity severity, Subject subject, String message, Hint... hints) {
        this(code, severity, subject, message, List.of(), List.of(hints));
    }

    public Finding(
            FindingCode code,
            Severity severity,
            Subject subject,
            String message,
            List<String> details,
            List<Hint> hints) {
        this(code, severity, subject, message, details, hints, List.of(), null, "", false);
    }

    /** Returns a notice for an explanation, which names the subjects itself. */
    public static Finding of(FindingCode code, String message, List<Hint> hints) {
        return new Finding(code, Severity.NOTICE, Subject.CLUSTER, message, List.of(), hints);
    }

    public static Finding of(FindingCode code, String message, Hint... hints) {
        return of(code, message, List.of(hints));
    }

    /** Returns a notice for the explanation of a task that cannot start yet. */
    public static Finding waiting(WaitingReason reason, String message, List<Hint> hints) {
        return new Finding(
                FindingCode.TASK_WAITING,
                Severity.NOTICE,
                Subject.CLUSTER,
                message,
                List.of(),
                hints,
                List.of(),
                reason,
                "",
                false);
    }

    public static Finding waiting(WaitingReason reason, String message, Hint... hints) {
        return waiting(reason, message, List.of(hints));
    }

    public Category category() {
        return code.category();
    }

    public Finding withKey(String other) {
        return new Finding(
                code, severity, subject, message, details, hints, rejections, waitingReason, other, isSilent);
    }

    public Finding withDetails(List<String> other) {
        return new Finding(code, severity, subject, message, other, hints, rejections, waitingReason, key, isSilent);
    }

    public Finding withRejections(List<RejectionGroup> other) {
        return new Finding(code, severity, subject, message, details, hints, other, waitingReason, key, isSilent);
    }

    public Finding withHints(List<Hint> other) {
        return new Finding(code, severity, subject, message, details, other, rejections, waitingReason, key, isSilent);
    }

    public Finding withHints(UnaryOperator<Hint> change) {
        return withHints(hints.stream().map(change).toList());
    }

    public Finding asNotice() {
        return new Finding(
                code, Severity.NOTICE, subject, message, details, hints, rejections, waitingReason, key, isSilent);
    }

    public Finding silent() {
        return new Finding(code, severity, subject, message, details, hints, rejections, waitingReason, key, true);
    }

    /** How urgent a finding is. */
    public enum Severity {
        /** Something is down, or cannot proceed. */
        CRITICAL,
        /** Something is degraded, or may fail later. */
        WARNING,
        /** A risk or a remark rather than a fault: the cluster still counts as healthy. */
        NOTICE,
        /** A value of a newer release. */
        UNKNOWN
    }

    /** The area of a finding. Causes come before their effects. */
    public enum Category {
        /** Swarm mode. */
        SWARM,
        /** The Raft quorum. */
        QUORUM,
        /** A manager. */
        MANAGER,
        /** A node. */
        NODE,
        /** A node condition. */
        CONDITION,
        /** The floating address. */
        ADDRESS,
        /** A service and its tasks. */
        SERVICE,
        /** A service's update. */
        UPDATE,
        /** A stack's deployment. */
        STACK,
        /** Deployment from git. */
        GIT,
        /** Image updates. */
        IMAGE,
        /** The HTTPS proxy. */
        PROXY,
        /** A certificate. */
        CERTIFICATE,
        /** Volumes and host paths. */
        DATA,
        /** Backups. */
        BACKUP,
        /** A notification channel. */
        NOTIFICATION,
        /** A host's requirements; only in {@code skep doctor}. */
        HOST,
        /** A Docker swarm or Compose host; only in {@code skep cluster adopt} and {@code leave}. */
        ADOPTION,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * The object that a finding is about.
     *
     * @param type {@code node}, {@code service}, {@code stack}, {@code project}, {@code volume}, {@code path},
     *     {@code channel}, or a {@code check} of {@code skep doctor}; empty for the whole cluster
     */
    public record Subject(String type, String id, String name) {
        public static final Subject CLUSTER = new Subject("", "", "");

        public static Subject stack(String name) {
            return new Subject("stack", name, name);
        }
    }
}
