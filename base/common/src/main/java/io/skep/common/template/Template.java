package io.skep.common.template;

import io.skep.common.EngineException;
import io.skep.common.template.TemplateTree.Action;
import io.skep.common.template.TemplateTree.Command;
import io.skep.common.template.TemplateTree.Conditional;
import io.skep.common.template.TemplateTree.Invocation;
import io.skep.common.template.TemplateTree.Jump;
import io.skep.common.template.TemplateTree.Node;
import io.skep.common.template.TemplateTree.Operand;
import io.skep.common.template.TemplateTree.Pipeline;
import io.skep.common.template.TemplateTree.Range;
import io.skep.common.template.TemplateTree.Text;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates the subset of Go's text/template that service specs and configs use.
 *
 * <p>Supported: fields ({@code {{.Node.Hostname}}}), strings and integers, parentheses, pipelines, variables,
 * {@code if}, {@code with} and {@code range} with {@code else}, {@code break} and {@code continue}, {@code define},
 * {@code template} and {@code block}, comments, trimming ({@code {{-} and {@code -}}}), and the functions and, eq, ge,
 * gt, html, index, join, le, len, lt, ne, not, or, print, printf (%s, %d, %t, %v and %q), println, slice, and those
 * that the caller adds. Anything else is rejected with an error that names it, so a template never expands to something
 * its author did not intend.
 *
 * <p>Limits: {@link #DEPTH_MAX} levels of blocks and parentheses, {@link #STEPS_MAX} steps and {@link #LENGTH_MAX}
 * characters of output. A template that exceeds one is rejected.
 */
public final class Template {
    static final int DEPTH_MAX = 100;
    private static final int STEPS_MAX = 1_000_000;
    static final int LENGTH_MAX = 16 << 20;

    /** A template function. Takes the arguments and returns a string, number, boolean or map. */
    public interface TemplateFunction extends Function<List<Object>, Object> {}

    /**
     * An allowance of work that several expansions share, for callers that must not be held up. One unit is a step, or
     * {@value #CHARACTERS_PER_UNIT} characters that a function or an action produces. Not thread-safe.
     */
    public static final class Budget {
        private static final int CHARACTERS_PER_UNIT = 16;

        private final EngineException.Kind whenSpent;
        private long units;

        public Budget(long units) {
            this(units, EngineException.Kind.UNAVAILABLE);
        }

        private Budget(long units, EngineException.Kind whenSpent) {
            this.units = units;
            this.whenSpent = whenSpent;
        }

        /** Returns the default budget for one template. It also bounds loops with empty bodies. */
        static Budget standard() {
            return new Budget(20L * STEPS_MAX, EngineException.Kind.INVALID);
        }

        private void spend(long steps, long characters) {
            units -= steps + characters / CHARACTERS_PER_UNIT;
            if (units < 0) {
                throw new EngineException(whenSpent, "template: exceeded the execution step or output size limit");
            }
        }
    }

    /** The way a block finished: normally, by break or by continue. */
    private enum Flow {
        WHOLE,
        BREAK,
        CONTINUE
    }

    /** The variables of a block and its enclosing scope. */
    private record Scope(
            Map<String, Object> variables, @Nullable Scope outer) {
        Scope inner() {
            return new Scope(new HashMap<>(), this);
        }

        @Nullable
        Scope declaring(String variable) {
            Scope scope = this;
            while (scope != null && !scope.variables.containsKey(variable)) {
                scope = scope.outer;
            }
            return scope;
        }
    }

    private final TemplateTree tree;
    private final Map<String, Object> data;
    private final Map<String, TemplateFunction> more;
    private final StringBuilder into = new StringBuilder();
    private final Budget budget;
    private int steps;
    private int depth;

    private Template(TemplateTree tree, Map<String, Object> data, Map<String, TemplateFunction> more, Budget budget) {
        this.budget = budget;
        this.tree = tree;
        this.data = data;
        this.more = more;
    }

    /**
     * Expands a template.
     *
     * @param data the field values: strings, numbers and maps of those
     * @param more functions in addition to the built-in ones
     * @throws EngineException INVALID if the template is invalid, with the cause
     */
    public static String expand(String source, Map<String, Object> data, Map<String, TemplateFunction> more) {
        return expand(source, data, more, Budget.standard());
    }

    /** Expands a template within a budget. */
    static String expand(String source, Map<String, Object> data, Map<String, TemplateFunction> more, Budget budget) {
        if (!source.contains("{{")) {
            return source;
        }
        Template template = new Template(TemplateParser.parse(source), data, more, budget);
        template.run(template.tree.nodes(), data, new Scope(new HashMap<>(Map.of("$", data)), null));
        return template.into.toString();
    }

    private Flow run(List<Node> nodes, Object dot, Scope scope) {
        if (++depth > DEPTH_MAX) {
            throw invalid("exceeded maximum template depth (" + DEPTH_MAX + ")");
        }
        Flow end = Flow.WHOLE;
        for (Node node : nodes) {
            if (++steps > STEPS_MAX || into.length() > LENGTH_MAX) {
                throw invalid("exceeded the execution step or output size limit");
            }
            budget.spend(1, node instanceof Text text ? text.text().length() : 0);
            end = run(node, dot, scope);
            if (end != Flow.WHOLE) {
                break;
            }
        }
        depth--;
        return end;
    }

    private Flow run(Node node, Object dot, Scope scope) {
        switch (node) {
            case Text text -> into.append(text.text());
            case Action action -> {
                Object value = evaluate(action.value(), dot, scope);
                if (value.equals(data)) {
                    throw invalid("unexpected <.>: name a field, such as .Node.Hostname");
                }
                if (action.value().variables().isEmpty()) {
                    String text = TemplateFunctions.toText(value);
                    budget.spend(0, text.length());
                    into.append(text);
                }
            }
            case Conditional choice -> {
                Scope inner = scope.inner();
                Object value = evaluate(choice.value(), dot, inner);
                boolean taken = TemplateFunctions.isTrue(value);
                return run(taken ? choice.body() : choice.otherwise(), taken && choice.setsDot() ? value : dot, inner);
            }
            case Range loop -> {
                return run(loop, dot, scope);
            }
            case Jump jump -> {
                return jump.isBreak() ? Flow.BREAK : Flow.CONTINUE;
            }
            case Invocation use -> {
                List<Node> body = tree.definitions().get(use.name());
                if (body == null) {
                    throw invalid("template \"" + use.name() + "\" not defined");
                }
                Pipeline given = use.value();
                Object value = given == null ? "" : evaluate(given, dot, scope);
                run(body, value, new Scope(new HashMap<>(Map.of("$", value)), null));
            }
        }
        return Flow.WHOLE;
    }

    private Flow run(Range loop, Object dot, Scope scope) {
        // The range variables are bound to each item, not to the collection.
        Pipeline plain = new Pipeline(List.of(), false, loop.value().commands());
        Map<Object, Object> items = items(evaluate(plain, dot, scope));
        if (items.isEmpty()) {
            return run(loop.otherwise(), dot, scope.inner());
        }
        List<String> variables = loop.value().variables();
        for (Map.Entry<Object, Object> item : items.entrySet()) {
            Scope inner = scope.inner();
            if (variables.size() > 1) {
                inner.variables().put(variables.getFirst(), item.getKey());
            }
            if (!variables.isEmpty()) {
                inner.variables().put(variables.getLast(), item.getValue());
            }
            if (run(loop.body(), item.getValue(), inner) == Flow.BREAK) {
                break;
            }
        }
        return Flow.WHOLE;
    }

    /** Returns the items of a range: a list's, a map's entries sorted by key, or the integers from 0 up to a count. */
    private Map<Object, Object> items(Object value) {
        Map<Object, Object> items = new LinkedHashMap<>();
        switch (value) {
            case Map<?, ?> map -> {
                budget.spend(map.size(), 0);
                new TreeMap<>(map).forEach(items::put);
            }
            case List<?> list -> {
                budget.spend(list.size(), 0);
                list.forEach(item -> items.put((long) items.size(), item));
            }
            case Long count
            when count <= STEPS_MAX -> {
                budget.spend(Math.max(0, count), 0);
                for (long i = 0; i < count; i++) {
                    items.put(i, i);
                }
            }
            default -> throw invalid("range can't iterate over " + TemplateFunctions.toText(value));
        }
        return items;
    }

    private Object evaluate(Pipeline pipeline, Object dot, Scope scope) {
        Object value = null;
        for (Command command : pipeline.commands()) {
            value = evaluate(command, value, dot, scope);
        }
        if (value == null) {
            throw invalid("missing value for command");
        }
        for (String variable : pipeline.variables()) {
            Scope holder = pipeline.declares() ? scope : scope.declaring(variable);
            if (holder == null) {
                throw invalid("undefined variable \"" + variable + "\"");
            }
            holder.variables().put(variable, value);
        }
        return value;
    }

    /** @param piped the previous command's result, which becomes the last argument; null if there is none */
    private Object evaluate(Command command, @Nullable Object piped, Object dot, Scope scope) {
        Operand first = command.operands().getFirst();
        if (!(first instanceof Operand.Function function)) {
            if (piped != null) {
                throw invalid("can't give argument to non-function");
            }
            return evaluate(first, dot, scope);
        }
        String name = function.name();
        boolean decides = name.equals("and") || name.equals("or");
        List<Object> arguments = new ArrayList<>();
        for (Operand operand : command.operands().subList(1, command.operands().size())) {
            Object argument = evaluate(operand, dot, scope);
            arguments.add(argument);
            if (decides && TemplateFunctions.isTrue(argument) == name.equals("or")) {
                return argument;
            }
        }
        if (piped != null) {
            arguments.add(piped);
        }
        TemplateFunction call = more.getOrDefault(name, TemplateFunctions.BUILT_IN.get(name));
        if (call == null && TemplateFunctions.UNSUPPORTED.contains(name)) {
            throw unsupported("function \"" + name + "\"");
        }
        if (call == null && !decides) {
            throw invalid("function \"" + name + "\" not defined");
        }
        if (arguments.isEmpty()) {
            throw invalid("wrong number of args for " + name + ": want at least 1 got 0");
        }
        if (call == null) {
            return arguments.getLast();
        }
        // Before the call, because its result could exhaust the heap.
        long length = TemplateFunctions.estimateLength(name, arguments);
        if (length > LENGTH_MAX) {
            throw invalid("exceeded the execution step or output size limit");
        }
        budget.spend(0, length);
        return call.apply(arguments);
    }

    private Object evaluate(Operand operand, Object dot, Scope scope) {
        budget.spend(1, 0);
        return switch (operand) {
            case Operand.Literal literal -> literal.value();
            case Operand.Field field -> field(valueOf(field.variable(), dot, scope), field.names());
            case Operand.Function function -> evaluate(new Command(List.of(function)), null, dot, scope);
            case Operand.Nested nested -> field(evaluate(nested.value(), dot, scope), nested.names());
        };
    }

    private static Object valueOf(String variable, Object dot, Scope scope) {
        if (variable.isEmpty()) {
            return dot;
        }
        Scope holder = scope.declaring(variable);
        Object value = holder == null ? null : holder.variables().get(variable);
        if (value == null) {
            throw invalid("undefined variable \"" + variable + "\"");
        }
        return value;
    }

    private static Object field(Object from, List<String> names) {
        Object value = from;
        for (String name : names) {
            Object inner = value instanceof Map<?, ?> map ? map.get(name) : null;
            if (inner == null) {
                throw invalid("can't evaluate field " + name + " in ." + String.join(".", names));
            }
            value = inner;
        }
        return value;
    }

    /** Returns the error for a Go template feature that is not implemented. */
    static EngineException unsupported(String what) {
        return new EngineException(EngineException.Kind.NOT_IMPLEMENTED, "template: " + what + " is not supported");
    }

    static EngineException invalid(String reason) {
        return EngineException.invalid("template: " + reason);
    }
}
