package io.skep.cli.stack;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.compose.deploy.ExistingStacks;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.ProjectIdentity.Stacks;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The options that name a deployed stack and its cluster. */
public final class StackTarget {
    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(
            paramLabel = "NAME",
            arity = "0..1",
            description = "Name of the stack (default: the one that deploy takes from the files in this directory)")
    private @Nullable String name;

    public DaemonClient daemon() {
        return daemon;
    }

    StackApi connect() {
        return new StackApi(daemon::connect);
    }

    /** Returns the name that the user has typed, if any. */
    public List<String> given() {
        return name == null ? List.of() : List.of(name);
    }

    public String name(CommandContext terminal) throws IOException {
        return name != null ? name : ofDirectory(terminal, daemon);
    }

    public static String ofDirectory(CommandContext terminal, DaemonClient daemon) throws IOException {
        StackFileOptions files = new StackFileOptions();
        // The files are checked first, so that the error of an unreachable cluster is not taken for theirs.
        requireValid(files, terminal);
        return Objects.requireNonNull(files.projectName(terminal.environment(), new ExistingStacks(daemon::connect)));
    }

    private static void requireValid(StackFileOptions files, CommandContext terminal) throws IOException {
        try {
            var _ = files.load(terminal.environment(), Stacks.NONE, List.of(), new Diagnostics());
        } catch (IOException e) {
            throw new IOException(
                    "this directory has no valid Compose file to take the stack's name from; name one from skep stack ls",
                    e);
        }
    }
}
