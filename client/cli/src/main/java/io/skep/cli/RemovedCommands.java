package io.skep.cli;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import picocli.CommandLine.Model.CommandSpec;

/** Names the successor of a command or option that an earlier release had. */
final class RemovedCommands {
    static final Map<String, String> SUCCESSORS = new TreeMap<>(Map.ofEntries(
            Map.entry("skep backup apps", "skep backup status"),
            Map.entry("skep backup restore", "skep recover"),
            Map.entry("skep config explain", "skep daemon config"),
            Map.entry("skep dashboard invite", "skep user invite"),
            Map.entry("skep job ls --json", "skep job ls --format json"),
            Map.entry("skep rebalance", "skep node rebalance"),
            Map.entry("skep restore", "skep recover"),
            Map.entry("skep stack failback", "skep app failback"),
            Map.entry("skep stack failover", "skep app failover"),
            Map.entry("skep stack protect", "skep app protect"),
            Map.entry("skep status history --incidents", "skep status history"),
            Map.entry("skep volume ls --json", "skep volume ls --format json")));

    private RemovedCommands() {}

    /** Returns the error if one of the words that a command has not recognized is in the table. */
    static Optional<String> describe(CommandSpec command, List<String> unmatched) {
        return unmatched.stream()
                .map(word -> command.qualifiedName() + " " + word)
                .filter(SUCCESSORS::containsKey)
                .findFirst()
                .map(removed -> "\"" + removed + "\" was removed; use \"" + SUCCESSORS.get(removed) + "\"");
    }
}
