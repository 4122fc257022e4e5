package io.skep.compose.deploy;

import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackDeployment;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.function.Consumer;

/**
 * Stores the files and objects of a plan, submits its service changes to the leader as one deployment, and follows
 * that. The deployment continues without this client.
 */
public final class StackDeployer {
    public static final Duration TIMEOUT_DEFAULT = Duration.ofMinutes(15);
    static final Duration TIMEOUT_MAX = Duration.ofHours(24);

    /**
     * How to follow a deployment.
     *
     * @param detach whether to return once it is submitted; for a plain deployment, that is after its migrations
     * @param rollback whether the stack's policy may undo a plain deployment that fails
     * @param status gets a line whenever the status of a service changes
     */
    public record Waiting(
            boolean detach,
            boolean rollback,
            Duration timeout,
            InstantSource clock,
            Consumer<String> status,
            Consumer<StackDeployment> observer) {
        public Waiting(
                boolean detach, boolean rollback, Duration timeout, InstantSource clock, Consumer<String> status) {
            this(detach, rollback, timeout, clock, status, _ -> {});
        }

        long timeoutSeconds() {
            return Math.clamp(timeout.toSeconds(), 1, TIMEOUT_MAX.toSeconds());
        }
    }

    /** The kinds of deployment. */
    public enum Kind {
        /** The stack's policy decides on its copy and, unless {@link Waiting#rollback} forbids one, on its rollback. */
        PLAIN,
        /** Stops the stack and copies its data, which a failure restores. */
        SAFE,
        /** A plain one by a verb of {@code skep compose}. */
        COMPOSE
    }

    /**
     * What to submit besides the changes.
     *
     * @param origin completes "the update to"; may be empty
     * @param key identifies the deployment for {@link #resume}; may be empty
     */
    public record Submission(Kind kind, String origin, String key) {
        public Submission(Kind kind) {
            this(kind, "", "");
        }

        public boolean safe() {
            return kind == Kind.SAFE;
        }
    }

    private final StackApi api;
    private final Consumer<String> progress;

    /** Reports each change, and the daemon's warnings, as a line of progress. */
    public StackDeployer(StackApi api, Consumer<String> progress) {
        this.api = api;
        this.progress = progress;
    }

    /** Submits a deployment by the stack's policy, and waits only for its migrations. */
    public void apply(StackPlan plan) throws IOException {
        try {
            deploy(
                    plan,
                    new Submission(Kind.PLAIN),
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
        for (StackDeployment update : api.deployments(stack)) {
            if (!key.isEmpty() && update.key().equals(key)) {
                new DeploymentWatch(api, update, waiting, progress).awaitSuccess();
                return true;
            } else if (!update.finished()) {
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
        deploy(plan, submission, waiting, DeploymentWatch::awaitSubmission);
    }

    void deploy(StackPlan plan, Submission submission, Waiting waiting, LeaderDeployment.Follower follower)
            throws IOException, InterruptedException {
        api.confirmWidenings(plan.widenings());
        PlannedObjects objects = PlannedObjects.prepare(api, plan, progress);
        objects.store();
        LeaderDeployment deployment = new LeaderDeployment(api, plan, objects, waiting, progress);
        if (!plan.changesServices()) {
            PlannedStates.apply(api, plan, progress);
            deployment.joinActive();
            objects.updateOtherStacks();
            storeSource(plan);
            deployment.awaitAllServices();
            return;
        }
        deployment.run(submission, follower);
        if (!submission.safe()) {
            deployment.awaitAllServices();
        }
    }

    private void storeSource(StackPlan plan) throws IOException {
        StackPlan.SourceStep source = plan.source();
        if (source != null && source.changed()) {
            var _ = api.call(DeploymentRoutes.PUT_SOURCE.at(plan.name()).withBody(source.update()));
        }
    }
}
