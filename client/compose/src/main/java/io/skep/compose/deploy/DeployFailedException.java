package io.skep.compose.deploy;

import io.skep.apitypes.status.Explanation;
import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Signals that services of a stack did not come up. The message omits services that are only blocked by a dependency.
 */
public final class DeployFailedException extends IOException {
    private static final long serialVersionUID = 1;

    /**
     * A service that did not come up.
     *
     * @param blocked whether it only waits for another service that did not come up
     * @param why null if it is not available
     * @param task the ID of the task that failed last, or empty
     * @param log the start and the end of that task's log
     */
    public record Failure(
            String service,
            String status,
            boolean blocked,
            @Nullable Explanation why,
            String task,
            List<String> log) {
        /** Drops the findings and advice that a rollback has outdated. Why no node took the task still holds. */
        Failure undone() {
            List<Explanation.Entry> obstacles = why == null || !task.isEmpty()
                    ? List.of()
                    : why.findings().stream()
                            .filter(finding -> finding.waitingReason() != null
                                    || !finding.rejections().isEmpty())
                            .toList();
            return new Failure(
                    service,
                    status,
                    blocked,
                    why == null || obstacles.isEmpty()
                            ? null
                            : new Explanation(why.kind(), why.id(), why.name(), "before the rollback", obstacles),
                    task,
                    log);
        }

        public static String names(List<Failure> failures) {
            return failures.stream().map(Failure::service).collect(Collectors.joining(", "));
        }
    }

    private final transient List<Failure> failures;

    /** @param outcome the state of the stack in words, or empty */
    public DeployFailedException(String verb, String stack, List<Failure> failures, String outcome) {
        super("failed to " + verb + " stack " + stack + ": " + Failure.names(causes(failures)) + " did not come up; "
                + (outcome.isEmpty() ? "" : outcome + "; ") + "fix the cause and deploy again");
        this.failures = List.copyOf(failures);
    }

    /** Says that the changes stay, for a reason that completes "because" and may be empty. */
    public static String stays(String stack, String reason) {
        return "the changes so far stay" + (reason.isEmpty() ? "" : ", because " + reason) + " (skep stack rollback "
                + stack + " undoes them)";
    }

    /** Returns the services that only wait for one of {@link #causes}. */
    public List<Failure> blocked() {
        return failures.stream().filter(Failure::blocked).toList();
    }

    public List<Failure> causes() {
        return causes(failures);
    }

    private static List<Failure> causes(List<Failure> failures) {
        return failures.stream().filter(failure -> !failure.blocked()).toList();
    }

    /** Returns the message on one line, with the status and the last log line of each failed service. */
    public String withCauses() {
        return getMessage()
                + causes().stream()
                        .map(cause -> ". " + cause.service() + ": " + cause.status()
                                + (cause.log().isEmpty()
                                        ? ""
                                        : "; last log line: " + cause.log().getLast()))
                        .collect(Collectors.joining());
    }
}
