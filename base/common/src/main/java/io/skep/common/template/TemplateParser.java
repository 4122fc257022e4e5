package io.skep.common.template;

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
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Parses the source of a {@link Template} into a syntax tree, and rejects invalid syntax with the reason. */
final class TemplateParser {
    /** The whitespace that a trim marker removes. */
    private static final String BLANK = " \t\r\n";

    /** A token of an action. Signs and quotes are part of its text, and a chain such as .Node.ID is one token. */
    private record Token(String text, boolean spaceBefore) {
        boolean is(String other) {
            return text.equals(other);
        }
    }

    private sealed interface Part {}

    private record TextPart(String text) implements Part {}

    private record ActionPart(List<Token> tokens, String source) implements Part {
        String keyword() {
            return tokens.getFirst().text();
        }
    }

    private final List<Part> parts = new ArrayList<>();
    private final Map<String, List<Node>> definitions = new HashMap<>();
    private int at;
    private int depth;

    // State of the action being parsed.
    private List<Token> tokens = List.of();
    private String source = "";
    private int next;

    private TemplateParser() {}

    static TemplateTree parse(String text) {
        TemplateParser reader = new TemplateParser();
        reader.split(text);
        List<Node> nodes = reader.nodes();
        if (reader.at < reader.parts.size()) {
            throw Template.invalid("unexpected {{" + ((ActionPart) reader.parts.get(reader.at)).source() + "}}");
        }
        return new TemplateTree(nodes, reader.definitions);
    }

    // ---- tokens

    private void split(String text) {
        int from = 0;
        boolean trim = false;
        while (true) {
            int open = text.indexOf("{{", from);
            String plain = open < 0 ? text.substring(from) : text.substring(from, open);
            if (trim) {
                plain = trimStart(plain);
            }
            if (open < 0) {
                parts.add(new TextPart(plain));
                return;
            }
            int close = actionEnd(text, open + 2);
            String inside = text.substring(open + 2, close);
            if (inside.length() > 1 && inside.charAt(0) == '-' && Character.isWhitespace(inside.charAt(1))) {
                inside = inside.substring(1);
                plain = trimEnd(plain);
            }
            int end = inside.length() - 1;
            trim = end > 0 && inside.charAt(end) == '-' && Character.isWhitespace(inside.charAt(end - 1));
            if (trim) {
                inside = inside.substring(0, end);
            }
            parts.add(new TextPart(plain));
            String stripped = inside.strip();
            if (!stripped.startsWith("/*")) {
                parts.add(new ActionPart(tokens(stripped), stripped));
            }
            from = close + 2;
        }
    }

    private static String trimStart(String text) {
        int from = 0;
        while (from < text.length() && BLANK.indexOf(text.charAt(from)) >= 0) {
            from++;
        }
        return text.substring(from);
    }

    private static String trimEnd(String text) {
        int end = text.length();
        while (end > 0 && BLANK.indexOf(text.charAt(end - 1)) >= 0) {
            end--;
        }
        return text.substring(0, end);
    }

    private static int actionEnd(String text, int from) {
        int i = from;
        while (i < text.length()) {
            char c = text.charAt(i);
            if (c == '"' || c == '`' || c == '\'') {
                i = endOfQuoted(text, i);
            } else if (text.startsWith("/*", i)) {
                int end = text.indexOf("*/", i);
                i = end < 0 ? text.length() : end + 2;
            } else if (text.startsWith("}}", i)) {
                return i;
            } else {
                i++;
            }
        }
        throw Template.invalid("unclosed action");
    }

    /** Returns the index after the quoted string at {@code from}, or the text's length if it is unterminated. */
    private static int endOfQuoted(String text, int from) {
        char quote = text.charAt(from);
        int i = from + 1;
        while (i < text.length() && text.charAt(i) != quote) {
            i += quote != '`' && text.charAt(i) == '\\' ? 2 : 1;
        }
        return Math.min(i + 1, text.length());
    }

    private static List<Token> tokens(String inside) {
        List<Token> found = new ArrayList<>();
        boolean space = false;
        int from = 0;
        while (from < inside.length()) {
            char c = inside.charAt(from);
            int end = from + 1;
            if (Character.isWhitespace(c)) {
                space = true;
                from = end;
                continue;
            }
            if (c == '"' || c == '`' || c == '\'') {
                end = endOfQuoted(inside, from);
            } else if (inside.startsWith(":=", from)) {
                end++;
            } else if (c == '.' || c == '$' || c == '-' || isWordPart(c)) {
                while (end < inside.length() && (isWordPart(inside.charAt(end)) || inside.charAt(end) == '.')) {
                    end++;
                }
            } else if ("|(),=".indexOf(c) < 0) {
                throw Template.invalid("unexpected \"" + c + "\" in {{" + inside + "}}");
            }
            found.add(new Token(inside.substring(from, end), space));
            space = false;
            from = end;
        }
        if (found.isEmpty()) {
            throw Template.invalid("missing value for command");
        }
        return found;
    }

