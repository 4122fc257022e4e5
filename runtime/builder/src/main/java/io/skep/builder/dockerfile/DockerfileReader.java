package io.skep.builder.dockerfile;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Splits a Dockerfile into instructions, handling parser directives, line continuations, comments and heredocs. */
final class DockerfileReader {
    private static final Pattern DIRECTIVE = Pattern.compile("#\\s*([a-zA-Z][a-zA-Z0-9]*)\\s*=\\s*(.+?)\\s*");
    private static final Pattern HEREDOC = Pattern.compile("\\d*<<(-?)([^<]*)");
    private static final Set<String> WITH_HEREDOCS = Set.of("RUN", "COPY", "ADD");

    /**
     * The directives and instructions of a Dockerfile.
     *
     * @param directives by lower-case name
     */
    record Content(Map<String, String> directives, char escape, List<Instruction> instructions) {}

    private final List<String> lines;
    private final Map<String, String> directives = new HashMap<>();
    private final List<Instruction> instructions = new ArrayList<>();
    private char escape = '\\';
    private int next;

    private DockerfileReader(String text) {
        lines = List.of(text.split("\n", -1));
    }

    static Content read(String text) {
        DockerfileReader reader = new DockerfileReader(text);
        reader.readDirectives();
        reader.readInstructions();
        return new Content(Map.copyOf(reader.directives), reader.escape, List.copyOf(reader.instructions));
    }

    private void readDirectives() {
        for (int i = 0; i < lines.size(); i++) {
            Matcher directive = DIRECTIVE.matcher(lines.get(i).strip());
            if (!directive.matches()) {
                return;
            }
            String name = directive.group(1).toLowerCase(Locale.ROOT);
            String value = directive.group(2);
            if (name.equals("syntax")) {
                BuiltInFrontend.requireSupported(value, new LineRange(i + 1, i + 1));
            }
            if (directives.put(name, value) != null
                    && Set.of("escape", "syntax", "check").contains(name)) {
                throw new DockerfileException(
                        "only one " + name + " parser directive can be used", new LineRange(i + 1, i + 1));
            }
            if (name.equals("escape")) {
                if (!value.equals("\\") && !value.equals("`")) {
                    throw new DockerfileException(
                            "invalid escape token '" + value + "' does not match ` or \\", new LineRange(i + 1, i + 1));
                }
                escape = value.charAt(0);
            }
        }
    }

    private void readInstructions() {
        while (next < lines.size()) {
            int first = next + 1;
            String line = withoutReturn(lines.get(next++)).stripLeading();
            if (line.isEmpty() || line.startsWith("#")) {
                continue;
            }
            StringBuilder whole = new StringBuilder();
            boolean open = append(whole, line);
            while (open && next < lines.size()) {
                String more = withoutReturn(lines.get(next++));
                if (!more.isBlank() && !more.stripLeading().startsWith("#")) {
                    open = append(whole, more);
                }
            }
            if (!whole.toString().isBlank()) {
                instructions.add(instruction(whole.toString().strip(), first));
            }
        }
    }

    private static String withoutReturn(String line) {
        return line.endsWith("\r") ? line.substring(0, line.length() - 1) : line;
    }

    /** Appends a line, and returns whether it ends with a line continuation. */
    private boolean append(StringBuilder whole, String line) {
        String end = line.stripTrailing();
        int last = end.length() - 1;
        boolean open = last >= 0 && end.charAt(last) == escape && (last == 0 || end.charAt(last - 1) != escape);
        whole.append(open ? end.substring(0, last) : line);
        return open;
    }

    private Instruction instruction(String line, int first) {
        int blank = 0;
        while (blank < line.length() && !WordSplitter.isBlank(line.charAt(blank))) {
            blank++;
        }
        String keyword = line.substring(0, blank).toUpperCase(Locale.ROOT);
        List<String> flags = new ArrayList<>();
        String rest = flags(line.substring(blank).strip(), flags);
        List<Heredoc> heredocs = heredocs(keyword, rest, first);
        return new Instruction(
                keyword,
                List.copyOf(flags),
                rest,
                heredocs,
                keyword + line.substring(blank),
                new LineRange(first, next));
    }

    /** Moves the leading flags to {@code flags} and returns the rest. A bare {@code --} ends the flags. */
    private String flags(String text, List<String> flags) {
        String rest = text;
        while (rest.startsWith("--")) {
            String flag = WordSplitter.split(rest, escape).getFirst();
            rest = rest.substring(flag.length()).strip();
            if (flag.equals("--")) {
                return rest;
            }
            flags.add(unquoted(flag));
        }
        return rest;
    }

    private String unquoted(String flag) {
        StringBuilder text = new StringBuilder();
        char quote = 0;
        for (int i = 0; i < flag.length(); i++) {
            char each = flag.charAt(i);
            if (each == escape && i + 1 < flag.length()) {
                text.append(flag.charAt(++i));
            } else if (quote == 0 && (each == '"' || each == '\'')) {
                quote = each;
            } else if (each == quote) {
                quote = 0;
            } else {
                text.append(each);
            }
        }
        return text.toString();
    }

    private List<Heredoc> heredocs(String keyword, String rest, int first) {
        String inner = rest;
        String kind = keyword;
        if (keyword.equals("ONBUILD")) {
            String[] parts = rest.split("\\s+", 2);
            kind = parts[0].toUpperCase(Locale.ROOT);
            inner = parts.length > 1 ? parts[1] : "";
        }
        if (!WITH_HEREDOCS.contains(kind) || !inner.contains("<<") || isArray(inner)) {
            return List.of();
        }
        List<Heredoc> heredocs = new ArrayList<>();
        for (String word : WordSplitter.split(inner, escape)) {
            Matcher begin = HEREDOC.matcher(word);
            if (begin.matches() && !begin.group(2).isEmpty()) {
                String name = unquoted(begin.group(2));
                heredocs.add(new Heredoc(
                        name,
                        name.equals(begin.group(2)),
                        text(name, !begin.group(1).isEmpty(), first)));
            }
        }
        return List.copyOf(heredocs);
    }

    private static boolean isArray(String text) {
        try {
            return JsonStringArray.parse(text).isPresent();
        } catch (IllegalArgumentException e) {
            return true;
        }
    }

    /** Reads a heredoc's lines up to its delimiter. */
    private String text(String name, boolean withoutTabs, int first) {
        StringBuilder text = new StringBuilder();
        while (next < lines.size()) {
            String line = withoutReturn(lines.get(next++));
            String trimmed = withoutTabs ? line.replaceFirst("^\t+", "") : line;
            if (trimmed.equals(name)) {
                return text.toString();
            }
            text.append(trimmed).append('\n');
        }
        throw new DockerfileException("unterminated heredoc", new LineRange(first, next));
    }
}
