package io.skep.e2e.manual;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Extracts the commands from a Markdown page. HTML comments before a block say how it is run; CONTRIBUTING.md lists
 * them. A block without one is run, unless it is fenced with a language other than a shell's.
 */
public final class ManualPage {
    private static final Pattern COMMENT = Pattern.compile("\\s*<!--\\s*(.*?)\\s*-->\\s*");
    private static final Pattern MARKER =
            Pattern.compile("(not run|before|after|file|fails|run table)(?: `([^`]+)`)?(?::\\s*(\\S.*))?");
    private static final Pattern PART = Pattern.compile("<!-- part: ([a-z0-9-]+) -->");
    private static final Pattern FENCE = Pattern.compile("( *)(```+|~~~+)\\s*(\\S*).*");
    private static final Pattern HEREDOC = Pattern.compile("(?<!<)<<-?\\s*['\"]?(\\w+)");
    private static final Pattern CONTINUATION = Pattern.compile("\\s.*|(done|fi|else|elif|esac|then|do)\\b.*|[})].*");
    private static final Pattern UNFINISHED = Pattern.compile("(?s).*(\\\\|\\||&&)");
    private static final Pattern LIST_ITEM = Pattern.compile(" {0,3}([-*]|\\d+\\.) .*");
    private static final Pattern CODE_SPAN = Pattern.compile("`((?:skep|docker) [^`]+)`");
    private static final Pattern PLACEHOLDER = Pattern.compile("\\b[A-Z]{2,}\\b|…");
    private static final Set<String> SHELLS = Set.of("", "sh", "bash", "shell", "console");
    private static final String PROMPT = "$ ";

    private final String name;
    private final List<String> lines;
    private final Map<String, List<Step>> parts = new LinkedHashMap<>();
    private final List<Marker> markers = new ArrayList<>();
    private List<Step> steps = new ArrayList<>();

    /** A shell command and the line number of its code block. */
    public record Step(int line, String command, boolean fails) {}

    private record Marker(String kind, String prefix, String text) {}

    private ManualPage(String name, List<String> lines) {
        this.name = name;
        this.lines = lines;
        parts.put("top", steps);
    }

    /**
     * Returns the steps of each independent part by its name, in the page's order. The first part is named "top".
     *
     * @throws IllegalArgumentException for a marker that is malformed or applies to nothing
     */
    static Map<String, List<Step>> parts(String name, String markdown) {
        ManualPage page = new ManualPage(name, markdown.lines().toList());
        int next = 0;
        while (next < page.lines.size()) {
            next = page.read(next);
        }
        page.requireNoMarkers(next);
        return page.parts;
    }

    /** Returns the steps of all parts. */
    static List<Step> steps(String name, String markdown) {
        return parts(name, markdown).values().stream().flatMap(List::stream).toList();
    }

    /** Returns the commands of the first code block after a heading of a page in docs, whatever its markers say. */
    public static List<String> commands(String path, String heading) throws IOException {
        String page = Files.readString(Path.of(System.getProperty("skep.home"), "docs", path));
        List<Step> steps = steps(path, page.substring(page.indexOf(heading)).replaceAll("<!--.*-->", ""));
        int block = steps.getFirst().line();
        return steps.stream()
                .filter(step -> step.line() == block)
                .map(Step::command)
                .toList();
    }

    /** Returns the steps between a heading and the next one, including those that are marked as not run. */
    public static List<Step> section(Path page, String heading) throws IOException {
        String text = Files.readString(page);
        String section = text.substring(text.indexOf(heading)).split("\n##", 2)[0];
        return steps(page.toString(), section.replaceAll("<!-- not run.*-->", ""));
    }

    /** Reads the element that starts at a line, and returns the line after it. */
    private int read(int start) {
        String line = lines.get(start);
        Matcher comment = COMMENT.matcher(line);
        Matcher part = PART.matcher(line);
        Matcher fence = FENCE.matcher(line);
        int end = start + 1;
        if (line.isBlank()) {
            return end;
        }
        if (part.matches()) {
            startPart(start, part.group(1));
        } else if (comment.matches()) {
            markers.add(marker(start, comment.group(1)));
        } else if (fence.matches()) {
            while (end < lines.size() && !lines.get(end).strip().equals(fence.group(2))) {
                end++;
            }
            List<String> block = unindented(start + 1, end, fence.group(1).length());
            add(start, block, SHELLS.contains(fence.group(3)) ? commands(block) : List.of());
            end++;
        } else if (line.startsWith("    ") && (start == 0 || !continuesText(lines.get(start - 1)))) {
            int indent = line.length() - line.stripLeading().length();
            while (end < lines.size()
                    && (lines.get(end).isBlank() || lines.get(end).startsWith(" ".repeat(indent)))
                    && !COMMENT.matcher(lines.get(end)).matches()) {
                end++;
            }
            List<String> block = unindented(start, end, indent);
            add(start, block, commands(block));
        } else if (line.startsWith("|") && !marked("run table").isEmpty()) {
            while (end < lines.size() && lines.get(end).startsWith("|")) {
                end++;
            }
            add(start, List.of(), codeSpans(start, end));
        } else {
            requireNoMarkers(start);
        }
        return end;
    }