    private static boolean isWordPart(char c) {
        return Character.isLetterOrDigit(c) || c == '_';
    }

    // ---- blocks

    /** Parses up to the block's {@code else} or {@code end}, without consuming it. */
    private List<Node> nodes() {
        if (++depth > Template.DEPTH_MAX) {
            throw Template.invalid("more than " + Template.DEPTH_MAX + " nested blocks");
        }
        List<Node> nodes = new ArrayList<>();
        while (at < parts.size()) {
            switch (parts.get(at)) {
                case TextPart plain -> nodes.add(new Text(plain.text()));
                case ActionPart inside -> {
                    if (Set.of("else", "end").contains(inside.keyword())) {
                        depth--;
                        return nodes;
                    }
                    begin(inside, 0);
                    Node node = node(inside);
                    if (node != null) {
                        nodes.add(node);
                    }
                }
            }
            at++;
        }
        depth--;
        return nodes;
    }

    private void begin(ActionPart inside, int from) {
        tokens = inside.tokens();
        source = inside.source();
        next = from;
    }

    private @Nullable Node node(ActionPart inside) {
        String keyword = inside.keyword();
        return switch (keyword) {
            case "if", "with", "range" -> {
                next++;
                yield block(keyword);
            }
            case "define" -> {
                next++;
                definitions.put(name(), body("define"));
                yield null;
            }
            case "block" -> {
                next++;
                String name = name();
                Pipeline value = remainingPipeline();
                definitions.put(name, body("block"));
                yield new Invocation(name, value);
            }
            case "template" -> {
                next++;
                String name = name();
                yield new Invocation(name, next == tokens.size() ? null : remainingPipeline());
            }
            case "break", "continue" -> new Jump(keyword.equals("break"));
            default -> new Action(remainingPipeline());
        };
    }

    private List<Node> body(String keyword) {
        at++;
        List<Node> body = nodes();
        if (!terminator(keyword).source().equals("end")) {
            throw Template.invalid("unexpected {{else}} in {{" + keyword + "}}");
        }
        return body;
    }

    private ActionPart terminator(String keyword) {
        if (at == parts.size()) {
            throw Template.invalid("unexpected EOF: {{" + keyword + "}} without {{end}}");
        }
        return (ActionPart) parts.get(at);
    }

    /** Reads an if, with or range with all its branches, to its end. */
    private Node block(String keyword) {
        Pipeline value = remainingPipeline();
        at++;
        List<Node> body = nodes();
        ActionPart ending = terminator(keyword);
        List<Node> otherwise = List.of();
        if (ending.keyword().equals("else")) {
            if (ending.tokens().size() > 1) {
                String more = ending.tokens().get(1).text();
                if (!more.equals(keyword) || keyword.equals("range")) {
                    throw Template.invalid("unexpected {{" + ending.source() + "}}");
                }
                begin(ending, 2);
                if (++depth > Template.DEPTH_MAX) {
                    throw Template.invalid("more than " + Template.DEPTH_MAX + " branches in one {{" + keyword + "}}");
                }
                otherwise = List.of(block(keyword));
                depth--;
            } else {
                at++;
                otherwise = nodes();
                if (at == parts.size() || !terminator(keyword).keyword().equals("end")) {
                    throw Template.invalid("{{else}} without {{end}}");
                }
            }
        }
        return keyword.equals("range")
                ? new Range(value, body, otherwise)
                : new Conditional(value, keyword.equals("with"), body, otherwise);
    }

    private String name() {
        if (next < tokens.size() && literal(tokens.get(next).text()) instanceof String name) {
            next++;
            return name;
        }
        throw Template.invalid("missing template name in {{" + source + "}}");
    }

    // ---- values

    /** Parses the rest of the action. */
    private Pipeline remainingPipeline() {
        Pipeline value = pipeline();
        if (next < tokens.size()) {
            throw Template.invalid("unexpected text after a value in {{" + source + "}}");
        }
        return value;
    }

