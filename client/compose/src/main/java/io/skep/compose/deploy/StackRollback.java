package io.skep.compose.deploy;

import io.skep.apitypes.stack.DeploymentHistory;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.apitypes.stack.StackDeployment.Phase;
import io.skep.apitypes.stack.StackRollbackRequest;
import io.skep.common.image.UpdatedImages;
import io.skep.common.json.JsonView;
import io.skep.common.volume.OldDataAdvice;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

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

    /** Returns the deployment in progress. */
    public Optional<StackDeployment> active() throws IOException {
        return api.deployments(stack).stream()
                .filter(update -> !update.finished())
                .findFirst();
    }

    /**
     * Undoes a deployment that was in progress a moment ago, and returns its status in words.
     *
     * @return empty if it has succeeded meanwhile, so that it needs a rollback of its own
     */
    public Optional<String> cancel(String deploymentId) throws IOException, InterruptedException {
        StackDeployment update;
        try {
            update = api.cancel(stack, false);
        } catch (ApiStatusException e) {
            if (api.deployments(stack).stream()
                    .anyMatch(each -> each.id().equals(deploymentId) && each.isIn(Phase.SUCCEEDED))) {
                return Optional.empty();
            }
            throw e;
        }
        return Optional.of(follow(update));
    }

    /** Abandons the deployment in progress, and returns its status in words. */
    public String abandon() throws IOException, InterruptedException {
        return follow(api.cancel(stack, true));
    }

    private String follow(StackDeployment update) throws IOException, InterruptedException {
        StackDeployment ended = waiting.detach() ? update : watch(update).awaitEnd();
        api.withoutConfirmed(ended.notes()).forEach(progress);
        if (ended.plain()
                && (ended.isIn(Phase.SUPERSEDED) || !ended.restartError().isEmpty())) {
            throw new SafeUpdateFailedException(ended, List.of());
        }
        return ended.status();
    }

    /**
     * Returns a stack's {@link DeploymentHistory} as the manager has sent it.
     *
     * @param quick whether to omit the volumes that restores have set aside, for which the nodes are asked
     */
    public static JsonView history(StackApi api, String stack, boolean quick) throws IOException {
        return api.json(DeploymentRoutes.HISTORY.at(stack).withQuery(new DeploymentHistory.Query(quick)));
    }

    /**
     * Submits a return to a deployment of the history.
     *
     * @param number null to undo the last deployment, or with the data, the last safe update
     * @return the rollback, or null if the stack has those specs already
     */
    public @Nullable StackDeployment submit(@Nullable Long number, boolean data, RegistryLogins logins)
            throws IOException {
        return submit(auths -> new StackRollbackRequest(number, data, auths, waiting.timeoutSeconds(), false), logins);
    }

    /** Like {@link #submit}, and keeps the images that it undoes away afterwards. */
    public @Nullable StackDeployment reject(@Nullable Long number, boolean data) throws IOException {
        return submit(
                auths -> new StackRollbackRequest(number, data, auths, waiting.timeoutSeconds(), true),
                RegistryLogins.NONE);
    }

    private @Nullable StackDeployment submit(
            Function<Map<String, String>, StackRollbackRequest> request, RegistryLogins logins) throws IOException {
        Map<String, String> auths = new TreeMap<>();
        for (JsonView service : api.list("services", stack)) {
            String image = service.text("Spec", SpecEdits.TASK, SpecEdits.CONTAINER, "Image");
            auths.put(UpdatedImages.repository(image), logins.headerFor(image));
        }
        auths.values().removeIf(String::isEmpty);

        StackDeployment update = api.call(DeploymentRoutes.ROLL_BACK.at(stack).withBody(request.apply(auths)));
        return update.id().isEmpty() ? null : update;
    }

    /** Follows a rollback unless it is detached, and returns its last state. */
    public StackDeployment await(StackDeployment update) throws IOException, InterruptedException {
        if (waiting.detach()) {
            return update;
        }
        StackDeployment ended = watch(update).awaitSuccess();
        ended.keptVolumes().forEach(name -> progress.accept(OldDataAdvice.keptIn(name)));
        return ended;
    }

    private DeploymentWatch watch(StackDeployment update) {
        return new DeploymentWatch(api, update, waiting, progress);
    }
}
