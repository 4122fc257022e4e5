package io.skep.compose.deploy;

import io.skep.common.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.RollbackRecord.DataEntry;
import io.skep.compose.deploy.RollbackRecord.ServiceEntry;
import io.skep.compose.deploy.StackChange.Action;
import io.skep.compose.deploy.StackPlan.DataStep;
import io.skep.compose.deploy.StackPlan.NetworkStep;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import io.skep.compose.deploy.StackWaiter.Failure;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Carries out a plan in {@link DeployStages}, and undoes it if a changed service does not come up. If a request fails
 * or the client is interrupted, the earlier requests stay in effect, and the next deployment or a rollback does the
 * rest.
 */
public final class StackDeployer {
    public static final Duration TIMEOUT_DEFAULT = Duration.ofMinutes(15);

    /**
     * How to follow a deployment.
     *
     * @param detach whether to wait only for migrations
     * @param rollback whether to undo a deployment that fails
     * @param status gets a line whenever the status of a service changes
     */
    public record Waiting(
            boolean detach, boolean rollback, Duration timeout, InstantSource clock, Consumer<String> status) {}

    private final StackApi api;
    private final Consumer<String> progress;
    private final Map<String, String> dataIds = new HashMap<>();

    @FunctionalInterface
    private interface Request {
        void send() throws IOException;
    }

    /** Reports each change, and the daemon's warnings, as a line of progress. */
    public StackDeployer(StackApi api, Consumer<String> progress) {
        this.api = api;
        this.progress = progress;
    }

