package io.skep.cli.stack;

import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.engine.JsonFields;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.DockerLogins;
import io.skep.compose.deploy.RegistryLogins;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackRollback;
import io.skep.dashboard.report.CommandPlan;
import io.skep.dashboard.report.DataLoss;
import io.skep.dashboard.report.MayLoseData;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep stack rollback}: returns a stack to an earlier deployment. */
@Command(
        name = "rollback",
        description = {
            "Return a stack's services, shipped files, secrets and configs to the previous deploy, or to an earlier one.",
            "The data in volumes stays as it is, unless you pass --data. If a newer image may have changed it, the command asks."
                    + " Without --to or --data, cancels a deployment in"
                    + " progress.",
            "To undo deployment 5 and all later ones, with what they did to the data, pass --to 4 --data."
                    + " skep stack history shows that command beside each copy."
        },
        footer = {
            "skep stack rollback shop",
            "skep stack rollback shop --data",
            "skep stack rollback shop --to 4 --data"
        },
        mixinStandardHelpOptions = true)
final class StackRollbackCommand implements Callable<Integer>, MayLoseData {
    private final CommandContext terminal;

    @Mixin
    private StackTarget target = new StackTarget();

    @Option(
            names = {"-d", "--detach"},
            description = "Exit once the changes are submitted")
    private boolean detach;

    @Option(names = "--with-registry-auth", description = "Send the credentials from skep registry login to the nodes")
    private boolean withRegistryAuth;

    @Option(
            names = "--to",
            paramLabel = "N",
            description = "Run deployment N of skep stack history again, and so undo all later ones")
    private @Nullable Long number;

    @Option(
            names = "--data",
            description = "Also return the volumes to how deployment N left them, or without --to, to before the last"
                    + " safe update or image upgrade; later writes are kept as old data")
    private boolean data;

    @Option(
            names = "--abandon",
            description = "End a stuck safe update, and start the stack with its specs and data as they are")
    private boolean abandon;

    @Option(names = "--dry-run", description = "Show the target, the changes and the affected data, and change nothing")
    private boolean dryRun;

    @Mixin
    private StackWaitOptions wait = new StackWaitOptions();

    @Option(
            names = {"-y", "--yes"},
            description = "Confirm an earlier image on data that a later one may have migrated, and wider access")
    private boolean yes;

    StackRollbackCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public List<DataLoss> losses() {
        return data ? List.of(DataLoss.of(DataLoss.Kind.WRITES_SINCE_DEPLOYMENT, target.given())) : List.of();
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (abandon && (data || number != null)) {
            throw new IOException((data ? "--data" : "--to") + " and --abandon exclude each other; pass one of them");
        } else if (number != null && number < 0) {
            throw new IOException("invalid value for --to: expected a number from skep stack history");
        }
        String stack = target.name(terminal);
        StackOutput output = new StackOutput(terminal);
        RegistryLogins logins = withRegistryAuth ? new DockerLogins(terminal.environment()) : RegistryLogins.NONE;
        try (StackApi api = target.connect()) {
            StackDeployer.Waiting waiting = new StackDeployer.Waiting(
                    detach,
                    true,
                    wait.timeout(),
                    terminal.clock(),
                    wait.progress(output),
                    StackOutput.observer(terminal));
            StackRollback rollback = new StackRollback(api, stack, waiting, output::print);
            String done = "Stack " + stack + (detach ? " is being rolled back" : " is rolled back");
            String unchanged = "Stack " + stack + " is already as it was before its last deploy.";
            Optional<StackDeployment> active = data || number != null ? Optional.empty() : rollback.active();
            if (dryRun) {
                CommandPlan.Rollback plan =
                        new RollbackPreview(api, stack).plan(active.orElse(null), number, data, abandon);
                terminal.report(plan);
                RollbackPreview.lines(plan).forEach(output::print);
                return 0;
            }
            if (!data && !abandon) {
                confirmNewerData(new RollbackPreview(api, stack));
            }
            Optional<String> ended = abandon
                    ? Optional.of(rollback.abandon())
                    : active.isPresent() ? rollback.cancel(active.get().id()) : Optional.empty();
            if (ended.isPresent()) {
                output.print(
                        !abandon && active.orElseThrow().plain()
                                ? done + "."
                                : "Stack " + stack + ": " + ended.get() + ".");
            } else {
                StackDeployment update = rollback.submit(number, data, logins);
                if (update != null) {
                    StackHistoryText text = new StackHistoryText(
                            stack, DeploymentRoutes.HISTORY.response().read(StackRollback.history(api, stack, true)));
                    output.print(text.target("Returning", update));
                    output.print(done + restoredData(rollback.await(update)) + ".");
                    text.hints(update).forEach(output::print);
                } else {
                    output.print(
                            number == null
                                    ? unchanged
                                    : "Stack " + stack + " already has the specs of deployment " + number + ".");
                }
            }
            return 0;
        } catch (DeployFailedException e) {
            throw output.explain(e);
        }
    }

    private void confirmNewerData(RollbackPreview preview) throws IOException {
        Optional<String> warning = preview.newerData(number);
        if (warning.isPresent()) {
            terminal.warn(JsonFields.printable(warning.get()));
            if (!yes) {
                terminal.out().println("To return the data too, add --data.");
                Confirmation.require(terminal, "nothing has changed");
            }
        }
    }

    private String restoredData(StackDeployment rollback) {
        List<String> unrestored = rollback.unrestoredVolumes();
        return !data
                ? ""
                : unrestored.isEmpty() ? ", with its data" : ", but not the data of " + String.join(", ", unrestored);
    }
}