    private void startPart(int line, String part) {
        requireNoMarkers(line);
        steps = new ArrayList<>();
        if (parts.putIfAbsent(part, steps) != null) {
            throw invalid(line, "the page already has a part \"" + part + "\"; choose another name");
        }
    }

    /** In Markdown an indented line directly below a paragraph or list item belongs to it. */
    private static boolean continuesText(String previous) {
        return LIST_ITEM.matcher(previous).matches()
                || !(previous.isBlank()
                        || previous.startsWith("#")
                        || COMMENT.matcher(previous).matches());
    }

    private List<String> unindented(int start, int end, int indent) {
        return lines.subList(start, end).stream()
                .map(line -> line.substring(Math.min(indent, line.length())))
                .toList();
    }

    private Marker marker(int line, String comment) {
        Matcher marker = MARKER.matcher(comment);
        if (!marker.matches()
                || marker.group(1).equals("run table") != (marker.group(3) == null)
                || (marker.group(2) != null && !marker.group(1).equals("not run"))) {
            throw invalid(line, "invalid marker \"" + comment + "\"; CONTRIBUTING.md lists the markers");
        }
        return new Marker(
                marker.group(1),
                marker.group(2) == null ? "" : marker.group(2),
                marker.group(3) == null ? "" : marker.group(3));
    }

    private List<Marker> marked(String kind) {
        return markers.stream().filter(marker -> marker.kind().equals(kind)).toList();
    }

    private void requireNoMarkers(int line) {
        if (!markers.isEmpty()) {
            throw invalid(line, "the marker \"" + markers.getFirst().kind() + "\" is not followed by a code block");
        }
    }

    private IllegalArgumentException invalid(int line, String problem) {
        return new IllegalArgumentException(name + ":" + (line + 1) + ": " + problem);
    }

    private void add(int start, List<String> block, List<String> commands) {
        int line = start + 1;
        marked("before").forEach(marker -> steps.add(new Step(line, marker.text(), false)));
        String content = String.join("\n", block).stripTrailing();
        List<String> run = new ArrayList<>(marked("file").isEmpty() ? commands : List.of());
        marked("file")
                .forEach(marker ->
                        run.add("cat >" + marker.text() + " <<'END_OF_BLOCK'\n" + content + "\nEND_OF_BLOCK"));
        for (Marker skipped : marked("not run")) {
            if (!run.removeIf(command -> command.startsWith(skipped.prefix()))
                    && !skipped.prefix().isEmpty()) {
                throw invalid(start, "no command starts with \"" + skipped.prefix() + "\"");
            }
        }
        run.forEach(
                command -> steps.add(new Step(line, command, !marked("fails").isEmpty())));
        marked("after").forEach(marker -> steps.add(new Step(line, marker.text(), false)));
        markers.clear();
    }

    private List<String> codeSpans(int start, int end) {
        return CODE_SPAN
                .matcher(String.join("\n", lines.subList(start, end)))
                .results()
                .map(span -> span.group(1).replace("\\|", "|"))
                .filter(command -> !PLACEHOLDER.matcher(command).find())
                .toList();
    }

    /** Splits a block into its commands. If it has prompts, the lines without one are output. */
    private static List<String> commands(List<String> block) {
        boolean prompts = block.stream().anyMatch(line -> line.startsWith(PROMPT));
        List<String> commands = new ArrayList<>();
        int next = 0;
        while (next < block.size()) {
            String first = block.get(next++);
            if (first.isBlank() || (prompts ? !first.startsWith(PROMPT) : first.startsWith("#"))) {
                continue;
            }
            String command = prompts ? first.substring(PROMPT.length()) : first;
            while (next < block.size()
                    && (isUnfinished(command)
                            || (!prompts
                                    && CONTINUATION.matcher(block.get(next)).matches()))) {
                command = String.join("\n", command, block.get(next++));
            }
            commands.add(command);
        }
        return commands;
    }

    private static boolean isUnfinished(String command) {
        return UNFINISHED.matcher(command).matches()
                || HEREDOC.matcher(command)
                        .results()
                        .anyMatch(heredoc -> command.lines().noneMatch(heredoc.group(1)::equals));
    }

    /** Returns a script for {@code bash -e} that prints each step and exits at the first unexpected result. */
    public static String script(String name, List<Step> steps) {
        return steps.stream().map(step -> script(name, step)).collect(Collectors.joining());
    }

    private static String script(String name, Step step) {
        String echo =
                "printf '%s\\n' '" + (name + ":" + step.line() + ": $ " + step.command()).replace("'", "'\\''") + "'\n";
        if (step.fails()) {
            // 126 and above: the command did not run, or was killed.
            return echo + "status=0; {\n" + step.command() + "\n} || status=$?\n"
                    + "((status > 0 && status < 126)) || { echo \"expected an error, got status $status\"; exit 1; }\n";
        }
        // bash -e ignores a failure before the last && of a list.
        return echo + step.command() + "\n[ $? = 0 ]\n";
    }
}
