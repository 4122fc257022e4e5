package io.skep.compose.deploy;

import static io.skep.compose.deploy.DeployFailedException.stays;

import io.skep.common.JsonView;
import io.skep.compose.deploy.DeployFailedException.Failure;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Stores the files and objects of a plan, submits its service changes to the leader as one deployment, and follows
 * that. The deployment continues without this client.
 */
public final class StackDeployer {
    public static final Duration TIMEOUT_DEFAULT = Duration.ofMinutes(15);
    private static final Duration TIMEOUT_MAX = Duration.ofHours(24);

    /** The feature level at which the leader carries out plain deployments too. */
    private static final int LEVEL = 6;

    /**
     * How to follow a deployment.
     *
     * @param detach whether to return once it is submitted; for a plain deployment, that is after its migrations
     * @param rollback whether to undo a plain deployment that fails
     * @param status gets a line whenever the status of a service changes
     */
    public record Waiting(
            boolean detach, boolean rollback, Duration timeout, InstantSource clock, Consumer<String> status) {
        long timeoutSeconds() {
            return Math.clamp(timeout.toSeconds(), 1, TIMEOUT_MAX.toSeconds());
        }
    }

    /**
     * What to submit besides the changes.
     *
     * @param safe whether to copy the data first
     * @param origin completes "the update to"; may be empty
     * @param key identifies the deployment for {@link #resume}; may be empty
     */
    public record Submission(boolean safe, String origin, String key) {}

    private final StackApi api;
    private final Consumer<String> progress;

    /** Reports each change, and the daemon's warnings, as a line of progress. */
    public StackDeployer(StackApi api, Consumer<String> progress) {
        this.api = api;
        this.progress = progress;
    }

