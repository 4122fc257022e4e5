package io.skep.common.template;

import io.skep.common.template.Template.TemplateFunction;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The built-in functions of {@link Template}, and the conversion of values to text. */
final class TemplateFunctions {
    private static final Pattern DIRECTIVE = Pattern.compile("%([-0-9.]*)([a-zA-Z%])");
    static final Map<String, TemplateFunction> BUILT_IN = common();

    /** Go's built-in functions that are not implemented. */
    static final Set<String> UNSUPPORTED = Set.of("call", "js", "urlquery");

    private TemplateFunctions() {}

    private static Map<String, TemplateFunction> common() {
        Map<String, TemplateFunction> calls = new HashMap<>();
        calls.put("index", TemplateFunctions::index);
        calls.put("join", TemplateFunctions::join);
        calls.put("eq", arguments -> equal(arguments));
        calls.put("ne", arguments -> !equal(arguments));
        calls.put("lt", arguments -> less(arguments, false));
        calls.put("le", arguments -> less(arguments, true));
        calls.put("gt", arguments -> !less(arguments, true));
        calls.put("ge", arguments -> !less(arguments, false));
        calls.put("not", arguments -> !isTrue(singleArgument(arguments, "not")));
        calls.put("len", arguments -> length(singleArgument(arguments, "len")));
        calls.put("html", arguments -> html(toText(print(arguments))));
        calls.put("print", TemplateFunctions::print);
        calls.put("println", TemplateFunctions::printLine);
        calls.put("printf", TemplateFunctions::format);
        calls.put("slice", TemplateFunctions::slice);
        return Map.copyOf(calls);
    }

    /** Returns the length of the text that a function reads and writes, to within a small factor. */
    static long estimateLength(String function, List<Object> arguments) {
        long length = 0;
        for (Object argument : arguments) {
            length += argument instanceof String text
                    ? text.length()
                    : String.valueOf(argument).length();
            if (length > Template.LENGTH_MAX) {
                return length;
            }
        }
        if (function.equals("join")) {
            length += (long) toText(arguments.getFirst()).length() * arguments.size();
        } else if (function.equals("printf")) {
            length += DIRECTIVE
                    .matcher(toText(arguments.getFirst()))
                    .results()
                    .mapToLong(directive -> width(directive.group(1)))
                    .sum();
        }
        return length;
    }

    /** Returns the field width in the flags of a printf directive, such as 8 for {@code -8.2}. */
    private static long width(String flags) {
        long width = 0;
        for (int i = 0; i < flags.length() && flags.charAt(i) != '.'; i++) {
            if (flags.charAt(i) != '-') {
                width = Math.min(Integer.MAX_VALUE, width * 10 + flags.charAt(i) - '0');
            }
        }
        return width;
    }

    private static Object printLine(List<Object> arguments) {
        return String.join(
                        " ", arguments.stream().map(TemplateFunctions::toText).toList()) + "\n";
    }

    private static Object singleArgument(List<Object> arguments, String function) {
        if (arguments.size() != 1) {
            throw Template.invalid("wrong number of args for " + function + ": want 1 got " + arguments.size());
        }
        return arguments.getFirst();
    }

    private static Object index(List<Object> arguments) {
        Object value = arguments.getFirst();
        for (Object key : arguments.subList(1, arguments.size())) {
            if (value instanceof List<?> list && key instanceof Long at && at >= 0 && at < list.size()) {
                value = list.get(at.intValue());
                continue;
            }
            if (!(value instanceof Map<?, ?> map)) {
                throw Template.invalid("can't index " + toText(value));
            }
            Object inner = map.get(key);
            value = inner == null ? "" : inner;
        }
        return value;
    }

    private static Object join(List<Object> arguments) {
        return String.join(
                toText(arguments.getFirst()),
                arguments.subList(1, arguments.size()).stream()
                        .map(TemplateFunctions::toText)
                        .toList());
    }

