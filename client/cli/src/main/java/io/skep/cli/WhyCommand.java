package io.skep.cli;

import io.skep.common.ControlCharacters;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep why}: why something of the cluster is as it is. */
@Command(
        name = "why",
        description = {
            "Explains why tasks wait, moved, were restarted or refused, and what helps.",
            "Ask for a service, a task (web.2, or its id) or a node. Any manager answers."
        },
        mixinStandardHelpOptions = true)
final class WhyCommand implements Callable<Integer> {
    private final Terminal terminal;

    @Mixin
    private EngineApi engine = new EngineApi();

    @Option(
            names = "--type",
            paramLabel = "TYPE",
            defaultValue = "",
            description = "service, task or node, where one name means several things.")
    private String type = "";

    @Parameters(paramLabel = "NAME", description = "Name or id of a service, a task or a node.")
    private String name = "";

    WhyCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Map<?, ?> answer = engine.get("/skep/why/" + encoded(name) + (type.isEmpty() ? "" : "?type=" + encoded(type)));
        print(answer, terminal.out());
        return 0;
    }

    static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }

    static void print(Map<?, ?> answer, PrintWriter out) {
        out.println(text(answer, "Name") + ": " + text(answer, "Summary"));
        for (Map<?, ?> finding : objects(answer, "Findings")) {
            out.println();
            out.println(names(finding, "Subjects") + ": " + text(finding, "Text"));
            List<Map<?, ?>> nodes = objects(finding, "Nodes");
            int width = nodes.stream()
                    .mapToInt(node -> names(node, "Names").length())
                    .max()
                    .orElse(0);
            for (Map<?, ?> node : nodes) {
                String who = names(node, "Names");
                out.println("  " + who + " ".repeat(width - who.length()) + "  "
                        + String.join("; ", texts(node, "Reasons")));
            }
            for (Map<?, ?> hint : objects(finding, "Hints")) {
                out.println("  > " + text(hint, "Text"));
                if (hint.get("Command") instanceof String commands) {
                    commands.lines().forEach(command -> out.println("      " + printable(command)));
                }
            }
        }
    }

    private static String names(Map<?, ?> object, String key) {
        String names = String.join(", ", texts(object, key));
        if (!(object.get("More") instanceof Number more) || more.intValue() == 0) {
            return names;
        }
        // What may not be named is only counted.
        return names.isEmpty()
                ? more.intValue() + (more.intValue() == 1 ? " node" : " nodes")
                : names + " and " + more.intValue() + " more";
    }

    static String text(Map<?, ?> object, String key) {
        return printable(object.get(key));
    }

    static List<String> texts(Map<?, ?> object, String key) {
        return object.get(key) instanceof List<?> list
                ? list.stream().map(WhyCommand::printable).toList()
                : List.of();
    }

    static List<Map<?, ?>> objects(Map<?, ?> object, String key) {
        return object.get(key) instanceof List<?> list
                ? list.stream().<Map<?, ?>>map(element -> (Map<?, ?>) element).toList()
                : List.of();
    }

    /** What a task wrote as its error must not steer the terminal. */
    private static String printable(@Nullable Object value) {
        return ControlCharacters.escape(String.valueOf(value).replaceAll("\\s+", " "));
    }
}
