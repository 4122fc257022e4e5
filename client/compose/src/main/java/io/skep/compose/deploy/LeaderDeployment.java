package io.skep.compose.deploy;

import static io.skep.compose.deploy.DeployFailedException.stays;

import io.skep.apitypes.stack.DeploymentRequest;
import io.skep.apitypes.stack.DeploymentRequest.ObjectIds;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.apitypes.stack.StackDeployment.Phase;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.DeployFailedException.Failure;
import io.skep.compose.deploy.StackDeployer.Submission;
import io.skep.compose.deploy.StackDeployer.Waiting;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/** The service changes of a plan whose objects are stored, as one deployment on the leader. */
final class LeaderDeployment {
    /** Follows a deployment that has just been submitted. */
    @FunctionalInterface
    interface Follower {
        void follow(DeploymentWatch watch) throws IOException, InterruptedException;
    }

    private final StackApi api;
    private final StackPlan plan;
    private final PlannedObjects objects;
    private final Waiting waiting;
    private final Consumer<String> progress;
    private final ServiceWaiter waiter;

    LeaderDeployment(StackApi api, StackPlan plan, PlannedObjects objects, Waiting waiting, Consumer<String> progress) {
        this.api = api;
        this.plan = plan;
        this.objects = objects;
        this.waiting = waiting;
        this.progress = progress;
        this.waiter = new ServiceWaiter(api, plan.name(), waiting);
    }

    void run(Submission submission, Follower follower) throws IOException, InterruptedException {
        StackDeployment update;
        try {
            update = submit(submission);
        } catch (ApiStatusException e) {
            // After any other error than a rejection, the deployment may be running.
            if (e.status() < 500) {
                objects.undo(true);
            }
            throw e;
        }
        DeploymentWatch watch = new DeploymentWatch(api, update, waiting, progress, plan, waiter);
        try {
            follower.follow(watch);
        } finally {
            if (watch.isUndone()) {
                objects.undo(false);
            }
        }
    }

    private StackDeployment submit(Submission submission) throws IOException {
        boolean plain = !submission.safe();
        DeploymentRequest request = new DeploymentRequest(
                plan.submittedServices().stream()
                        .map(step -> new DeploymentRequest.Service(
                                new JsonView(objects.spec(step)),
                                step.registryAuth(),
                                step.changesState() ? step.state() : null))
                        .toList(),
                plan.removals().stream().map(StackChange::name).toList(),
                waiting.timeoutSeconds(),
                submission.origin(),
                submission.key(),
                new ObjectIds(objects.createdIds()),
                plain,
                plain && waiting.detach(),
                plain && !waiting.rollback(),
                plan.changedServices().stream()
                        .filter(step -> plain && step.keepsFailedUpdate())
                        .map(ServiceStep::name)
                        .toList(),
                submission.kind() == StackDeployer.Kind.COMPOSE,
                "",
                plan.source() == null ? null : plan.source().update(),
                submission.kind() == StackDeployer.Kind.PLAIN);
        return api.call(DeploymentRoutes.START.at(plan.name()).withBody(request));
    }

    /** The same files resume following a deployment. Other files end it, if it has yet to change their services. */
    void joinActive() throws IOException, InterruptedException {
        String id = waiter.report(plan.serviceNames()).deployment();
        StackDeployment update = id.isEmpty() ? null : api.call(DeploymentRoutes.INSPECT.at(id));
        if (update == null || !update.plain() || update.finished() || update.isIn(Phase.RESTARTING)) {
            return;
        }
        if (update.pending().stream().anyMatch(plan.serviceNames()::contains)) {
            api.cancel(plan.name(), true);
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
