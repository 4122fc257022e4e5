package io.skep.cli;

import io.skep.cli.command.CommandContext;
import io.skep.dashboard.command.CommandInterpreter;
import java.io.PrintWriter;
import java.io.Writer;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;

/** Runs the commands of the dashboard's actions. */
final class DashboardInterpreter implements CommandInterpreter {
    @Override
    public int run(List<String> arguments, User user, PrintWriter out, PrintWriter err) {
        return Main.run(context(out, err, user), arguments.toArray(String[]::new));
    }

    @Override
    public List<String> description(List<String> arguments) {
        CommandLine command = subcommand(arguments);
        List<String> paragraphs =
                new ArrayList<>(List.of(command.getCommandSpec().usageMessage().description()));
        command.getCommandSpec().options().stream()
                .filter(option -> arguments.contains(option.longestName()))
                .forEach(
                        option -> paragraphs.add(option.longestName() + ": " + String.join(" ", option.description())));
        return paragraphs;
    }

    static CommandLine subcommand(List<String> arguments) {
        PrintWriter unused = new PrintWriter(Writer.nullWriter());
        CommandLine command = Main.commandLine(context(unused, unused, null), arguments.getFirst());
        for (String word : arguments) {
            command = command.getSubcommands().getOrDefault(word, command);
        }
        return command;
    }

    private static CommandContext context(PrintWriter out, PrintWriter err, @Nullable User user) {
        return new CommandContext(out, err, Map.of(), InstantSource.system(), _ -> new char[0], user);
    }
}
