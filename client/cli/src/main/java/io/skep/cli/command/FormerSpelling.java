package io.skep.cli.command;

import picocli.CommandLine;

/** Keeps a command that has moved available under its released name. */
public final class FormerSpelling {
    private FormerSpelling() {}

    /** Returns the command, hidden from the help and from completion. */
    public static CommandLine of(String name, Object command) {
        CommandLine former = new CommandLine(command);
        former.getCommandSpec().name(name).usageMessage().hidden(true);
        return former;
    }
}
