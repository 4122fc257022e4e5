package io.skep.compose.deploy;

import io.skep.apitypes.service.RunState;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.StackChange.Action;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import io.skep.compose.spec.StackModel;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** The changes that the options of {@code skep compose up} make to a model or a plan, given the deployed services. */
public final class ComposeAdjustments {
    private final Map<String, DeployedService> deployed;

    public ComposeAdjustments(Map<String, DeployedService> deployed) {
        this.deployed = deployed;
    }

    /** Returns the services that have containers, in Compose's terms: all that are not down. */
    public Set<String> existing() {
        return deployed.entrySet().stream()
                .filter(each -> RunState.of(each.getValue().service()) != RunState.DOWN)
                .map(Map.Entry::getKey)
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /** Returns the existing services that the files lack. */
    public Set<String> orphans(StackModel stack) {
        Set<String> orphans = existing();
        orphans.removeAll(stack.inactiveServices());
        orphans.removeAll(names(stack));
        return orphans;
    }

    /** Counts all other deployed services as inactive, so that the planner ignores them. */
    public StackModel ignoringOrphans(StackModel stack) {
        Set<String> inactive = new HashSet<>(deployed.keySet());
        inactive.removeAll(names(stack));
        inactive.addAll(stack.inactiveServices());
        return with(stack, stack.services(), inactive);
    }

    /** Removes the dependencies outside the model that would keep a task pending. The next deployment restores them. */
    public StackModel withoutUnmetDependencies(StackModel stack) {
        Set<String> included = names(stack);
        List<StackModel.Service> services = new ArrayList<>();
        for (StackModel.Service service : stack.services()) {
            Map<String, String> labels = new JsonView(service.spec()).texts("Labels");
            labels.computeIfPresent(SkepLabel.DEPENDS_ON.key(), (_, _) -> {
                String kept = DependencyEntry.of(service.spec()).stream()
                        .filter(entry -> included.contains(entry.service()) || holdsNothing(entry.service()))
                        .map(DependencyEntry::text)
                        .collect(Collectors.joining(","));
                return kept.isEmpty() ? null : kept;
            });
            services.add(new StackModel.Service(
                    service.name(),
                    service.origin(),
                    SpecEdits.with(service.spec(), labels, "Labels"),
                    service.build()));
        }
        return with(stack, services, stack.inactiveServices());
    }

    private boolean holdsNothing(String name) {
        DeployedService service = deployed.get(name);
        return service != null
                && (hasTask(service, "running|complete") || (service.service().flag("Stopped") && !service.isJob()));
    }

    public StackModel withoutExisting(StackModel stack) {
        Set<String> missing = names(stack);
        missing.removeAll(existing());
        return ServiceSelection.only(stack, missing);
    }

    /** Completes a plan of {@link #withoutExisting}. Of an existing service, only the number of replicas changes. */
    public StackPlan withExisting(StackPlan plan, StackModel stack) {
        Map<String, ServiceStep> planned =
                plan.services().stream().collect(Collectors.toMap(ServiceStep::name, step -> step));
        return plan.withServices(stack.services().stream()
                .map(service -> Objects.requireNonNullElseGet(planned.get(service.name()), () -> onlyScaled(service)))
                .toList());
    }

    private ServiceStep onlyScaled(StackModel.Service service) {
        DeployedService current = Objects.requireNonNull(deployed.get(service.name()));
        String[] path = {"Mode", "Replicated", "Replicas"};
        long replicas = new JsonView(service.spec()).at(path).value() instanceof Number number ? number.longValue() : 1;
        boolean scaled = current.spec().has(path) && current.spec().number(path) != replicas;
        Map<String, Object> spec = current.spec().fields();
        return new ServiceStep(
                current.service().text("ID"),
                scaled ? SpecEdits.with(spec, replicas, path) : spec,
                "",
                new StackChange("service", service.name(), scaled ? Action.UPDATE : Action.UNCHANGED),
                RunState.of(current.service()));
    }

    /** Replaces the tasks of these services, also if nothing has changed. */
    public StackPlan recreating(StackPlan plan, Collection<String> names) {
        return plan.withServices(plan.services().stream()
                .map(step -> names.contains(step.name()) ? recreated(step) : step)
                .toList());
    }

    /** Also replaces the tasks of the services that depend on a replaced one with {@code restart: true}. */
    public StackPlan restartingDependents(StackPlan plan, StackModel stack) {
        Set<String> replaced = plan.services().stream()
                .filter(step -> !step.change().restartedTasks().isEmpty())
                .map(ServiceStep::name)
                .collect(Collectors.toSet());
        List<String> keys = stack.services().stream()
                .filter(service -> replaced.contains(service.name()))
                .map(ServiceSelection::key)
                .toList();
        return recreating(
                plan,
                stack.services().stream()
                        .filter(service -> !replaced.contains(service.name())
                                && keys.stream().anyMatch(service::restartsWith))
                        .map(StackModel.Service::name)
                        .toList());
    }

    private ServiceStep recreated(ServiceStep step) {
        DeployedService current = deployed.get(step.name());
        if (current == null || step.currentState() == RunState.DOWN) {
            return step;
        }
        long counter = current.spec().number(SpecEdits.TASK, "ForceUpdate") + 1;
        List<String> tasks = current.newestTasks().stream()
                .filter(task -> !DeployedService.hasEnded(task))
                .map(task -> step.name() + "." + current.slot(task))
                .toList();
        return new ServiceStep(
                step.id(),
                SpecEdits.with(step.spec(), counter, SpecEdits.TASK, "ForceUpdate"),
                step.registryAuth(),
                new StackChange(
                        "service", step.name(), Action.UPDATE, step.change().fields(), tasks),
                step.currentState(),
                step.state());
    }

    /** Returns the services that have run to their end, and that starting alone would not run again. */
    public List<String> exited(StackPlan plan) {
        return plan.services().stream()
                .filter(this::hasExited)
                .map(ServiceStep::name)
                .toList();
    }

    /** Returns the services that have exited with 0 for good, although they are no jobs. */
    public List<String> completed(StackPlan plan) {
        return plan.services().stream()
                .map(ServiceStep::name)
                .filter(name -> {
                    DeployedService service = deployed.get(name);
                    return service != null && !service.isJob() && hasTask(service, "complete");
                })
                .toList();
    }

    private boolean hasExited(ServiceStep step) {
        DeployedService current = deployed.get(step.name());
        if (current == null
                || current.isScheduled()
                || !current.newestTasks().stream().allMatch(DeployedService::hasEnded)) {
            return false;
        }
        return step.currentState() == RunState.RUNNING
                ? hasTask(current, "complete|failed|rejected")
                : step.currentState() == RunState.STOPPED && current.isJob() && hasTask(current, "complete");
    }

    /** Returns a service's state after {@code create}, which starts no container, and stops those that it replaces. */
    public RunState created(ServiceStep step) {
        DeployedService current = deployed.get(step.name());
        boolean untouched = step.change().action() == Action.UNCHANGED
                || (current != null
                        && !current.isJob()
                        && hasTask(current, "running")
                        && step.change().restartedTasks().isEmpty());
        return untouched && step.currentState() == RunState.RUNNING ? RunState.RUNNING : RunState.STOPPED;
    }

    private static boolean hasTask(DeployedService service, String states) {
        return service.newestTasks().stream()
                .anyMatch(task -> DeployedService.state(task).matches(states));
    }

    private static Set<String> names(StackModel stack) {
        return stack.services().stream().map(StackModel.Service::name).collect(Collectors.toCollection(HashSet::new));
    }

    private static StackModel with(StackModel stack, List<StackModel.Service> services, Set<String> inactive) {
        return new StackModel(
                stack.name(),
                stack.origin(),
                stack.networks(),
                stack.data(),
                services,
                inactive,
                stack.shipments(),
                stack.local());
    }
}