    /** Submits a plain deployment, and waits only for its migrations. */
    public void apply(StackPlan plan) throws IOException {
        try {
            deploy(
                    plan,
                    new Submission(false, "", ""),
                    new Waiting(true, true, TIMEOUT_DEFAULT, InstantSource.system(), _ -> {}));
        } catch (DeployFailedException e) {
            throw new IOException(e.withCauses(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("following the deployment was interrupted");
        }
    }

    /**
     * Awaits the deployment with a key, or else any that is in progress. Call it before planning.
     *
     * @return whether a deployment with that key exists; if it failed, this throws as {@link #deploy} does
     */
    public boolean resume(String stack, String key, Waiting waiting) throws IOException, InterruptedException {
        for (JsonView update : api.deployments(stack)) {
            if (!key.isEmpty() && update.text("Key").equals(key)) {
                new DeploymentWatch(api, update, waiting, progress).awaitSuccess();
                return true;
            } else if (!update.flag("Finished")) {
                progress.accept("Waiting for another update of stack " + stack);
                new DeploymentWatch(api, update, waiting, progress).awaitEnd();
            }
        }
        return false;
    }

    /**
     * Carries out a plan. If the new version does not become healthy, this throws {@link DeployFailedException}, or
     * {@link SafeUpdateFailedException} for a safe update.
     */
    public void deploy(StackPlan plan, Submission submission, Waiting waiting)
            throws IOException, InterruptedException {
        boolean upgraded = isUpgraded(api);
        boolean changes = !plan.changedServices().isEmpty() || !plan.removals().isEmpty();
        boolean safe = submission.safe() && changes;
        if (safe && !upgraded) {
            api.requireSafeUpdates(plan.name());
        }
        plan.uploads().send(api, progress);
        PlannedObjects objects = new PlannedObjects(api, plan, progress);
        DirectDeployer direct = new DirectDeployer(api, plan, objects, progress);
        if (!upgraded) {
            direct.saveRecord();
        }
        objects.store();
        if (!upgraded && !safe) {
            direct.deploy(waiting);
            return;
        }
        ServiceWaiter waiter = new ServiceWaiter(api, plan.name(), waiting);
        if (!changes) {
            joinDeployment(plan, waiter, waiting);
            objects.updateOtherStacks();
        } else {
            JsonView update;
            try {
                update = api.post(
                        StackApi.stackPath(plan.name(), "updates"),
                        request(plan, objects, submission, waiting, upgraded));
            } catch (ApiStatusException e) {
                if (!safe && exceedsDeployment(e)) {
                    progress.accept("WARNING: this client makes the changes itself, and nothing records them: "
                            + e.getMessage());
                    direct.deploy(waiting);
                    return;
                } else if (e.status() < 500) {
                    // After any other error, the deployment may be running.
                    objects.undo(true);
                }
                throw e;
            }
            follow(new DeploymentWatch(api, update, waiting, progress, plan, waiter), objects, upgraded);
            if (!upgraded) {
                RollbackRecord.finish(api, plan.name());
            }
            if (!upgraded && !waiting.detach()) {
                objects.updateOtherStacks();
            }
        }
        // The leader judges only what it has changed.
        List<Failure> failures = safe || waiting.detach() ? List.of() : waiter.await(plan.serviceNames());
        if (!failures.isEmpty()) {
            throw new DeployFailedException("deploy", plan.name(), failures, changes ? stays(plan.name(), "") : "");
        }
    }

    private static void follow(DeploymentWatch watch, PlannedObjects objects, boolean upgraded)
            throws IOException, InterruptedException {
        try {
            watch.awaitSubmission();
        } finally {
            if (watch.isUndone()) {
                objects.undo(!upgraded);
            }
        }
    }

    /** The same files resume following a deployment. Other files end it, if it has yet to change their services. */
    private void joinDeployment(StackPlan plan, ServiceWaiter waiter, Waiting waiting)
            throws IOException, InterruptedException {
        String id = waiter.report(plan.serviceNames()).text("Deployment");
        JsonView update = id.isEmpty() ? JsonView.EMPTY : api.get("/skep/stack-updates/" + id);
        if (!update.flag("Plain") || !update.text("Phase").matches("starting|reverting")) {
            return;
        }
        if (update.strings("Pending").stream().anyMatch(plan.serviceNames()::contains)) {
            api.post(StackApi.stackPath(plan.name(), "cancel?abandon=true"), Map.of());
        } else if (!waiting.detach()) {
            progress.accept("Following the deployment in progress");
            new DeploymentWatch(api, update, waiting, progress, null, waiter).awaitSuccess();
        }
    }

    /** A deployment has a size limit, and needs a role for the whole stack. Single services have neither. */
    private static boolean exceedsDeployment(ApiStatusException e) {
        String message = String.valueOf(e.getMessage());
        return e.status() == 413 || message.endsWith("split the stack") || message.contains("is not an operator of");
    }

    private Map<String, Object> request(
            StackPlan plan, PlannedObjects objects, Submission submission, Waiting waiting, boolean upgraded)
            throws IOException {
        Map<String, Object> request = new HashMap<>(Map.of(
                "Origin", submission.origin(),
                "Key", submission.key(),
                "TimeoutSeconds", waiting.timeoutSeconds(),
                "RemoveServices",
                        plan.removals().stream().map(StackChange::name).toList(),
                "Services",
                        plan.changedServices().stream()
                                .map(step -> Map.of("Spec", objects.spec(step), "RegistryAuth", step.registryAuth()))
                                .toList()));
        if (upgraded) {
            request.put(
                    "Objects",
                    Map.of("Created", objects.createdIds(), "Replaced", RollbackRecord.ids(api, plan.name())));
        }
        if (!submission.safe()) {
            request.put("Plain", true);
            request.put("Detached", waiting.detach());
            request.put("KeepFailed", !waiting.rollback());
            request.put(
                    "KeepFailedServices",
                    plan.changedServices().stream()
                            .filter(ServiceStep::keepsFailedUpdate)
                            .map(ServiceStep::name)
                            .toList());
        }
        return request;
    }

    /** Returns whether all managers can carry out plain deployments. */
    static boolean isUpgraded(StackApi api) throws IOException {
        try {
            return api.get("/skep/features").number("Level") >= LEVEL;
        } catch (ApiStatusException e) {
            if (StackApi.isUnsupported(e)) {
                return false;
            }
            throw e;
        }
    }
}
