package io.skep.compose.deploy;

import static io.skep.compose.deploy.DeployFailedException.stays;

import io.skep.common.JsonView;
import io.skep.compose.deploy.DeployFailedException.Failure;
import io.skep.compose.deploy.StackDeployer.Submission;
import io.skep.compose.deploy.StackDeployer.Waiting;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The service changes of a plan whose objects are stored, as one deployment on the leader. */
public final class LeaderDeployment {
    private final StackApi api;
    private final StackPlan plan;
    private final PlannedObjects objects;
    private final Waiting waiting;
    private final Consumer<String> progress;
    private final ServiceWaiter waiter;

    public LeaderDeployment(
            StackApi api, StackPlan plan, PlannedObjects objects, Waiting waiting, Consumer<String> progress) {
        this.api = api;
        this.plan = plan;
        this.objects = objects;
        this.waiting = waiting;
        this.progress = progress;
        this.waiter = new ServiceWaiter(api, plan.name(), waiting);
    }

    /** Submits and follows it on a leader that leaves the removal of new objects to the client. */
    public void runWithoutObjects(Submission submission) throws IOException, InterruptedException {
        JsonView update;
        try {
            update = submit(submission, null);
        } catch (ApiStatusException e) {
            throw cleanUpAfter(e);
        }
        follow(update, true);
    }

    JsonView submit(Submission submission, @Nullable Map<String, ?> objectIds) throws IOException {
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
        if (objectIds != null) {
            request.put("Objects", objectIds);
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
        return api.post(StackApi.stackPath(plan.name(), "updates"), request);
    }

    /** Undoes the objects after a rejection. After any other error, the deployment may be running. */
    ApiStatusException cleanUpAfter(ApiStatusException error) {
        if (error.status() < 500) {
            objects.undo(true);
        }
        return error;
    }

    void follow(JsonView update, boolean removesObjects) throws IOException, InterruptedException {
        DeploymentWatch watch = new DeploymentWatch(api, update, waiting, progress, plan, waiter);
        try {
            watch.awaitSubmission();
        } finally {
            if (watch.isUndone()) {
                objects.undo(removesObjects);
            }
        }
    }

    /** The same files resume following a deployment. Other files end it, if it has yet to change their services. */
    void joinActive() throws IOException, InterruptedException {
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

    /** The leader judges only the services that it has changed. */
    void awaitAllServices() throws IOException, InterruptedException {
        List<Failure> failures = waiting.detach() ? List.of() : waiter.await(plan.serviceNames());
        if (!failures.isEmpty()) {
            throw new DeployFailedException(
                    "deploy", plan.name(), failures, plan.changesServices() ? stays(plan.name(), "") : "");
        }
    }
}
