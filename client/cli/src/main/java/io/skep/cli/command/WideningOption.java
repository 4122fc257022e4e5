package io.skep.cli.command;

import picocli.CommandLine.Option;

/** The option {@code --yes} of a command whose only question is that of {@link WideningPrompt}. */
public final class WideningOption {
    @Option(
            names = {"-y", "--yes"},
            description = "Confirm a change that widens access")
    private boolean confirmed;

    public boolean isConfirmed() {
        return confirmed;
    }
}
