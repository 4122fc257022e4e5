package io.skep.compose.deploy;

import io.skep.apitypes.stack.DataRollbackRequest;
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
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Asks the leader to undo a deployment of a stack, and follows that. */
public final class StackRollback {
    private final StackApi api;
    private final LegacyEngine legacy;
    private final String stack;
    private final StackDeployer.Waiting waiting;
    private final Consumer<String> progress;

    public StackRollback(
            StackApi api, LegacyEngine legacy, String stack, StackDeployer.Waiting waiting, Consumer<String> progress) {
        this.api = api;
        this.legacy = legacy;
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

    /** Undoes or abandons the deployment in progress, and returns its status in words. */
    public String cancel(boolean abandon) throws IOException, InterruptedException {
        StackDeployment update = api.cancel(stack, abandon);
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
        try {
            return api.json(DeploymentRoutes.HISTORY.at(stack).withQuery(new DeploymentHistory.Query(quick)));
        } catch (ApiStatusException e) {
            throw explained(api, e);
        }
    }

    /** Returns whether the history decides what the last deployment was, and not the record of an earlier release. */
    public boolean followsHistory(boolean data) throws IOException {
        return api.features().level() >= StackDeployer.LEADER_LEVEL && (data || !legacy.hasRecord(stack));
    }

    /**
     * Submits a return to a deployment of the history.
     *
     * @param number null to undo the last deployment, or with the data, the last safe update
     * @return the rollback, or null if the stack has those specs already
     */
    public @Nullable StackDeployment submit(@Nullable Long number, boolean data, RegistryLogins logins)
            throws IOException {
        Map<String, String> auths = new TreeMap<>();
        for (JsonView service : api.list("services", stack)) {
            String image = service.text("Spec", SpecEdits.TASK, SpecEdits.CONTAINER, "Image");
            auths.put(UpdatedImages.repository(image), logins.headerFor(image));
        }
        auths.values().removeIf(String::isEmpty);
        StackRollbackRequest request = new StackRollbackRequest(number, data, auths, waiting.timeoutSeconds());
        StackDeployment update;
        try {
            update = api.call(DeploymentRoutes.ROLL_BACK.at(stack).withBody(request));
        } catch (ApiStatusException e) {
            throw explained(api, e);
        }
        if (update.id().isEmpty()) {
            return null;
        }
        // That record describes a deployment that is no longer the last.
        legacy.deleteRecord(stack);
        return update;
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

    private static IOException explained(StackApi api, ApiStatusException e) throws IOException {
        return StackApi.isUnsupported(e) && api.features().level() < StackDeployer.LEADER_LEVEL
                ? new IOException("this manager keeps no history of deployments; upgrade Skep on all managers", e)
                : e;
    }

    /** Undoes the last deployment by its record, and returns false if the stack is already as it was before that. */
    public boolean undoLast(RegistryLogins logins) throws IOException, InterruptedException {
        return legacy.rollBack(stack, logins, waiting);
    }

    /** Restores the specs and data from before the last safe update, as managers without a history do. */
    public void restoreData() throws IOException, InterruptedException {
        api.requireSafeUpdates(stack);
        StackDeployment update = api.call(
                DeploymentRoutes.ROLL_BACK_DATA.at(stack).withBody(new DataRollbackRequest(waiting.timeoutSeconds())));
        progress.accept("Returning to the state before the update of "
                + api.call(DeploymentRoutes.INSPECT.at(update.undoes()))
                        .startedAt()
                        .truncatedTo(ChronoUnit.SECONDS));
        // That record may describe a later version, which must not meet the restored data.
        legacy.deleteRecord(stack);
        var _ = await(update);
    }

    private DeploymentWatch watch(StackDeployment update) {
        return new DeploymentWatch(api, update, waiting, progress);
    }
}
