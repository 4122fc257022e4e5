package io.skep.cli.compose;

import io.skep.cli.engine.DaemonClient;
import io.skep.cli.stack.StackOutput;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.SafeUpdateFailedException;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParentCommand;
import picocli.CommandLine.Spec;

/** A subcommand of {@code skep compose}. */
abstract class ComposeVerb implements Callable<Integer> {
    @ParentCommand
    private @Nullable ComposeCommand compose;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help message and exit.")
    private boolean unusedHelp;

    /** Returns the exit code. */
    abstract int run(ComposeSession session) throws IOException, InterruptedException;

    /** Returns whether the verb changes nothing under {@code --dry-run}, which is otherwise rejected. */
    boolean supportsDryRun() {
        return false;
    }

    /** Returns whether everything after the first parameter belongs to a command in a container. */
    boolean takesCommand() {
        return false;
    }

    /** Returns whether the verb is about the project's stack, and so must not run beside Docker Compose. */
    boolean concernsStack() {
        return true;
    }

    @Override
    public final Integer call() throws IOException, InterruptedException {
        try (ComposeSession session = Objects.requireNonNull(compose).open(daemon)) {
            if (session.dryRun() && !supportsDryRun()) {
                throw new IOException(spec.qualifiedName() + " does not support --dry-run; nothing was changed");
            }
            if (concernsStack()) {
                ComposeProjectGuard.check(session);
            }
            try {
                return run(session);
            } catch (SafeUpdateFailedException e) {
                throw new StackOutput(session.terminal()).explain(e);
            } catch (DeployFailedException e) {
                throw new StackOutput(session.terminal()).explain(e);
            }
        }
    }
}
