package io.skep.cli.stack;

import io.skep.cli.command.CommandContext;
import io.skep.common.JsonView;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.DockerLogins;
import io.skep.compose.deploy.RegistryLogins;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackRollback;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep stack rollback}: undoes the last deployment of a stack. */
@Command(
        name = "rollback",
        description = {
            "Return a stack's services, shipped files, secrets and configs to the previous deploy.",
            "The data in volumes stays as it is, unless you pass --data. During a safe update, cancels that update."
        },
        footer = {"skep stack rollback shop", "skep stack rollback shop --data"},
        mixinStandardHelpOptions = true)
final class StackRollbackCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private StackTarget target = new StackTarget();

    @Option(
            names = {"-d", "--detach"},
            description = "Exit once the changes are submitted")
    private boolean detach;

    @Option(names = "--with-registry-auth", description = "Send the credentials from docker login to the nodes")
    private boolean withRegistryAuth;

    @Option(
            names = "--data",
            description = "Return services and volumes to before the last safe update; later writes are set aside")
    private boolean data;

    @Option(
            names = "--abandon",
            description = "End a stuck safe update, and start the stack with its specs and data as they are")
    private boolean abandon;

    @Mixin
    private StackWaitOptions wait = new StackWaitOptions();

    StackRollbackCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (data && abandon) {
            throw new IOException("--data and --abandon exclude each other; pass one of them");
        }
        String stack = target.name(terminal);
        StackOutput output = new StackOutput(terminal);
        RegistryLogins logins = withRegistryAuth ? new DockerLogins(terminal.environment()) : RegistryLogins.NONE;
        try (StackApi api = target.connect()) {
            StackDeployer.Waiting waiting =
                    new StackDeployer.Waiting(detach, true, wait.timeout(), terminal.clock(), wait.progress(output));
            StackRollback rollback = new StackRollback(api, stack, waiting, output::print);
            String done = "Stack " + stack + (detach ? " is being rolled back" : " is rolled back");
            JsonView active = data ? JsonView.EMPTY : rollback.active();
            if (data) {
                rollback.restoreData();
                output.print(done + ", with its data.");
            } else if (abandon || active.has()) {
                String status = rollback.cancel(abandon);
                output.print(active.flag("Plain") && !abandon ? done + "." : "Stack " + stack + ": " + status + ".");
            } else {
                output.print(
                        rollback.undoLast(logins)
                                ? done + "."
                                : "Stack " + stack + " is already as it was before its last deploy.");
            }
            return 0;
        } catch (DeployFailedException e) {
            throw output.explain(e);
        }
    }
}
