package io.skep.control.data.volume;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import java.util.List;
import java.util.stream.Collectors;

/** The reason why a volume keeps a task pending, and what an administrator can do about it. */
public record VolumeObstacle(WaitingReason reason, String cause, List<Hint> choices) {
    public VolumeObstacle {
        choices = List.copyOf(choices);
    }

    public VolumeObstacle(WaitingReason reason, String cause, Hint... choices) {
        this(reason, cause, List.of(choices));
    }

    public TaskWait asWait() {
        return new TaskWait(reason, message());
    }

    /** Returns the error for the task's status. */
    public String message() {
        return choices.isEmpty()
                ? cause
                : choices.stream()
                        .map(choice ->
                                choice.text() + (choice.command().isEmpty() ? "" : " (" + choice.command() + ")"))
                        .collect(Collectors.joining(", or ", cause + "; ", ""));
    }
}
