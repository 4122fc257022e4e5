package io.skep.cli.stack;

import io.skep.apitypes.stack.DeploymentHistory;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.cli.command.CommandContext;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackRollback;
import io.skep.dashboard.report.CommandPlan;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A stack's side of {@code skep app rollback}: a rollback with the data if there is a copy, which rejects the images.
 */
public final class StackUndo {
    private final CommandContext terminal;
    private final StackOutput output;
    private final StackApi api;
    private final String stack;
    private final @Nullable Long number;
    private final boolean data;
    private final Optional<String> copy;

    /** @param number the deployment to return to; null for the one before the last */
    public StackUndo(CommandContext terminal, StackApi api, String stack, @Nullable Long number) throws IOException {
        this.terminal = terminal;
        this.output = new StackOutput(terminal);
        this.api = api;
        this.stack = stack;
        this.number = number;
        DeploymentHistory history = DeploymentRoutes.HISTORY.response().read(StackRollback.history(api, stack, true));
        long last = history.deployments().stream()
                .filter(each -> !each.edit() && !each.isIn(StackDeployment.Phase.ABORTED))
                .mapToLong(StackDeployment::number)
                .max()
                .orElse(0);
        Optional<StackDeployment> active =
                history.deployments().stream().filter(each -> !each.finished()).findFirst();
        // The rollback ends one whose new version is still being judged, and then has its copy.
        if (active.isPresent()
                && (number != null
                        || !active.get().plain()
                        || !active.get().isIn(StackDeployment.Phase.STARTING)
                        || active.get().applied().isEmpty())) {
            throw new IOException("deployment " + active.get().number()
                    + " is in progress; wait for it, or cancel it with: skep stack rollback "
                    + ShellWords.quote(stack));
        }
        this.copy = history.copies().stream()
                .filter(each -> each.kind() == DeploymentHistory.Kind.COPY
                        && (number == null ? each.deployment() >= last : number.equals(each.returnsTo())))
                .map(DeploymentHistory.KeptData::name)
                .findFirst();
        this.data = copy.isPresent()
                || active.filter(each -> !each.volumes().isEmpty()).isPresent();
    }

    /** Returns the name of the copy of the data. */
    public String copy() throws IOException {
        return copy.orElseThrow(() ->
                new IOException("that deployment is in progress, or has no copy of the data; see: skep app history "
                        + ShellWords.quote(StackLabels.appName(stack))));
    }

    /** Returns whether there is anything to do. */
    public boolean showPlan() throws IOException {
        CommandPlan.Rollback plan = new RollbackPreview(api, stack).plan(null, number, data, false);
        terminal.report(plan);
        RollbackPreview.lines(plan).forEach(output::print);
        return plan.action() == CommandPlan.Rollback.Action.RETURN;
    }

    public void run() throws IOException, InterruptedException {
        StackWaitOptions wait = new StackWaitOptions();
        StackRollback rollback = new StackRollback(
                api,
                stack,
                new StackDeployer.Waiting(
                        false,
                        true,
                        wait.timeout(),
                        terminal.clock(),
                        wait.progress(output),
                        StackOutput.observer(terminal)),
                output::print);
        try {
            StackDeployment update = rollback.reject(number, data);
            if (update != null) {
                List<String> unrestored = rollback.await(update).unrestoredVolumes();
                output.print("Rolled " + StackLabels.appName(stack) + " back"
                        + (!data
                                ? "; its data is unchanged"
                                : unrestored.isEmpty()
                                        ? ", with its data"
                                        : ", but not the data of " + String.join(", ", unrestored))
                        + ".");
            }
        } catch (DeployFailedException e) {
            throw output.explain(e);
        }
    }
}
