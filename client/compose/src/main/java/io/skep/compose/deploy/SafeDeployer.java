package io.skep.compose.deploy;

import io.skep.common.JsonView;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/** Hands the service changes of a plan to the cluster as one safe update, which then continues without this client. */
public final class SafeDeployer {
    private final StackApi api;
    private final Consumer<String> progress;

    public SafeDeployer(StackApi api, Consumer<String> progress) {
        this.api = api;
        this.progress = progress;
    }

    /**
     * Awaits the update with a key, or else any that is in progress. Call it before planning.
     *
     * @return whether an update with that key exists; if it failed, this throws {@link SafeUpdateFailedException}
     */
    public boolean resume(String stack, String key, StackDeployer.Waiting waiting)
            throws IOException, InterruptedException {
        for (JsonView update : updates(stack)) {
            if (!key.isEmpty() && update.text("Key").equals(key)) {
                new SafeUpdateWatch(api, update, waiting).awaitSuccess();
                return true;
            } else if (!update.flag("Finished")) {
                progress.accept("Waiting for another update of stack " + stack);
                new SafeUpdateWatch(api, update, waiting).awaitEnd();
            }
        }
        return false;
    }

    /**
     * Carries out a plan, and throws {@link SafeUpdateFailedException} if the new version does not become healthy.
     *
     * @param origin completes "the update to"; may be empty
     * @param key identifies the update for {@link #resume}; may be empty
     */
    public void deploy(StackPlan plan, String origin, String key, StackDeployer.Waiting waiting)
            throws IOException, InterruptedException {
        StackDeployer deployer = new StackDeployer(api, progress);
        List<StackPlan.ServiceStep> changed = plan.services().stream()
                .filter(step -> step.change().action() != StackChange.Action.UNCHANGED)
                .toList();
        if (changed.isEmpty() && plan.removals().isEmpty()) {
            deployer.deploy(plan, waiting);
            return;
        }
        requireSupport(plan.name());
        plan.uploads().send(api, progress);
        RollbackRecords records = new RollbackRecords(api, plan.name());
        RollbackRecord earlier = records.latest();
        records.finish();
        RollbackRecord record = deployer.record(
                plan, new DeployStages(List.of(), changed, Set.of()), DeployedService.list(api, plan.name()), records);
        deployer.storeObjects(plan);
        records.finish();
        try {
            JsonView update = api.post(
                    path(plan.name(), "updates"),
                    Map.of(
                            "Origin",
                            origin,
                            "Key",
                            key,
                            "TimeoutSeconds",
                            seconds(waiting),
                            "RemoveServices",
                            plan.removals().stream().map(StackChange::name).toList(),
                            "Services",
                            changed.stream()
                                    .map(step ->
                                            Map.of("Spec", deployer.spec(step), "RegistryAuth", step.registryAuth()))
                                    .toList()));
            progress.accept("Updating " + String.join(", ", update.strings("Services")));
            if (waiting.detach()) {
                return;
            }
            new SafeUpdateWatch(api, update, waiting).awaitSuccess();
        } catch (IOException e) {
            // After any other error, the update may be running.
            if ((e instanceof SafeUpdateFailedException failed && failed.isUndone())
                    || (e instanceof ApiStatusException refused && refused.status() < 500)) {
                undoObjects(plan, record, earlier);
            }
            throw e;
        }
        deployer.updateOtherStacks(plan, record);
    }

    private void undoObjects(StackPlan plan, RollbackRecord record, RollbackRecord earlier) {
        try {
            new StackRollback(api, plan.name(), RegistryLogins.NONE, progress)
                    .restore(new RollbackRecord(List.of(), record.data()));
            RollbackRecords records = new RollbackRecords(api, plan.name());
            if (earlier.isEmpty()) {
                records.clear();
            } else {
                records.save(earlier);
                records.finish();
            }
            for (StackChange change : plan.changes().reversed()) {
                if (change.action() == StackChange.Action.CREATE
                        && !change.kind().equals("service")) {
                    api.deleteIfExists("/" + change.kind() + "s/" + ApiRequest.encode(change.name()));
                }
            }
        } catch (IOException e) {
            progress.accept(
                    "WARNING: failed to clean up the update's secrets, configs and networks: " + e.getMessage());
        }
    }

    /** Returns a stack to the specs and data from before its last safe update that took a copy. */
    public void rollBackData(String stack, StackDeployer.Waiting waiting) throws IOException, InterruptedException {
        requireSupport(stack);
        JsonView update = api.post(path(stack, "rollback"), Map.of("TimeoutSeconds", seconds(waiting)));
        progress.accept("Returning to the state before the update of "
                + Instant.parse(api.get("/skep/stack-updates/" + update.text("Undoes"))
                                .text("StartedAt"))
                        .truncatedTo(ChronoUnit.SECONDS));
        // That record may describe a later version, which must not meet the restored data.
        new RollbackRecords(api, stack).clear();
        if (!waiting.detach()) {
            new SafeUpdateWatch(api, update, waiting)
                    .awaitSuccess()
                    .strings("KeptVolumes")
                    .forEach(name -> progress.accept("To delete the replaced data, run: skep volume rm " + name));
        }
    }

    /** Returns whether a safe update of a stack is in progress. */
    public boolean isUpdating(String stack) throws IOException {
        try {
            return updates(stack).stream().anyMatch(update -> !update.flag("Finished"));
        } catch (ApiStatusException e) {
            if (isUnsupported(e)) {
                return false;
            }
            throw e;
        }
    }

    /** Undoes or abandons the update in progress, and returns its status in words. */
    public String cancel(String stack, boolean abandon, StackDeployer.Waiting waiting)
            throws IOException, InterruptedException {
        JsonView update = api.post(path(stack, "cancel?abandon=" + abandon), Map.of());
        return (waiting.detach() ? update : new SafeUpdateWatch(api, update, waiting).awaitEnd()).text("Status");
    }

    private void requireSupport(String stack) throws IOException {
        try {
            var _ = updates(stack);
        } catch (ApiStatusException e) {
            throw isUnsupported(e) ? new IOException("this manager does not support safe updates; upgrade Skep", e) : e;
        }
    }

    /** Earlier releases lack the endpoint, and deny unknown ones to operators. */
    private static boolean isUnsupported(ApiStatusException e) {
        return e.status() == 501 || e.status() == 403;
    }

    private List<JsonView> updates(String stack) throws IOException {
        return api.list("/skep/stack-updates?stack=" + ApiRequest.encode(stack));
    }

    private static long seconds(StackDeployer.Waiting waiting) {
        return Math.max(1, waiting.timeout().toSeconds());
    }

    private static String path(String stack, String action) {
        return "/skep/stacks/" + ApiRequest.encode(stack) + "/" + action;
    }
}
