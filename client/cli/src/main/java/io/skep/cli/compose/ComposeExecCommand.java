package io.skep.cli.compose;

import io.skep.cli.command.CommandContext;
import io.skep.cli.container.ExecOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.EditedFiles;
import io.skep.compose.deploy.ShippingOptions;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.Diagnostics;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep compose exec}. */
@Command(
        name = "exec",
        description = "Run a command in a running container of a service.",
        footer = "skep compose exec -T db pg_dump -U postgres")
final class ComposeExecCommand extends ComposeVerb {
    @Mixin
    private ExecOptions exec = new ExecOptions();

    @Spec
    private CommandSpec spec = CommandSpec.create();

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
        warnOfEditedFiles(session, target);
        return exec.run(withVariables(session), session.api(), resolver, target, command);
    }

    /** Reads the project only for an {@code --env} without a value, so that a command needs no valid files. */
    private CommandContext withVariables(ComposeSession session) throws IOException {
        CommandContext terminal = session.terminal();
        List<String> given = spec.findOption("--env").getValue();
        if (given.stream()
                .allMatch(each -> each.contains("=") || terminal.environment().containsKey(each))) {
            return terminal;
        }
        ComposeInput input;
        try {
            input = session.input(new Diagnostics());
        } catch (IOException e) {
            if (session.hasFiles()) {
                throw e;
            }
            return terminal;
        }
        return terminal.withEnvironment(ComposeLoader.projectVariables(input));
    }

    /** Under Docker Compose, a command such as {@code nginx -s reload} would see the edit. */
    private void warnOfEditedFiles(ComposeSession session, ServiceTarget target) {
        JsonView deployed = target.service().at("Spec");
        Set<String> edited;
        try {
            if (!EditedFiles.arePossible(deployed) || !session.hasFiles()) {
                return;
            }
            ProjectDeployment deployment = session.deployment(List.of(name));
            ShippingOptions shipping = deployment.shipping();
            edited = EditedFiles.find(
                    session.api(),
                    deployment.model(new Diagnostics()),
                    deployed,
                    new ShippingOptions(
                            shipping.bytesMax(), shipping.clock(), _ -> {}, false, shipping.digestCaches()));
        } catch (IOException _) {
            // The command needs neither valid files nor the right to read configs.
            return;
        }
        if (!edited.isEmpty()) {
            session.terminal()
                    .err()
                    .println("WARNING: service " + name + " has an older copy of " + String.join(", ", edited)
                            + ", so the command does not see the edit; to ship it, run: skep compose restart " + name);
        }
    }
}
