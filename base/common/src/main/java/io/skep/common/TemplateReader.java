package io.skep.common;

import io.skep.common.TemplateTree.Action;
import io.skep.common.TemplateTree.Choice;
import io.skep.common.TemplateTree.Command;
import io.skep.common.TemplateTree.Jump;
import io.skep.common.TemplateTree.Loop;
import io.skep.common.TemplateTree.Node;
import io.skep.common.TemplateTree.Operand;
import io.skep.common.TemplateTree.Pipeline;
import io.skep.common.TemplateTree.Text;
import io.skep.common.TemplateTree.Use;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Parses the source of a {@link Template} into a syntax tree, and rejects invalid syntax with the reason. */
final class TemplateReader {
    /** What a dash beside the braces takes away. */
    private static final String BLANK = " \t\r\n";

    /** A token of an action. Signs and quotes are part of its text, and a chain such as .Node.ID is one token. */
    private record Token(String text, boolean spaceBefore) {
        boolean is(String other) {
            return text.equals(other);
        }
    }

    private sealed interface Part {}

    private record Plain(String text) implements Part {}

    private record Inside(List<Token> tokens, String source) implements Part {
        String keyword() {
            return tokens.getFirst().text();
        }
    }

    private final List<Part> parts = new ArrayList<>();
    private final Map<String, List<Node>> definitions = new HashMap<>();
    private int at;
    private int depth;

    // Of the action that is being read.
    private List<Token> tokens = List.of();
    private String source = "";
    private int next;

    private TemplateReader() {}

    static TemplateTree read(String text) {
        TemplateReader reader = new TemplateReader();
        reader.split(text);
        List<Node> nodes = reader.nodes();
        if (reader.at < reader.parts.size()) {
            throw Template.bad("unexpected {{" + ((Inside) reader.parts.get(reader.at)).source() + "}}");
        }
        return new TemplateTree(nodes, reader.definitions);
    }

    // ---- pieces

    private void split(String text) {
        int from = 0;
        boolean trim = false;
        while (true) {
            int open = text.indexOf("{{", from);
            String plain = open < 0 ? text.substring(from) : text.substring(from, open);
            if (trim) {
                plain = withoutBlankBegin(plain);
            }
            if (open < 0) {
                parts.add(new Plain(plain));
                return;
            }
            int close = closeOf(text, open + 2);
            String inside = text.substring(open + 2, close);
            if (inside.length() > 1 && inside.charAt(0) == '-' && Character.isWhitespace(inside.charAt(1))) {
                inside = inside.substring(1);
                plain = withoutBlankEnd(plain);
            }
            int end = inside.length() - 1;
            trim = end > 0 && inside.charAt(end) == '-' && Character.isWhitespace(inside.charAt(end - 1));
            if (trim) {
                inside = inside.substring(0, end);
            }
            parts.add(new Plain(plain));
            String stripped = inside.strip();
            if (!stripped.startsWith("/*")) {
                parts.add(new Inside(tokens(stripped), stripped));
            }
            from = close + 2;
        }
    }

    private static String withoutBlankBegin(String text) {
        int from = 0;
        while (from < text.length() && BLANK.indexOf(text.charAt(from)) >= 0) {
            from++;
        }
        return text.substring(from);
    }

    private static String withoutBlankEnd(String text) {
        int end = text.length();
        while (end > 0 && BLANK.indexOf(text.charAt(end - 1)) >= 0) {
            end--;
        }
        return text.substring(0, end);
    }

    private static int closeOf(String text, int from) {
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
        throw Template.bad("unclosed action");
    }

