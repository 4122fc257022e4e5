package io.skep.cli.compose;

import io.skep.cli.container.ExecOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.cli.service.ServiceTarget;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep compose exec}. */
@Command(
        name = "exec",
        description = "Run a command in a running container of a service.",
        footer = "skep compose exec -T db pg_dump -U postgres")
final class ComposeExecCommand extends ComposeVerb {
    @Mixin
    private ExecOptions exec = new ExecOptions();

    @Parameters(index = "0", paramLabel = "SERVICE", description = "Service")
    private String name = "";

    @Parameters(index = "1..*", arity = "1..*", paramLabel = "COMMAND", description = "Command and arguments")
    private List<String> command = new ArrayList<>();

    @Override
    boolean takesCommand() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        session.daemon().surviveInterrupts();
        ServiceResolver resolver = session.resolver();
        ServiceTarget target = resolver.findInProject(name);
        if (target == null || target.service().flag("Stopped")) {
            throw new IOException("service \"" + name + "\" is not running; see: skep compose ps --all");
        }
        return exec.run(session.terminal(), session.api(), resolver, target, command);
    }
}
