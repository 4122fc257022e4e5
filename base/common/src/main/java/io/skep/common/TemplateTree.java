package io.skep.common;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link Template} says, read but not filled in.
 *
 * @param definitions the templates that it defines, by name
 */
record TemplateTree(List<Node> nodes, Map<String, List<Node>> definitions) {
    sealed interface Node {}

    record Text(String text) implements Node {}

    /** A value that is shown, unless it goes to a variable. */
    record Action(Pipeline value) implements Node {}

    /** An if; or a with, for whose body the value becomes the dot. */
    record Choice(Pipeline value, boolean setsDot, List<Node> body, List<Node> otherwise) implements Node {}

    record Loop(Pipeline value, List<Node> body, List<Node> otherwise) implements Node {}

    /** A break, or a continue. */
    record Jump(boolean ends) implements Node {}

    record Use(String name, @Nullable Pipeline value) implements Node {}

    /**
     * A value and what becomes of it.
     *
     * @param variables that take it
     * @param declares whether they begin here, and end with their block
     */
    record Pipeline(List<String> variables, boolean declares, List<Command> commands) {}

    record Command(List<Operand> operands) {}

    sealed interface Operand {
        record Literal(Object value) implements Operand {}

        /** Fields of a variable, or of the dot when its name is empty; of {@code $} those of all. */
        record Field(String variable, List<String> names) implements Operand {}

        record Function(String name) implements Operand {}

        record Nested(Pipeline value, List<String> names) implements Operand {}
    }
}
