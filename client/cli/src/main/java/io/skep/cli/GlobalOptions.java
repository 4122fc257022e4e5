package io.skep.cli;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.util.List;
import java.util.Set;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;

/** Accepts {@code --host} and {@code --context} at every level of the command line. The last value of each wins. */
final class GlobalOptions {
    private static final String CONTEXT = "--context";
    private static final String HOST = "--host";
    private static final Set<String> NAMES = Set.of(CONTEXT, "-c", HOST, "-H");

    private GlobalOptions() {}

    /** Returns the first argument after the global options, or an empty string. */
    static String subcommand(String... arguments) {
        int index = 0;
        while (index < arguments.length && arguments[index].matches("(--context|--host|-c|-H).*")) {
            index += NAMES.contains(arguments[index]) ? 2 : 1;
        }
        return index < arguments.length ? arguments[index] : "";
    }

    /** Adds the options to the top-level command, and to each group with a subcommand that connects to a daemon. */
    static void addToGroups(CommandLine skep) {
        skep.addMixin("daemon", new DaemonClient());
        addToSubgroups(skep);
    }

    private static void addToSubgroups(CommandLine parent) {
        for (CommandLine group : parent.getSubcommands().values()) {
            addToSubgroups(group);
            if (!connects(group) && group.getSubcommands().values().stream().anyMatch(GlobalOptions::connects)) {
                group.addMixin("daemon", new DaemonClient());
            }
        }
    }

    /** Tests for {@code --context}, because {@code --host} has another meaning in {@code skep certs client}. */
    private static boolean connects(CommandLine command) {
        return command.getCommandSpec().findOption(CONTEXT) != null;
    }

    /**
     * Copies the options that precede the last subcommand to it.
     *
     * @throws ParameterException if that subcommand does not connect to a daemon
     */
    static void passToSubcommand(ParseResult parsed) {
        List<CommandLine> levels = parsed.asCommandLineList();
        if (levels.stream().anyMatch(level -> level.isUsageHelpRequested() || level.isVersionHelpRequested())) {
            return;
        }
        CommandLine last = levels.getLast();
        // Commands that accept the options of skepd collect them as unmatched arguments. --host is one of them.
        if (last.getUnmatchedArguments().stream().map(GlobalOptions::optionName).anyMatch(CONTEXT::equals)) {
            throw new ParameterException(last, notApplicable(CONTEXT, last));
        }
        for (ParseResult level = parsed; level.hasSubcommand(); level = level.subcommand()) {
            for (String name : List.of(CONTEXT, HOST)) {
                if (level.hasMatchedOption(name)) {
                    pass(name, level.matchedOption(name).getValue(), last);
                }
            }
        }
    }

    /** Binds the daemon clients among a command's mixins to its context and its option {@code --yes}. */
    static void bindClients(CommandSpec command, CommandContext terminal) {
        OptionSpec yes = command.findOption("--yes");
        bindClients(command, terminal, yes != null && Boolean.TRUE.equals(yes.getValue()));
    }

    private static void bindClients(CommandSpec command, CommandContext terminal, boolean confirmed) {
        if (command.userObject() instanceof DaemonClient client) {
            client.bind(terminal);
            client.setConfirmed(confirmed);
        }
        command.mixins().values().forEach(mixin -> bindClients(mixin, terminal, confirmed));
    }

    private static void pass(String name, String value, CommandLine command) {
        if (!connects(command)) {
            throw new ParameterException(command, notApplicable(name, command));
        }
        if (!command.getParseResult().hasMatchedOption(name)) {
            command.getCommandSpec().findOption(name).setValue(value);
        }
    }

    /** Returns the message of a usage error, with a clearer one for a global option that the command rejects. */
    static String describe(ParameterException failure) {
        CommandLine command = failure.getCommandLine();
        if (failure instanceof CommandLine.UnmatchedArgumentException unmatched && !connects(command)) {
            for (String argument : unmatched.getUnmatched()) {
                if (NAMES.contains(optionName(argument))) {
                    return notApplicable(optionName(argument), command);
                }
            }
        }
        return String.valueOf(failure.getMessage());
    }

    private static String optionName(String argument) {
        return argument.split("=", 2)[0];
    }

    private static String notApplicable(String option, CommandLine command) {
        return option + " selects a daemon to connect to, and does not apply to \""
                + command.getCommandSpec().qualifiedName() + "\"";
    }
}
