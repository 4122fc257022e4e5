package io.skep.compose.legacy;

import static io.skep.compose.deploy.DeployFailedException.stays;
import static io.skep.compose.deploy.DeployedService.state;
import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.DeployFailedException.Failure;
import io.skep.compose.deploy.DeployedService;
import io.skep.compose.deploy.PlannedObjects;
import io.skep.compose.deploy.RegistryLogins;
import io.skep.compose.deploy.ServiceWaiter;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import io.skep.compose.legacy.RollbackRecord.ServiceEntry;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Makes a plan's service changes through Docker's endpoints, for managers that cannot carry out a plain deployment. If
 * the client is interrupted, the next deploy or a rollback does the rest.
 */
final class DirectDeployer {
    private final StackApi api;
    private final StackPlan plan;
    private final PlannedObjects objects;
    private final Consumer<String> progress;

    DirectDeployer(StackApi api, StackPlan plan, PlannedObjects objects, Consumer<String> progress) {
        this.api = api;
        this.plan = plan;
        this.objects = objects;
        this.progress = progress;
    }

    /** Stores what {@code skep stack rollback} returns to. */
    void saveRecord() throws IOException {
        Map<String, DeployedService> before = DeployedService.list(api, plan.name());
        RollbackRecord record = record(before);
        try {
            if (before.isEmpty()) {
                RollbackRecord.clear(api, plan.name());
            } else if (!record.isEmpty()) {
                record.save(api, plan.name());
            }
        } catch (ApiStatusException e) {
            progress.accept("WARNING: failed to record the stack for skep stack rollback: " + e.getMessage());
            RollbackRecord.clear(api, plan.name());
        }
    }

    private RollbackRecord record(Map<String, DeployedService> before) {
        return new RollbackRecord(
                Stream.concat(
                                plan.removals().stream(),
                                plan.changedServices().stream().map(ServiceStep::change))
                        .map(change -> new ServiceEntry(
                                change.name(),
                                before.containsKey(change.name())
                                        ? before.get(change.name()).spec()
                                        : JsonView.EMPTY))
                        .toList(),
                objects.previous());
    }

    void deploy(StackDeployer.Waiting waiting) throws IOException, InterruptedException {
        Map<String, DeployedService> before = DeployedService.list(api, plan.name());
        List<Failure> failures = submit(before, waiting);
        if (failures.isEmpty()) {
            RollbackRecord.finish(api, plan.name());
            objects.updateOtherStacks();
            return;
        }
        RollbackRecord record = record(before);
        String outcome = before.isEmpty() || record.isEmpty() ? "" : stays(plan.name(), "");
        if (waiting.rollback() && isSafeToUndo(before, failures)) {
            progress.accept("Rolling back stack " + plan.name());
            try {
                RecordedRollback rollback = new RecordedRollback(api, plan.name(), RegistryLogins.NONE, progress);
                rollback.restore(record);
                outcome = rollback.await(waiting).isEmpty()
                        ? "the stack was rolled back"
                        : "the stack was rolled back, but the previous version did not come up either";
            } catch (IOException e) {
                outcome = "the rollback failed too: " + e.getMessage();
            }
        }
        throw new DeployFailedException("deploy", plan.name(), failures, outcome);
    }

    private List<Failure> submit(Map<String, DeployedService> before, StackDeployer.Waiting waiting)
            throws IOException, InterruptedException {
        ServiceWaiter waiter = new ServiceWaiter(api, waiting, new TaskCounts(api, plan.name(), before, true));
        for (StackChange removal : plan.removals()) {
            removal.make(progress, () -> api.deleteIfExists("/services/" + ApiRequest.encode(removal.name())));
        }
        Set<String> early = migrationsWithDependencies(before.keySet());
        List<ServiceStep> last = new ArrayList<>();
        for (ServiceStep step : plan.services()) {
            if (!early.contains(step.name())) {
                last.add(step);
                continue;
            }
            submit(step);
            progress.accept("Waiting for " + step.name() + " before updating the other services");
            List<Failure> failures = waiter.await(List.of(step.name()));
            if (!failures.isEmpty()) {
                return failures;
            }
        }
        // The scheduler must know the constraints of a service's companions when it places that service.
        last.sort(Comparator.comparing(
                step -> !label(step, SkepLabel.NETWORK_MODE).startsWith("service:")));
        for (ServiceStep step : last) {
            submit(step);
        }
        return waiting.detach() ? List.of() : waiter.await(plan.serviceNames());
    }

