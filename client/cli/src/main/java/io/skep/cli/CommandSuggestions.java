package io.skep.cli;

import io.skep.common.text.EditDistance;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/** Suggests the command or option that a user meant: after a typing error, or out of a habit from Docker Compose. */
final class CommandSuggestions {
    private static final int TYPOS_MAX = 2;
    private static final Map<String, String> HABITS = Map.ofEntries(
            Map.entry("up", "compose up"),
            Map.entry("down", "compose down"),
            Map.entry("ls", "stack ls"),
            Map.entry("login", "registry login"),
            Map.entry("build", "compose build"),
            Map.entry("create", "compose create"),
            Map.entry("rm", "compose rm"),
            Map.entry("kill", "compose kill"),
            Map.entry("pause", "stop"),
            Map.entry("unpause", "start"),
            Map.entry("stats", "top"),
            Map.entry("system", "image prune"),
            Map.entry("port", "compose port"),
            Map.entry("info", "status"),
            Map.entry("inspect", "why"),
            Map.entry("attach", "logs -f"),
            Map.entry("shell", "exec"),
            Map.entry("version", "--version"),
            Map.entry("help", "--help"),
            Map.entry("compose attach", "compose logs -f"),
            Map.entry("compose pause", "compose stop"),
            Map.entry("compose unpause", "compose start"),
            Map.entry("compose scale", "compose up -d --scale SERVICE=COUNT"),
            Map.entry("compose stats", "top"),
            Map.entry("compose volumes", "volume ls"),
            Map.entry("compose wait", "compose up --exit-code-from SERVICE"),
            Map.entry("compose watch", "compose up -d --build"),
            Map.entry("stack up", "stack deploy"),
            Map.entry("stack down", "stack rm"),
            Map.entry("stack services", "service ls"),
            Map.entry("service create", "stack deploy"),
            Map.entry("service inspect", "why"),
            Map.entry("node inspect", "why"),
            Map.entry("node activate", "node resume"));
    private static final Map<String, String> SYNONYMS = Map.of("list", "ls", "remove", "rm", "delete", "rm");

    private CommandSuggestions() {}

    /**
     * Returns the error message with a suggestion, if there is one.
     *
     * @param skep supplies the command with all its subcommands
     */
    static Optional<String> describe(CommandLine.UnmatchedArgumentException failure, Supplier<CommandLine> skep) {
        CommandSpec command = failure.getCommandLine().getCommandSpec();
        String word =
                failure.getUnmatched().isEmpty() ? "" : failure.getUnmatched().getFirst();
        Optional<String> removed = RemovedCommands.describe(command, failure.getUnmatched());
        if (removed.isPresent()) {
            return removed;
        }
        if (command.qualifiedName().matches("skep (up|down)")) {
            return Optional.of(command.qualifiedName()
                    + " is for a local test cluster, and takes no arguments; for a Compose project, use: skep "
                    + HABITS.get(command.name()));
        }
        if (word.startsWith("--")) {
            String option = word.split("=", 2)[0];
            return similar(option, command.optionsMap().keySet().stream())
                    .map(meant -> failure.getMessage() + "; did you mean " + meant + "?");
        }
        if (word.startsWith("-") || command.subcommands().isEmpty()) {
            return Optional.empty();
        }
        List<String> meant =
                meant(command, word.toLowerCase(Locale.ROOT), skep.get().getCommandSpec());
        return Optional.of("unknown command \"" + word + "\"; "
                + (meant.isEmpty()
                        ? "see: " + command.qualifiedName() + " --help"
                        : "did you mean \"" + String.join("\" or \"", meant) + "\"?"));
    }

    private static List<String> meant(CommandSpec group, String typed, CommandSpec skep) {
        String word = SYNONYMS.getOrDefault(typed, typed);
        String prefix = group.qualifiedName() + " ";
        String habit = HABITS.get((prefix + word).substring("skep ".length()));
        if (habit != null) {
            return List.of("skep " + habit);
        }
        List<String> elsewhere = (group.parent() == null
                        ? visible(skep).flatMap(CommandSuggestions::visible)
                        : visible(skep).filter(each -> each.subcommands().isEmpty()))
                .filter(each -> each.name().equals(word))
                .map(CommandSpec::qualifiedName)
                .toList();
        return !elsewhere.isEmpty() && !group.subcommands().containsKey(word)
                ? elsewhere
                : similar(word, visible(group).map(CommandSpec::name)).map(name -> prefix + name).stream()
                        .toList();
    }

    private static Stream<CommandSpec> visible(CommandSpec group) {
        return group.subcommands().values().stream()
                .map(CommandLine::getCommandSpec)
                .filter(each -> !each.usageMessage().hidden());
    }

    private static Optional<String> similar(String word, Stream<String> known) {
        int letters = word.replace("-", "").length();
        return known.filter(name -> EditDistance.distance(word, name) <= Math.min(TYPOS_MAX, letters / 2)
                        || (letters > TYPOS_MAX && name.startsWith(word)))
                .min(Comparator.comparingInt(name -> EditDistance.distance(word, name)));
    }
}