    /** Returns where a quoted text ends that begins there; at the end of all when it does not. */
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
                throw Template.bad("unexpected \"" + c + "\" in {{" + inside + "}}");
            }
            found.add(new Token(inside.substring(from, end), space));
            space = false;
            from = end;
        }
        if (found.isEmpty()) {
            throw Template.bad("missing value for command");
        }
        return found;
    }

    private static boolean isWordPart(char c) {
        return Character.isLetterOrDigit(c) || c == '_';
    }

    // ---- blocks

    /** Reads until the action that ends the block, which is left to the caller. */
    private List<Node> nodes() {
        if (++depth > Template.DEPTH_MAX) {
            throw Template.bad("more than " + Template.DEPTH_MAX + " nested blocks");
        }
        List<Node> nodes = new ArrayList<>();
        while (at < parts.size()) {
            switch (parts.get(at)) {
                case Plain plain -> nodes.add(new Text(plain.text()));
                case Inside inside -> {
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

    private void begin(Inside inside, int from) {
        tokens = inside.tokens();
        source = inside.source();
        next = from;
    }

    private @Nullable Node node(Inside inside) {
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
                Pipeline value = whole();
                definitions.put(name, body("block"));
                yield new Use(name, value);
            }
            case "template" -> {
                next++;
                String name = name();
                yield new Use(name, next == tokens.size() ? null : whole());
            }
            case "break", "continue" -> new Jump(keyword.equals("break"));
            default -> new Action(whole());
        };
    }

    private List<Node> body(String keyword) {
        at++;
        List<Node> body = nodes();
        if (!ending(keyword).source().equals("end")) {
            throw Template.bad("unexpected {{else}} in {{" + keyword + "}}");
        }
        return body;
    }

    private Inside ending(String keyword) {
        if (at == parts.size()) {
            throw Template.bad("unexpected EOF: {{" + keyword + "}} without {{end}}");
        }
        return (Inside) parts.get(at);
    }

    /** Reads an if, with or range with all its branches, to its end. */
    private Node block(String keyword) {
        Pipeline value = whole();
        at++;
        List<Node> body = nodes();
        Inside ending = ending(keyword);
        List<Node> otherwise = List.of();
        if (ending.keyword().equals("else")) {
            if (ending.tokens().size() > 1) {
                String more = ending.tokens().get(1).text();
                if (!more.equals(keyword) || keyword.equals("range")) {
                    throw Template.bad("unexpected {{" + ending.source() + "}}");
                }
                begin(ending, 2);
                if (++depth > Template.DEPTH_MAX) {
                    throw Template.bad("more than " + Template.DEPTH_MAX + " branches in one {{" + keyword + "}}");
                }
                otherwise = List.of(block(keyword));
                depth--;
            } else {
                at++;
                otherwise = nodes();
                if (at == parts.size() || !ending(keyword).keyword().equals("end")) {
                    throw Template.bad("{{else}} without {{end}}");
                }
            }
        }
        return keyword.equals("range")
                ? new Loop(value, body, otherwise)
                : new Choice(value, keyword.equals("with"), body, otherwise);
    }

    private String name() {
        if (next < tokens.size() && literal(tokens.get(next).text()) instanceof String name) {
            next++;
            return name;
        }
        throw Template.bad("missing template name in {{" + source + "}}");
    }

    // ---- values

    /** Reads what is left of the action. */
    private Pipeline whole() {
        Pipeline value = pipeline();
        if (next < tokens.size()) {
            throw Template.bad("unexpected text after a value in {{" + source + "}}");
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
            throw Template.bad("missing value for command");
        }
        if (!(operands.getFirst() instanceof Operand.Function) && operands.size() > 1) {
            throw Template.bad("unexpected text after a value in {{" + source + "}}");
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
                throw Template.bad("unexpected \"(\": more than " + Template.DEPTH_MAX + " nested parentheses");
            }
            Pipeline inner = pipeline();
            depth--;
            if (next == tokens.size() || !tokens.get(next++).is(")")) {
                throw Template.bad("unclosed left paren");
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
            throw Template.bad("unexpected \"" + text + "\" in {{" + source + "}}");
        }
        return new Operand.Function(text);
    }

    private static List<String> fields(String chain) {
        if (chain.endsWith(".") || chain.contains("..")) {
            throw Template.bad("unexpected <.> in \"" + chain + "\"");
        }
        return List.of(chain.substring(1).split("\\.", -1));
    }

    /** Returns the value that a piece stands for, or null when it is no such. */
    private static @Nullable Object literal(String text) {
        char first = text.charAt(0);
        if (first == '"' || first == '`' || first == '\'') {
            if (text.length() < 2 || text.charAt(text.length() - 1) != first) {
                throw Template.bad("unterminated quoted string");
            }
            String quoted = text.substring(1, text.length() - 1);
            String value = first == '`' ? quoted : unescape(quoted);
            if (first != '\'') {
                return value;
            }
            if (value.codePointCount(0, value.length()) != 1) {
                throw Template.bad("malformed character constant: " + text);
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
                throw Template.bad("bad number syntax: \"" + text + "\"");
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