    /** Returns the jobs that deployed services wait for, if either changes, and all that those jobs require. */
    private Set<String> migrationsWithDependencies(Set<String> deployed) {
        Set<String> changed = new HashSet<>();
        plan.changedServices().forEach(step -> changed.add(step.name()));
        Set<String> early = new HashSet<>();
        for (ServiceStep step : plan.services().reversed()) {
            for (String entry : label(step, SkepLabel.DEPENDS_ON).split(",", -1)) {
                String name = entry.split(":", 2)[0].strip();
                boolean migration = entry.strip().endsWith(":service_completed_successfully")
                        && deployed.contains(step.name())
                        && (changed.contains(name) || changed.contains(step.name()));
                if (migration || (early.contains(step.name()) && !entry.endsWith("?"))) {
                    early.add(name);
                }
            }
        }
        return early;
    }

    private void submit(ServiceStep step) throws IOException {
        step.change().make(progress, () -> {
            Map<String, Object> spec = objects.spec(step);
            JsonView response = step.id().isEmpty()
                    ? api.send(ApiRequest.post("/services/create", spec).withRegistryAuth(step.registryAuth()))
                    : api.update("/services/" + step.id(), spec, step.registryAuth());
            plan.reportWarnings(response.strings("Warnings"), progress);
        });
    }

    /** A change must have failed and replaced something that worked, and none may have begun to migrate data. */
    private boolean isSafeToUndo(Map<String, DeployedService> before, List<Failure> failures) throws IOException {
        Map<String, DeployedService> now = DeployedService.list(api, plan.name());
        boolean hasData = now.values().stream().anyMatch(DirectDeployer::hasData);
        boolean caused = false;
        boolean worked = false;
        for (ServiceStep step : plan.changedServices()) {
            boolean failed = failures.stream().anyMatch(each -> each.service().equals(step.name()));
            DeployedService old = before.get(step.name());
            DeployedService current = now.get(step.name());
            if ((failed && step.keepsFailedUpdate())
                    || (current != null && isRunningJob(current))
                    || (hasData && old != null && current != null && mayHaveRunNewImage(old, current))) {
                return false;
            }
            caused |= failed;
            worked |= old != null && hasWorked(old);
        }
        return caused && worked;
    }

    private static boolean isRunningJob(DeployedService service) {
        return service.isJob()
                && service.newestTasks().stream().anyMatch(task -> state(task).equals("running"));
    }

    /** Whether a task is running or, for a job, has completed. */
    private static boolean hasWorked(DeployedService service) {
        return service.isJob()
                ? service.newestTasks().stream().anyMatch(task -> state(task).equals("complete"))
                : service.tasks().stream().anyMatch(task -> state(task).equals("running"));
    }

    private static boolean mayHaveRunNewImage(DeployedService old, DeployedService current) {
        String image = current.spec().text(TASK, CONTAINER, "Image");
        return !image.equals(old.spec().text(TASK, CONTAINER, "Image"))
                && current.tasks().stream()
                        .anyMatch(task -> task.text("Spec", CONTAINER, "Image").equals(image)
                                && state(task).matches("starting|running|failed|complete|shutdown|orphaned"));
    }

    private static boolean hasData(DeployedService service) {
        return service.spec().at(TASK, CONTAINER).list("Mounts").stream()
                .anyMatch(mount ->
                        !mount.flag("ReadOnly") && !mount.text("Source").isEmpty());
    }

    private static String label(ServiceStep step, SkepLabel label) {
        return new JsonView(step.spec()).text("Labels", label.key());
    }
}
