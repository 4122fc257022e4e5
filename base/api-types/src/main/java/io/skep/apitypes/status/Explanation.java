package io.skep.apitypes.status;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.RejectionGroup;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.apitypes.json.JsonName;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The state of an app, service, task or node. Its texts are meant for people; programs use the codes.
 *
 * @param kind {@code service}, {@code task}, {@code node}, {@code project}, {@code stack}, or {@code route} for an
 *     HTTPS name without a service
 * @param id the object's ID
 * @param name the object's name
 * @param summary its status in one line
 * @param findings the details, most important first
 */
public record Explanation(String kind, String id, String name, String summary, List<Entry> findings) {
    public Explanation withHints(UnaryOperator<Hint> change) {
        return new Explanation(
                kind,
                id,
                name,
                summary,
                findings.stream().map(entry -> entry.withHints(change)).toList());
    }

    /**
     * Restricts the search.
     *
     * @param type {@code service}, {@code task}, {@code node}, {@code route}, {@code project} or {@code stack}
     */
    public record Query(String type) {}

    /**
     * A finding that applies to one or more tasks, services or nodes.
     *
     * @param code what was found, for programs
     * @param waitingReason only with the code {@code task_waiting}
     * @param subjects the first few names that it applies to
     * @param more the number of others
     * @param text what was found, for people
     * @param rejections the nodes that the scheduler rejects; for a node, the services that it cannot run
     * @param hints suggested fixes, most promising first
     */
    public record Entry(
            FindingCode code,
            @Nullable WaitingReason waitingReason,
            List<String> subjects,
            int more,
            String text,
            @JsonName("Nodes") List<RejectionGroup> rejections,
            List<Hint> hints) {
        /** Returns an entry without subjects. */
        public static Entry of(Finding finding) {
            return new Entry(
                    finding.code(),
                    finding.waitingReason(),
                    List.of(),
                    0,
                    finding.message(),
                    finding.rejections(),
                    finding.hints());
        }

        public Entry withSubjects(List<String> first, int others) {
            return new Entry(code, waitingReason, first, others, text, rejections, hints);
        }

        private Entry withHints(UnaryOperator<Hint> change) {
            return new Entry(
                    code,
                    waitingReason,
                    subjects,
                    more,
                    text,
                    rejections,
                    hints.stream().map(change).toList());
        }
    }
}
