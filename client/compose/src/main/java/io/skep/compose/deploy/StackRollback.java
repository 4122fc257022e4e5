package io.skep.compose.deploy;

import io.skep.common.JsonView;
import io.skep.compose.deploy.DeployFailedException.Failure;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Asks the leader to undo a deployment of a stack, and follows that. */
public final class StackRollback {
    private final StackApi api;
    private final String stack;
    private final StackDeployer.Waiting waiting;
    private final Consumer<String> progress;

    public StackRollback(StackApi api, String stack, StackDeployer.Waiting waiting, Consumer<String> progress) {
        this.api = api;
        this.stack = stack;
        this.waiting = waiting;
        this.progress = progress;
    }

    /** Returns the deployment in progress, or an empty view. */
    public JsonView active() throws IOException {
        return api.deployments(stack).stream()
                .filter(update -> !update.flag("Finished"))
                .findFirst()
                .orElse(JsonView.EMPTY);
    }

    /** Undoes or abandons the deployment in progress, and returns its status in words. */
    public String cancel(boolean abandon) throws IOException, InterruptedException {
        JsonView update = api.post(StackApi.stackPath(stack, "cancel?abandon=" + abandon), Map.of());
        JsonView ended = waiting.detach() ? update : watch(update).awaitEnd();
        if (ended.flag("Plain")
                && (ended.text("Phase").equals("superseded")
                        || !ended.text("RestartError").isEmpty())) {
            throw new SafeUpdateFailedException(ended, List.of());
        }
        return ended.text("Status");
    }

    /** Undoes the last deployment, and returns false if the stack is already as it was before that. */
    public boolean undoLast(RegistryLogins logins) throws IOException, InterruptedException {
        RollbackRecord record = RollbackRecord.read(api, stack);
        if (record.isEmpty()) {
            throw new IOException(
                    api.list("services", stack).isEmpty()
                            ? "stack " + stack + " not found; see skep stack ls"
                            : "stack " + stack + " has no previous deploy: skep stack deploy has not updated it yet;"
                                    + " for one service, use docker service rollback");
        }
        RecordedRollback rollback = new RecordedRollback(api, stack, logins, progress);
        boolean changed = rollback.undo(record);
        List<Failure> failures = rollback.await(waiting);
        if (!failures.isEmpty()) {
            throw new DeployFailedException("roll back", stack, failures, "the previous specs are restored");
        }
        return changed;
    }

    /** Returns the stack to the specs and data from before its last safe update that took a copy. */
    public void restoreData() throws IOException, InterruptedException {
        api.requireSafeUpdates(stack);
        JsonView update =
                api.post(StackApi.stackPath(stack, "rollback"), Map.of("TimeoutSeconds", waiting.timeoutSeconds()));
        progress.accept("Returning to the state before the update of "
                + Instant.parse(api.get("/skep/stack-updates/" + update.text("Undoes"))
                                .text("StartedAt"))
                        .truncatedTo(ChronoUnit.SECONDS));
        // That record may describe a later version, which must not meet the restored data.
        RollbackRecord.clear(api, stack);
        if (!waiting.detach()) {
            watch(update)
                    .awaitSuccess()
                    .strings("KeptVolumes")
                    .forEach(name -> progress.accept("To delete the replaced data, run: skep volume rm " + name));
        }
    }

    private DeploymentWatch watch(JsonView update) {
        return new DeploymentWatch(api, update, waiting, progress);
    }
}
