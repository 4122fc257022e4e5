package io.skep.compose.deploy;

import io.skep.compose.deploy.StackWaiter.Failure;
import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Signals that services of a stack did not come up. The message omits services that are only blocked by a dependency.
 */
public final class DeployFailedException extends IOException {
    private static final long serialVersionUID = 1;

    private final transient List<Failure> failures;

    /** @param outcome the state of the stack in words, or empty */
    public DeployFailedException(String verb, String stack, List<Failure> failures, String outcome) {
        super("failed to " + verb + " stack " + stack + ": " + Failure.names(causes(failures)) + " did not come up; "
                + (outcome.isEmpty() ? "" : outcome + "; ") + "fix the cause and deploy again");
        this.failures = List.copyOf(failures);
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