    /** Submits a plan, and waits only for its migrations. */
    public void apply(StackPlan plan) throws IOException {
        try {
            deploy(plan, new Waiting(true, true, TIMEOUT_DEFAULT, InstantSource.system(), _ -> {}));
        } catch (DeployFailedException e) {
            throw new IOException(e.withCauses(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the deployment was interrupted; deploy again to complete the stack");
        }
    }

    /** Carries out a plan, and throws {@link DeployFailedException} if a service does not come up. */
    public void deploy(StackPlan plan, Waiting waiting) throws IOException, InterruptedException {
        plan.uploads().send(api, progress);
        Map<String, DeployedService> before = DeployedService.list(api, plan.name());
        DeployStages stages = DeployStages.of(
                plan.services(),
                name -> before.containsKey(name) && before.get(name).hasCompleted());
        RollbackRecords records = new RollbackRecords(api, plan.name());
        RollbackRecord record = record(plan, stages, before, records);

        List<Failure> failures = submit(plan, stages, before, waiting);
        if (!failures.isEmpty()) {
            boolean undo = waiting.rollback() && replacedWorkingVersion(plan, stages, before, failures);
            String outcome = undo
                    ? undo(plan.name(), record, failures, waiting)
                    : record.isEmpty() ? "" : stays(plan.name(), "");
            throw new DeployFailedException("deploy", plan.name(), failures, outcome);
        }
        updateOtherStacks(plan, record);
        if (!record.isEmpty()) {
            records.finish();
        }
    }

    /** Gives other stacks the new versions of shared secrets and configs, once these are known to work. */
    void updateOtherStacks(StackPlan plan, RollbackRecord record) throws IOException {
        for (DataStep step : plan.data()) {
            StackModel.Data data = step.data();
            if (!data.external() && record.has(data.kind(), data.name())) {
                DataPlanner.updateOtherServices(api, data.kind(), data.name(), DataPlanner.content(data), progress);
            }
        }
    }

    /** Stores and returns the rollback record, which covers this plan and any unfinished deployment before it. */
    RollbackRecord record(
            StackPlan plan, DeployStages stages, Map<String, DeployedService> before, RollbackRecords records)
            throws IOException {
        if (before.isEmpty()) {
            records.clear();
            return RollbackRecord.EMPTY;
        }
        List<ServiceEntry> services = Stream.concat(
                        plan.removals().stream(),
                        Stream.concat(stages.early().stream().flatMap(List::stream), stages.last().stream())
                                .map(ServiceStep::change))
                .filter(change -> change.action() != Action.UNCHANGED)
                .map(change -> {
                    DeployedService service = before.get(change.name());
                    return new ServiceEntry(change.name(), service == null ? JsonView.EMPTY : service.spec());
                })
                .toList();
        List<DataEntry> data = new ArrayList<>();
        for (DataStep step : plan.data()) {
            if (step.change().action() == Action.UPDATE) {
                StackModel.Data object = step.data();
                JsonView current = api.get(DataPlanner.path(object.kind(), step.id()));
                data.add(new DataEntry(object.kind(), object.name(), step.id(), current.texts("Spec", "Labels")));
            }
        }
        RollbackRecord unfinished = records.unfinished();
        RollbackRecord record = unfinished.followedBy(new RollbackRecord(services, data));
        if (!record.equals(unfinished)) {
            try {
                records.save(record);
            } catch (ApiStatusException e) {
                progress.accept("WARNING: failed to record the stack for skep stack rollback: " + e.getMessage());
                records.clear();
            }
        }
        return record;
    }

    private List<Failure> submit(
            StackPlan plan, DeployStages stages, Map<String, DeployedService> before, Waiting waiting)
            throws IOException, InterruptedException {
        List<StackChange> removals = new ArrayList<>(plan.removals());
        for (StackChange removal : plan.removals()) {
            DeployedService pruned = before.get(removal.name());
            if (pruned == null || stages.early().isEmpty() || isInTheWay(pruned, stages)) {
                remove(removal);
                removals.remove(removal);
            }
        }
        storeObjects(plan);
        StackWaiter waiter = new StackWaiter(api, plan.name(), waiting.clock(), waiting.timeout(), waiting.status());
        for (List<ServiceStep> stage : stages.early()) {
            submit(stage, plan, waiter);
            List<String> awaited = stage.stream()
                    .filter(step -> step.change().action() == Action.UPDATE
                            || stages.migrations().contains(step.name()))
                    .map(ServiceStep::name)
                    .toList();
            if (!awaited.isEmpty()) {
                progress.accept("Waiting for " + String.join(", ", awaited) + " before updating the other services");
                List<Failure> failures = waiter.await(awaited);
                if (!failures.isEmpty()) {
                    return failures;
                }
            }
        }
        for (StackChange removal : removals) {
            remove(removal);
        }
        submit(stages.last(), plan, waiter);
        return waiting.detach() ? List.of() : waiter.awaitAll();
    }

    /**
     * Whether an early stage needs an exclusive resource of a pruned service. Otherwise that service runs until the
     * migration has completed.
     */
    private static boolean isInTheWay(DeployedService pruned, DeployStages stages) {
        Set<String> held = exclusiveResources(pruned.spec());
        return stages.early().stream()
                .flatMap(List::stream)
                .filter(step -> step.change().action() != Action.UNCHANGED)
                .map(step -> new JsonView(step.spec()))
                .filter(spec -> !DeployedService.mode(spec).endsWith("Job"))
                .anyMatch(spec -> !Collections.disjoint(held, exclusiveResources(spec)));
    }

    private static Set<String> exclusiveResources(JsonView spec) {
        Set<String> resources = new HashSet<>();
        for (JsonView port : spec.list("EndpointSpec", "Ports")) {
            if (port.at("PublishedPort").value() instanceof Number number && number.intValue() > 0) {
                resources.add("port " + number.intValue());
            }
        }
        for (String port : spec.text("Labels", SkepLabel.PORTS.key()).split(",", -1)) {
            resources.add(port.replaceFirst(".*:([0-9]+):.*", "port $1"));
        }
        Collections.addAll(
                resources, spec.text("Labels", SkepLabel.ADDRESSES.key()).split(",", -1));
        Collections.addAll(
                resources, spec.text("Labels", SkepLabel.PROXY_HOST.key()).split("[,\\s]+", -1));
        for (JsonView mount : spec.list(SpecEdits.TASK, SpecEdits.CONTAINER, "Mounts")) {
            if (!mount.flag("ReadOnly")) {
                resources.add(mount.text("Source"));
            }
        }
        resources.remove("");
        return resources;
    }

    /** A rollback helps only if this deployment caused the failure, and there is a working version to return to. */
    private static boolean replacedWorkingVersion(
            StackPlan plan, DeployStages stages, Map<String, DeployedService> before, List<Failure> failures) {
        Set<String> changed = new HashSet<>(stages.migrations());
        plan.changes().stream()
                .filter(change -> change.kind().equals("service") && change.action() != Action.UNCHANGED)
                .forEach(change -> changed.add(change.name()));
        return failures.stream().anyMatch(failure -> changed.contains(failure.service()))
                && changed.stream().map(before::get).anyMatch(service -> service != null && service.hasWorked());
    }

    /** Rolls back if possible, and describes the resulting state of the stack. */
    private String undo(String stack, RollbackRecord record, List<Failure> failures, Waiting waiting)
            throws InterruptedException {
        try {
            FailedDeployment failed = new FailedDeployment(record, failures, DeployedService.list(api, stack));
            if (!failed.obstacle().isEmpty()) {
                return stays(stack, ", because " + failed.obstacle());
            }
            progress.accept("Rolling back stack " + stack);
            List<String> kept = failed.upgraded();
            StackRollback.Result result =
                    new StackRollback(api, stack, RegistryLogins.NONE, progress).restore(failed.without(kept));
            if (kept.isEmpty()) {
                new RollbackRecords(api, stack).finish();
            }
            List<Failure> again = waiting.detach()
                    ? List.of()
                    : new StackWaiter(api, stack, waiting.clock(), waiting.timeout(), waiting.status()).await(result);
            return "the stack was rolled back"
                    + (kept.isEmpty()
                            ? ""
                            : ", except for " + String.join(", ", kept) + ", whose new image may have upgraded its"
                                    + " data (skep stack rollback " + stack + " returns that too)")
                    + (again.isEmpty()
                            ? ""
                            : ", but the previous version of " + Failure.names(again) + " did not come up either");
        } catch (IOException e) {
            return "the rollback failed too: " + e.getMessage();
        }
    }

    private static String stays(String stack, String reason) {
        return "the changes so far stay" + reason + " (skep stack rollback " + stack + " undoes them)";
    }

    private void remove(StackChange removal) throws IOException {
        run(removal, () -> api.deleteIfExists("/services/" + ApiRequest.encode(removal.name())));
    }

    private void submit(List<ServiceStep> stage, StackPlan plan, StackWaiter waiter) throws IOException {
        for (ServiceStep step : stage) {
            run(step.change(), () -> submit(step, plan));
            waiter.watch(step, plan.earlierTasks());
        }
    }

    private void run(StackChange change, Request request) throws IOException {
        if (change.action() == Action.UNCHANGED) {
            return;
        }
        String verb = change.action().name().toLowerCase(Locale.ROOT);
        String object = change.kind() + " " + change.name();
        progress.accept(change.action().name().charAt(0) + verb.substring(1, verb.length() - 1) + "ing " + object);
        try {
            request.send();
        } catch (IOException e) {
            throw new IOException(
                    "failed to " + verb + " " + object + ": " + e.getMessage() + "; deploy again to complete the stack",
                    e);
        }
    }

    private void store(DataStep step) throws IOException {
        StackModel.Data data = step.data();
        String id = step.id();
        if (id.isEmpty()) {
            id = api.post("/" + data.kind().plural() + "/create", data.spec()).text("ID");
        } else if (step.rotate()) {
            id = DataPlanner.rotate(api, data, false).text("ID");
        }
        if (step.relabel()) {
            api.update(DataPlanner.path(data.kind(), id), SpecEdits.with(data.spec(), "", "Data"), "");
        }
        dataIds.put(data.kind() + " " + data.name(), id);
    }

    /** Creates the networks, secrets and configs that the services refer to. */
    void storeObjects(StackPlan plan) throws IOException {
        for (NetworkStep step : plan.networks()) {
            run(step.change(), () -> api.post("/networks/create", step.network().spec()));
        }
        for (DataStep step : plan.data()) {
            dataIds.put(step.data().kind() + " " + step.data().name(), step.id());
            run(step.change(), () -> store(step));
            if (step.adopt()) {
                DataPlanner.rotate(api, step.data(), false);
            }
        }
    }

    /** Returns a service's spec with the IDs from {@link #storeObjects}. */
    Map<String, Object> spec(ServiceStep step) {
        return SpecEdits.withIds(step.spec(), (kind, name) -> dataIds.getOrDefault(kind + " " + name, ""));
    }

    private void submit(ServiceStep step, StackPlan plan) throws IOException {
        Map<String, Object> spec = spec(step);
        JsonView response = step.id().isEmpty()
                ? api.send(ApiRequest.post("/services/create", spec).withRegistryAuth(step.registryAuth()))
                : api.update("/services/" + step.id(), spec, step.registryAuth());
        response.strings("Warnings").stream()
                .filter(warning -> plan.leftData().stream().noneMatch(shown -> warning.startsWith(shown.subject())))
                .forEach(warning -> progress.accept("WARNING: " + warning));
    }
}
