package io.skep.compose.deploy;

import io.skep.apitypes.stack.ExposureChange;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.stream.Stream;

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

    /** Returns this change with a field for each way in that differs. */
    StackChange withAccess(List<ExposureChange> exposure) {
        Stream<Field> access = exposure.stream()
                .map(change -> new Field("Access to " + change.address(), change.before(), change.after()));
        return new StackChange(
                kind, name, action, Stream.concat(fields.stream(), access).toList(), restartedTasks);
    }

    @FunctionalInterface
    public interface Request {
        void send() throws IOException;
    }

    /** Returns a line such as "Creating service web". */
    String inProgress() {
        return action.name().charAt(0) + verb().substring(1, verb().length() - 1) + "ing " + kind + " " + name;
    }

    /** Reports and sends the request for this change, unless there is none to make. */
    public void make(Consumer<String> progress, Request request) throws IOException {
        if (action == Action.UNCHANGED) {
            return;
        }
        progress.accept(inProgress());
        try {
            request.send();
        } catch (IOException e) {
            throw new IOException(
                    "failed to " + verb() + " " + kind + " " + name + ": " + e.getMessage()
                            + "; deploy again to complete the stack",
                    e);
        }
    }

    private String verb() {
        return action.name().toLowerCase(Locale.ROOT);
    }
}