    private Pipeline pipeline() {
        List<String> variables = new ArrayList<>();
        boolean declares = false;
        int assignment = next;
        while (assignment < tokens.size() && tokens.get(assignment).text().matches("\\$\\w+|,")) {
            assignment++;
        }
        if (assignment > next
                && assignment < tokens.size()
                && Set.of(":=", "=").contains(tokens.get(assignment).text())) {
            declares = tokens.get(assignment).is(":=");
            for (; next < assignment; next++) {
                if (!tokens.get(next).is(",")) {
                    variables.add(tokens.get(next).text());
                }
            }
            next++;
        }
        List<Command> commands = new ArrayList<>();
        commands.add(command());
        while (next < tokens.size() && tokens.get(next).is("|")) {
            next++;
            commands.add(command());
        }
        return new Pipeline(variables, declares, commands);
    }

    private Command command() {
        List<Operand> operands = new ArrayList<>();
        while (next < tokens.size()
                && !Set.of("|", ")").contains(tokens.get(next).text())) {
            operands.add(operand());
        }
        if (operands.isEmpty()) {
            throw Template.invalid("missing value for command");
        }
        if (!(operands.getFirst() instanceof Operand.Function) && operands.size() > 1) {
            throw Template.invalid("unexpected text after a value in {{" + source + "}}");
        }
        return new Command(operands);
    }

    private Operand operand() {
        String text = tokens.get(next++).text();
        char first = text.charAt(0);
        Object literal = literal(text);
        if (literal != null) {
            return new Operand.Literal(literal);
        }
        if (first == '(') {
            if (++depth > Template.DEPTH_MAX) {
                throw Template.invalid("unexpected \"(\": more than " + Template.DEPTH_MAX + " nested parentheses");
            }
            Pipeline inner = pipeline();
            depth--;
            if (next == tokens.size() || !tokens.get(next++).is(")")) {
                throw Template.invalid("unclosed left paren");
            }
            boolean chained = next < tokens.size()
                    && tokens.get(next).text().startsWith(".")
                    && !tokens.get(next).spaceBefore();
            return new Operand.Nested(inner, chained ? fields(tokens.get(next++).text()) : List.of());
        }
        if (first == '.') {
            return new Operand.Field("", text.equals(".") ? List.of() : fields(text));
        }
        int dot = text.indexOf('.');
        if (first == '$') {
            return dot < 0
                    ? new Operand.Field(text, List.of())
                    : new Operand.Field(text.substring(0, dot), fields(text.substring(dot)));
        }
        if (dot >= 0 || !isWordPart(first)) {
            throw Template.invalid("unexpected \"" + text + "\" in {{" + source + "}}");
        }
        return new Operand.Function(text);
    }

    private static List<String> fields(String chain) {
        if (chain.endsWith(".") || chain.contains("..")) {
            throw Template.invalid("unexpected <.> in \"" + chain + "\"");
        }
        return List.of(chain.substring(1).split("\\.", -1));
    }

    /** Returns a token's value, or null if the token is not a literal. */
    private static @Nullable Object literal(String text) {
        char first = text.charAt(0);
        if (first == '"' || first == '`' || first == '\'') {
            if (text.length() < 2 || text.charAt(text.length() - 1) != first) {
                throw Template.invalid("unterminated quoted string");
            }
            String quoted = text.substring(1, text.length() - 1);
            String value = first == '`' ? quoted : unescape(quoted);
            if (first != '\'') {
                return value;
            }
            if (value.codePointCount(0, value.length()) != 1) {
                throw Template.invalid("malformed character constant: " + text);
            }
            return (long) value.codePointAt(0);
        }
        if (text.equals("true") || text.equals("false")) {
            return Boolean.valueOf(text);
        }
        if (Character.isDigit(first) || first == '-') {
            try {
                return Long.valueOf(text);
            } catch (NumberFormatException e) {
                throw Template.invalid("bad number syntax: \"" + text + "\"");
            }
        }
        return null;
    }

    private static String unescape(String quoted) {
        StringBuilder text = new StringBuilder();
        boolean escape = false;
        for (int i = 0; i < quoted.length(); i++) {
            char c = quoted.charAt(i);
            if (escape) {
                text.append(
                        switch (c) {
                            case 'n' -> '\n';
                            case 't' -> '\t';
                            case 'r' -> '\r';
                            case '\\', '"', '\'' -> c;
                            default -> throw Template.unsupported("escape sequence \\" + c);
                        });
                escape = false;
            } else if (c == '\\') {
                escape = true;
            } else {
                text.append(c);
            }
        }
        return text.toString();
    }
}
