package io.skep.compose.deploy;

import io.skep.common.JsonView;
import io.skep.common.UpdatedImages;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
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
        ended.strings("Notes").forEach(progress);
        if (ended.flag("Plain")
                && (ended.text("Phase").equals("superseded")
                        || !ended.text("RestartError").isEmpty())) {
            throw new SafeUpdateFailedException(ended, List.of());
        }
        return ended.text("Status");
    }

    /**
     * Returns a stack's deployments and copies.
     *
     * @param quick whether to omit the volumes that restores have set aside, for which the nodes are asked
     */
    public static JsonView history(StackApi api, String stack, boolean quick) throws IOException {
        try {
            return api.get(StackApi.stackPath(stack, "history?quick=" + quick));
        } catch (ApiStatusException e) {
            throw explained(api, e);
        }
    }

    /** Returns whether the history decides what the last deployment was, and not the record of an earlier release. */
    public boolean followsHistory(boolean data) throws IOException {
        return api.featureLevel() >= StackDeployer.LEADER_LEVEL && (data || !legacy.hasRecord(stack));
    }

    /**
     * Submits a return to a deployment of the history.
     *
     * @param number null to undo the last deployment, or with the data, the last safe update
     * @return the rollback, or an empty object if the stack has those specs already
     */
    public JsonView submit(@Nullable Long number, boolean data, RegistryLogins logins) throws IOException {
        Map<String, String> auths = new TreeMap<>();
        for (JsonView service : api.list("services", stack)) {
            String image = service.text("Spec", SpecEdits.TASK, SpecEdits.CONTAINER, "Image");
            auths.put(UpdatedImages.repository(image), logins.headerFor(image));
        }
        auths.values().removeIf(String::isEmpty);
        Map<String, Object> request =
                new TreeMap<>(Map.of("Data", data, "RegistryAuths", auths, "TimeoutSeconds", waiting.timeoutSeconds()));
        if (number != null) {
            request.put("To", number);
        }
        JsonView update;
        try {
            update = api.post(StackApi.stackPath(stack, "rollbacks"), request);
        } catch (ApiStatusException e) {
            throw explained(api, e);
        }
        if (update.has("ID")) {
            // That record describes a deployment that is no longer the last.
            legacy.deleteRecord(stack);
        }
        return update;
    }

    /** Follows a rollback unless it is detached, and returns its last state. */
    public JsonView await(JsonView update) throws IOException, InterruptedException {
        if (waiting.detach()) {
            return update;
        }
        JsonView ended = watch(update).awaitSuccess();
        ended.strings("KeptVolumes")
                .forEach(name -> progress.accept("To delete the replaced data, run: skep volume rm " + name));
        return ended;
    }

    private static IOException explained(StackApi api, ApiStatusException e) throws IOException {
        return StackApi.isUnsupported(e) && api.featureLevel() < StackDeployer.LEADER_LEVEL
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
        JsonView update =
                api.post(StackApi.stackPath(stack, "rollback"), Map.of("TimeoutSeconds", waiting.timeoutSeconds()));
        progress.accept("Returning to the state before the update of "
                + Instant.parse(api.get("/skep/stack-updates/" + update.text("Undoes"))
                                .text("StartedAt"))
                        .truncatedTo(ChronoUnit.SECONDS));
        // That record may describe a later version, which must not meet the restored data.
        legacy.deleteRecord(stack);
        var _ = await(update);
    }

    private DeploymentWatch watch(JsonView update) {
        return new DeploymentWatch(api, update, waiting, progress);
    }
}
