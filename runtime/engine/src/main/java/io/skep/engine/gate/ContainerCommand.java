package io.skep.engine.gate;

import io.skep.engine.record.Config;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * One program that a container's entrypoint and command run. The name of a program is also that of a user and a
 * database, as in {@code psql -U postgres}, so only its position tells them apart.
 *
 * @param path the program as it is spelled; an entrypoint script only if no other program follows it
 */
record ContainerCommand(String path, List<String> arguments) {
    private static final Pattern SHELL = Pattern.compile("(a|ba|da|z)?sh");
    private static final Pattern ENTRYPOINT = Pattern.compile(".*entrypoint.*|(start|run|init)(\\.sh)?");
    private static final Pattern ASSIGNMENT = Pattern.compile("\\w+=.*");

    /** These run the rest of their arguments. */
    private static final Pattern WRAPPER = Pattern.compile(
            "exec|then|else|do|\\{|env|nice|nohup|setpriv|sudo|runuser|tini(-static)?|dumb-init|docker-init");

    /** These do so after the name of a user. */
    private static final Set<String> USER_SWITCHES = Set.of("gosu", "su-exec", "su", "s6-setuidgid");

    private static final Set<String> OPTIONS_WITH_VALUE = Set.of("-u", "--user", "-n", "-o", "--reuid", "--regid");

    /** Returns the programs in the order of their appearance. It reads a shell's inline script, and no file. */
    static List<ContainerCommand> of(Config config) {
        String line = String.join(" ", arguments(config).toList()).replace("\\\n", " ");
        boolean script = arguments(config).map(ContainerCommand::fileName).anyMatch(SHELL.asMatchPredicate());
        return (script ? Stream.of(line.split("[;&|\n()`]", -1)) : Stream.of(line))
                .flatMap(command -> parse(Stream.of(command.split("[\\s\"']+", -1))
                        .filter(word -> !word.isEmpty())
                        .toList()))
                .toList();
    }

    static Stream<String> arguments(Config config) {
        return Stream.concat(config.getEntrypointList().stream(), config.getCmdList().stream());
    }

    private static Stream<ContainerCommand> parse(List<String> words) {
        boolean userFollows = false;
        int next = 0;
        while (next < words.size()) {
            String word = words.get(next++);
            String name = fileName(word);
            List<String> rest = words.subList(next, words.size());
            if (word.startsWith("-") || ASSIGNMENT.matcher(word).matches()) {
                next += OPTIONS_WITH_VALUE.contains(word) ? 1 : 0;
            } else if (userFollows || USER_SWITCHES.contains(name)) {
                userFollows = !userFollows;
            } else if (!SHELL.matcher(name).matches()
                    && !WRAPPER.matcher(name).matches()
                    && !(ENTRYPOINT.matcher(name).matches() && startsWithProgram(rest))) {
                return Stream.of(new ContainerCommand(word, rest));
            }
        }
        return Stream.empty();
    }

    private static boolean startsWithProgram(List<String> words) {
        return !words.isEmpty()
                && !words.getFirst().startsWith("-")
                && !words.getFirst().endsWith(".conf");
    }

    static String fileName(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    String program() {
        return fileName(path);
    }

    /** Returns whether it is an entrypoint script with options, which an image passes to its own program. */
    boolean isEntrypointWithOptions() {
        return ENTRYPOINT.matcher(program()).matches() && !arguments.isEmpty();
    }

    boolean hasAny(String... words) {
        return Stream.of(words).anyMatch(arguments::contains);
    }

    /** Returns the last value of an option, given as {@code NAME VALUE} or {@code NAME=VALUE}; empty without one. */
    String option(String... names) {
        String value = "";
        for (int i = 0; i < arguments.size(); i++) {
            for (String name : names) {
                if (arguments.get(i).equals(name) && i + 1 < arguments.size()) {
                    value = arguments.get(i + 1);
                } else if (arguments.get(i).startsWith(name + "=")) {
                    value = arguments.get(i).substring(name.length() + 1);
                }
            }
        }
        return value;
    }
}
