package io.skep.provision.leave;

import io.skep.common.text.ShellWords;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The arguments of {@code skep cluster leave}.
 *
 * @param stacks empty for the whole host
 * @param kept the stacks that stay in the cluster when the whole host leaves
 * @param directory the project directory of the only stack, or empty
 */
public record LeaveRequest(List<String> stacks, List<String> kept, String directory) {
    public static final LeaveRequest WHOLE_HOST = new LeaveRequest(List.of(), List.of(), "");

    boolean isWholeHost() {
        return stacks.isEmpty();
    }

    /** Keeps the options of an interrupted run for the same stacks, unless this request has its own. */
    LeaveRequest resuming(LeaveRequest earlier) {
        return stacks.equals(earlier.stacks) && kept.isEmpty() && directory.isEmpty() ? earlier : this;
    }

    /** Returns the command that resumes this request. */
    String command(String host) {
        return "skep cluster leave " + host
                + stacks.stream()
                        .map(stack -> " --stack " + ShellWords.quote(stack))
                        .collect(Collectors.joining());
    }
}
