package io.skep.cli.command;

import picocli.CommandLine;

/** Offers a command under the docker CLI's name for it too. */
public final class DockerSpelling {
    private DockerSpelling() {}

    /** Returns the command, hidden from the help and from completion. */
    public static CommandLine of(String name, Object command) {
        CommandLine hidden = new CommandLine(command);
        hidden.getCommandSpec().name(name).usageMessage().hidden(true);
        return hidden;
    }
}
