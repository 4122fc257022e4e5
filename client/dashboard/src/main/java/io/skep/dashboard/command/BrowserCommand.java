package io.skep.dashboard.command;

import io.skep.common.label.SkepLabel;
import io.skep.common.text.ShellWords;
import io.skep.compose.file.CommandWords;
import io.skep.dashboard.command.OfferedCommand.Preview;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The arguments of an {@link OfferedCommand}, checked against its options. */
record BrowserCommand(
        OfferedCommand command, List<String> arguments, List<String> operands, Map<String, String> options) {
    private static final String DRY_RUN = "--dry-run";

    /** @throws IOException if the dashboard does not offer this command line */
    static BrowserCommand parse(List<String> arguments) throws IOException {
        OfferedCommand command = Stream.of(OfferedCommand.values())
                .filter(each -> Collections.indexOfSubList(arguments, each.words()) == 0)
                .findFirst()
                .orElseThrow(() -> new IOException("the dashboard does not offer this command; run it in a terminal"));
        List<String> operands = new ArrayList<>();
        Map<String, String> options = new HashMap<>();
        List<String> offered = command.options();
        Iterator<String> rest = arguments.listIterator(command.words().size());
        while (rest.hasNext()) {
            String word = rest.next();
            if (offered.contains(word + "=")) {
                options.put(word, plain(rest.hasNext() ? rest.next() : ""));
            } else if (offered.contains(word) && !word.endsWith("=")) {
                options.put(word, "");
            } else {
                operands.add(plain(word));
            }
        }
        if (operands.size() < command.operandsMin) {
            throw new IOException("skep " + String.join(" ", command.words()) + " needs a name");
        }
        return new BrowserCommand(command, arguments, operands, options);
    }

    /** Rejects what {@code skep} would take for another option, or for a file of arguments. */
    private static String plain(String word) throws IOException {
        if (word.isBlank() || "-@\"".indexOf(word.strip().charAt(0)) >= 0) {
            throw new IOException(
                    "invalid argument \"" + word + "\": expected a name or value; for other options, use a terminal");
        }
        return word;
    }

    /** Returns the commands of a hint, or none if any of them needs a terminal. */
    static List<BrowserCommand> ofHint(String script) {
        List<BrowserCommand> commands = new ArrayList<>();
        try {
            for (String line : script.lines().toList()) {
                List<String> words = CommandWords.split(line);
                // Quoting changes a line that has a shell's operators or variables.
                if (!line.startsWith("skep ")
                        || !line.equals(words.stream().map(ShellWords::quote).collect(Collectors.joining(" ")))) {
                    return List.of();
                }
                // The dialog begins with the dry run anyway.
                commands.add(parse(words.stream()
                        .skip(1)
                        .filter(word -> !word.equals(DRY_RUN))
                        .toList()));
            }
            return commands;
        } catch (IOException | IllegalArgumentException _) {
            return List.of();
        }
    }

    Preview preview() {
        return has("--cancel") ? Preview.HELP : command.preview;
    }

    List<String> dryRun() {
        return Stream.concat(arguments.stream(), Stream.of(DRY_RUN)).toList();
    }

    String label() {
        if (has("--cancel")) {
            return "Cancel the " + command.words().getLast();
        } else if (has("--off") || has("--undo")) {
            return "Unprotect";
        } else if (has("--abandon")) {
            return "Abandon the update";
        }
        return has("--forget-kept") ? "Forget the old data" : command.label;
    }

    String subject() {
        String first = operands.isEmpty() ? options.getOrDefault("-p", "") : operands.getFirst();
        return command == OfferedCommand.SERVICE_SCALE ? first.split("=", 2)[0] : first;
    }

    /** Returns the docker command whose permission it needs, for {@code /skep/access/self}. */
    String permission() {
        String service = subject().replaceFirst("^service:", "");
        return switch (command.scope) {
            case SERVICE -> (operands.isEmpty() ? "stack deploy " : "service update ") + service;
            case STACK -> (service.equals(subject()) ? "stack deploy " : "service update ") + service;
            case CLUSTER -> "system ls";
        };
    }

    /** Says which data the app loses, or returns an empty string. A dry run adds the volumes and times. */
    String loss() {
        String data = String.join(", ", operands);
        return switch (command) {
            case SERVICE_UPDATE -> lossOfUpdate(data);
            case STACK_ROLLBACK -> has("--data") ? data + " loses what it wrote since the copy of its data." : "";
            case STACK_FAILOVER -> data + " loses what it wrote since its last periodic copy.";
            case STACK_SYNC ->
                has("--force")
                        ? data + " loses its manual changes, and the data that the commit no longer mounts."
                        : "";
            case STACK_PROTECT, VOLUME_REPLICATE ->
                has("--off") || has("--undo") || has("--accept-empty")
                        ? "The data in the second copy of " + data + " is deleted."
                        : "";
            case BACKUP_ACCEPT -> "The earlier, larger backups of " + data + " will be deleted as they expire.";
            case VOLUME_RESTORE -> data + " loses the changes since the backup.";
            case VOLUME_ADOPT -> data + " loses the changes that the copy on " + options.get("--node") + " lacks.";
            case VOLUME_RELEASE -> "The app starts without the data of " + data + ".";
            case VOLUME_RENAME -> "The present data of " + operands.getLast() + " is replaced.";
            case VOLUME_REPAIR -> data + " loses the files that cannot be repaired.";
            case VOLUME_RM ->
                operands.stream().allMatch(name -> name.startsWith("/"))
                        ? "Skep forgets where the data of " + data + " is. The files stay."
                        : "The data of " + data + " on " + options.getOrDefault("--node", "all nodes")
                                + " is deleted for good.";
            case NODE_RM -> "The cluster can no longer use the data on " + data + ".";
            default -> "";
        };
    }

    private String lossOfUpdate(String service) {
        String label = options.getOrDefault("--label-add", "");
        String disposable = SkepLabel.BACKUP_DISPOSABLE.key() + "=";
        if (label.startsWith(disposable)) {
            return "The data of " + service + " in " + label.substring(disposable.length())
                    + " gets no backup, and can be lost when a task is replaced.";
        }
        return has("--force") ? service + " loses the files that only its present containers have." : "";
    }

    private boolean has(String option) {
        return options.containsKey(option);
    }
}