    /** Returns whether the first of two strings or numbers is less than (or equal to) the second. */
    private static boolean less(List<Object> arguments, boolean orEqual) {
        if (arguments.size() != 2) {
            throw Template.invalid("missing argument for comparison");
        }
        Object one = arguments.getFirst();
        Object other = arguments.getLast();
        int order;
        if (one instanceof Long first && other instanceof Long second) {
            order = first.compareTo(second);
        } else if (one instanceof String first && other instanceof String second) {
            order = first.compareTo(second);
        } else {
            throw Template.invalid("incompatible types for comparison");
        }
        return orEqual ? order <= 0 : order < 0;
    }

    private static String html(String text) {
        return text.replace("&", "&amp;")
                .replace("\"", "&#34;")
                .replace("'", "&#39;")
                .replace("<", "&lt;")
                .replace(">", "&gt;");
    }

    private static boolean equal(List<Object> arguments) {
        if (arguments.size() < 2) {
            throw Template.invalid("missing argument for comparison");
        }
        return arguments.subList(1, arguments.size()).contains(arguments.getFirst());
    }

    private static Object length(Object value) {
        return switch (value) {
            case String text -> (long) text.length();
            case Map<?, ?> map -> (long) map.size();
            case List<?> list -> (long) list.size();
            default -> throw Template.invalid("len of " + value);
        };
    }

    private static Object slice(List<Object> arguments) {
        String text = toText(arguments.getFirst());
        try {
            int from = arguments.size() > 1 ? Math.toIntExact((Long) arguments.get(1)) : 0;
            int to = arguments.size() > 2 ? Math.toIntExact((Long) arguments.get(2)) : text.length();
            return text.substring(from, to);
        } catch (ClassCastException | ArithmeticException | IndexOutOfBoundsException e) {
            throw Template.invalid("slice: index out of range");
        }
    }

    private static Object print(List<Object> arguments) {
        StringBuilder text = new StringBuilder();
        Object before = "";
        for (Object each : arguments) {
            // As in Go, add a space between two operands if neither is a string.
            if (!text.isEmpty() && !(before instanceof String) && !(each instanceof String)) {
                text.append(' ');
            }
            text.append(toText(each));
            before = each;
        }
        return text.toString();
    }

    private static Object format(List<Object> arguments) {
        Matcher directive = DIRECTIVE.matcher(toText(arguments.getFirst()));
        StringBuilder text = new StringBuilder();
        int[] used = {1};
        while (directive.find()) {
            String kind = directive.group(2);
            if (kind.equals("%")) {
                directive.appendReplacement(text, "%");
                continue;
            }
            if (used[0] == arguments.size()) {
                throw Template.invalid("printf: too few values for " + toText(arguments.getFirst()));
            }
            Object value = arguments.get(used[0]++);
            String formatted = switch (kind) {
                case "s", "v", "t" -> String.format("%" + directive.group(1) + "s", toText(value));
                case "q" -> "\"" + toText(value).replace("\\", "\\\\").replace("\"", "\\\"") + "\"";
                case "d" -> {
                    if (!(value instanceof Long)) {
                        throw Template.invalid(
                                "printf: invalid value \"" + toText(value) + "\" for %d: expected an integer");
                    }
                    yield String.format("%" + directive.group(1) + "d", value);
                }
                default -> throw Template.unsupported("printf: %" + kind);
            };
            directive.appendReplacement(text, Matcher.quoteReplacement(formatted));
        }
        directive.appendTail(text);
        return text.toString();
    }

    static boolean isTrue(Object value) {
        return switch (value) {
            case Boolean truth -> truth;
            case String text -> !text.isEmpty();
            case Long number -> number != 0;
            case Map<?, ?> map -> !map.isEmpty();
            case List<?> list -> !list.isEmpty();
            default -> true;
        };
    }

    static String toText(Object value) {
        if (!(value instanceof Map<?, ?> map)) {
            return String.valueOf(value);
        }
        StringBuilder text = new StringBuilder("map[");
        map.entrySet().stream()
                .map(each -> each.getKey() + ":" + toText(each.getValue()))
                .sorted()
                .forEach(each -> text.append(text.length() > 4 ? " " : "").append(each));
        return text.append(']').toString();
    }
}
