package io.skep.common.template;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The syntax tree of a {@link Template}.
 *
 * @param definitions the named templates that it defines
 */
record TemplateTree(List<Node> nodes, Map<String, List<Node>> definitions) {
    sealed interface Node {}

    record Text(String text) implements Node {}

    /** A pipeline whose value is printed, unless it is assigned to a variable. */
    record Action(Pipeline value) implements Node {}

    /** An {@code if}, or a {@code with}, which sets the dot to the value in its body. */
    record Conditional(Pipeline value, boolean setsDot, List<Node> body, List<Node> otherwise) implements Node {}

    record Range(Pipeline value, List<Node> body, List<Node> otherwise) implements Node {}

    /** A {@code break} or {@code continue}. */
    record Jump(boolean isBreak) implements Node {}

    record Invocation(String name, @Nullable Pipeline value) implements Node {}

    /**
     * A sequence of commands with an optional assignment.
     *
     * @param variables the variables that receive the result
     * @param declares whether they are declared here, with the block as their scope
     */
    record Pipeline(List<String> variables, boolean declares, List<Command> commands) {}

    record Command(List<Operand> operands) {}

    sealed interface Operand {
        record Literal(Object value) implements Operand {}

        /** A field chain on a variable, or on the dot if the variable name is empty. {@code $} is the root value. */
        record Field(String variable, List<String> names) implements Operand {}

        record Function(String name) implements Operand {}

        record Nested(Pipeline value, List<String> names) implements Operand {}
    }
}
