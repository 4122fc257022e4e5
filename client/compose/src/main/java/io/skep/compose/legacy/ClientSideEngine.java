package io.skep.compose.legacy;

import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.DeployFailedException.Failure;
import io.skep.compose.deploy.LeaderDeployment;
import io.skep.compose.deploy.LegacyEngine;
import io.skep.compose.deploy.PlannedObjects;
import io.skep.compose.deploy.RegistryLogins;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackDeployer.Submission;
import io.skep.compose.deploy.StackDeployer.Waiting;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackRollback;
import io.skep.http.ApiStatusException;
import io.skep.http.ManagerFeatures;
import java.io.IOException;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The {@link LegacyEngine}, on Docker's endpoints and the safe updates of 0.3. */
public final class ClientSideEngine implements LegacyEngine {
    private final StackApi api;
    private final Consumer<String> progress;

    public ClientSideEngine(StackApi api, Consumer<String> progress) {
        this.api = api;
        this.progress = progress;
    }

    @Override
    public void deploy(StackPlan plan, Submission submission, Waiting waiting)
            throws IOException, InterruptedException {
        boolean safe = submission.safe() && plan.changesServices();
        if (safe) {
            api.requireSafeUpdates(plan.name());
        }
        requireKnownLabels(plan);
        PlannedObjects objects = PlannedObjects.prepare(api, plan, progress);
        DirectDeployer direct = new DirectDeployer(api, plan, objects, progress);
        direct.saveRecord();
        objects.store();
        if (!safe) {
            direct.deploy(waiting);
            return;
        }
        new LeaderDeployment(api, plan, objects, waiting, progress).runWithoutObjects(submission);
        RollbackRecord.finish(api, plan.name());
        if (!waiting.detach()) {
            objects.updateOtherStacks();
        }
    }

    /** These managers would store a label of a later release without acting on it. Deployed labels may stay. */
    private void requireKnownLabels(StackPlan plan) throws IOException {
        Map<String, Set<String>> deployed = new HashMap<>();
        for (JsonView service : api.list("services", plan.name())) {
            deployed.put(service.text("Spec", "Name"), newerLabels(service.at("Spec")));
        }
        for (StackPlan.ServiceStep step : plan.changedServices()) {
            Set<String> added = new HashSet<>(newerLabels(new JsonView(step.spec())));
            added.removeAll(deployed.getOrDefault(step.name(), Set.of()));
            ManagerFeatures.requireLabels(api, added);
        }
    }

    private static Set<String> newerLabels(JsonView spec) {
        Map<String, String> labels = spec.texts("Labels");
        spec.list(SpecEdits.TASK, SpecEdits.CONTAINER, "Mounts")
                .forEach(mount -> labels.putAll(mount.texts("VolumeOptions", "Labels")));
        return Stream.of(SkepLabel.values())
                .filter(label -> label.origin() == SkepLabel.Origin.USER && label.level() >= StackDeployer.LEADER_LEVEL)
                .map(SkepLabel::key)
                .filter(labels::containsKey)
                .collect(Collectors.toSet());
    }

    @Override
    public boolean deployRejected(StackPlan plan, PlannedObjects objects, Waiting waiting, ApiStatusException rejection)
            throws IOException, InterruptedException {
        // The errors of 0.4 have no codes.
        String message = String.valueOf(rejection.getMessage());
        if (rejection.code() != ErrorCode.TOO_LARGE
                && !message.endsWith("split the stack")
                && !message.contains("is not an operator of")) {
            return false;
        }
        progress.accept("WARNING: this client makes the changes itself, because the leader cannot: " + message);
        new DirectDeployer(api, plan, objects, progress).deploy(waiting);
        return true;
    }

    @Override
    public List<String> recordIds(String stack) throws IOException {
        return RollbackRecord.ids(api, stack);
    }

    @Override
    public boolean hasRecord(String stack) throws IOException {
        return !RollbackRecord.read(api, stack).isEmpty() && !(api.features().allDeployments() && isSuperseded(stack));
    }

    /** The docker CLI leaves the record in place when it deploys the stack. */
    private boolean isSuperseded(String stack) throws IOException {
        Instant finished = RollbackRecord.finishedAt(api, stack);
        return DeploymentRoutes.HISTORY.response().read(StackRollback.history(api, stack, true)).deployments().stream()
                .anyMatch(entry ->
                        entry.direct() && !entry.edit() && entry.startedAt().isAfter(finished));
    }

    @Override
    public void deleteRecord(String stack) throws IOException {
        RollbackRecord.clear(api, stack);
    }

    @Override
    public boolean rollBack(String stack, RegistryLogins logins, Waiting waiting)
            throws IOException, InterruptedException {
        RollbackRecord record = RollbackRecord.read(api, stack);
        if (record.isEmpty()) {
            throw new IOException(
                    api.list("services", stack).isEmpty()
                            ? "stack " + stack + " not found; see skep stack ls"
                            : "stack " + stack + " has no previous deploy: skep stack deploy has not updated it yet;"
                                    + " for one service, use skep service rollback");
        }
        RecordedRollback rollback = new RecordedRollback(api, stack, logins, progress);
        boolean changed = rollback.undo(record);
        // The changes of this rollback must not count as a later deployment.
        RollbackRecord.finish(api, stack, changed && api.features().allDeployments());
        List<Failure> failures = rollback.await(waiting);
        if (!failures.isEmpty()) {
            throw new DeployFailedException("roll back", stack, failures, "the previous specs are restored");
        }
        return changed;
    }
}
