package io.skep.control.explain;

import java.util.List;

/**
 * A human-readable explanation of the state of a service, task or node.
 *
 * @param kind {@code service}, {@code task} or {@code node}
 * @param summary the status in one line
 * @param findings the details, most important first
 */
public record Explanation(String kind, String id, String name, String summary, List<Finding> findings) {
    public Explanation {
        findings = List.copyOf(findings);
    }

    /**
     * A diagnosis that applies to one or more tasks, services or nodes.
     *
     * @param subjects the first few names that it applies to
     * @param more the number of further subjects
     * @param text the diagnosis
     * @param rejections the scheduler's reasons for rejecting nodes
     * @param hints suggested fixes, most promising first
     */
    public record Finding(
            List<String> subjects, int more, String text, List<RejectionGroup> rejections, List<Hint> hints) {
        public Finding {
            subjects = List.copyOf(subjects);
            rejections = List.copyOf(rejections);
            hints = List.copyOf(hints);
        }
    }

    /**
     * A group of nodes, or of services for one node, that are rejected for the same reasons.
     *
     * @param names the first few names in the group
     * @param more the number of further members
     */
    public record RejectionGroup(List<String> names, int more, List<String> reasons) {
        public RejectionGroup {
            names = List.copyOf(names);
            reasons = List.copyOf(reasons);
        }
    }

    /**
     * A suggested fix.
     *
     * @param text its description
     * @param command the shell command that applies it, or empty
     */
    public record Hint(String text, String command) {}
}
