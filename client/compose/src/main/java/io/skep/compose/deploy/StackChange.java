package io.skep.compose.deploy;

import java.util.List;

/**
 * What a deployment does to one object.
 *
 * @param kind network, secret, config or service
 * @param fields the differences, without the content of secrets
 * @param restartedTasks the names of the tasks that are replaced
 */
public record StackChange(String kind, String name, Action action, List<Field> fields, List<String> restartedTasks) {
    public enum Action {
        CREATE,
        UPDATE,
        REMOVE,
        UNCHANGED
    }

    /** A field's value before and after; empty where it is absent. */
    public record Field(String path, String before, String after) {}

    StackChange(String kind, String name, Action action) {
        this(kind, name, action, List.of(), List.of());
    }
}
