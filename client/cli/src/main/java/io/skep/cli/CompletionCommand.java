package io.skep.cli;

import io.skep.cli.command.CommandContext;
import java.util.Iterator;
import java.util.List;
import picocli.AutoComplete;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep completion}: prints the shell completion script. */
@Command(
        name = "completion",
        description = "Print the completion script for bash or zsh.",
        footer = "source <(skep completion bash)",
        mixinStandardHelpOptions = true)
final class CompletionCommand implements Runnable {
    private static final List<String> SHELLS = List.of("bash", "zsh");

    private final CommandContext context;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Parameters(paramLabel = "SHELL", completionCandidates = Shells.class, description = "bash or zsh")
    private String shell = "";

    CompletionCommand(CommandContext context) {
        this.context = context;
    }

    @Override
    public void run() {
        if (!SHELLS.contains(shell)) {
            throw new ParameterException(spec.commandLine(), "unsupported shell \"" + shell + "\": use bash or zsh");
        }
        // One script serves both shells: in zsh it loads bashcompinit.
        context.out().print(AutoComplete.bash(spec.root().name(), spec.root().commandLine()));
    }

    /** The completion candidates for SHELL. */
    static final class Shells implements Iterable<String> {
        @Override
        public Iterator<String> iterator() {
            return SHELLS.iterator();
        }
    }
}
