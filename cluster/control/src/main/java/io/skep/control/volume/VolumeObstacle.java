package io.skep.control.volume;

import java.util.List;
import java.util.stream.Collectors;

/** The reason why a volume keeps a task pending, and what an administrator can do about it. */
public record VolumeObstacle(String cause, List<Choice> choices) {
    public VolumeObstacle {
        choices = List.copyOf(choices);
    }

    VolumeObstacle(String cause, Choice... choices) {
        this(cause, List.of(choices));
    }

    /**
     * One way to resolve an obstacle.
     *
     * @param command the shell command for it, or empty
     */
    public record Choice(String text, String command) {}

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
