package io.skep.compose.deploy;

import io.skep.apitypes.service.RunState;
import io.skep.apitypes.stack.ExposureChange;
import io.skep.apitypes.stack.SourceUpdate;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.compose.spec.StackModel;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The steps that bring a stack in line with its files. A manager has accepted them in a dry run.
 *
 * @param removals the services to prune
 * @param widenings warnings about the restrictions that it weakens
 * @param source null if the stored files stay as they are
 */
public record StackPlan(
        String name,
        List<StackChange> removals,
        List<NetworkStep> networks,
        List<DataStep> data,
        List<ServiceStep> services,
        FileUploads uploads,
        List<LeftData> leftData,
        List<ExposureChange> exposure,
        List<String> widenings,
        @Nullable SourceStep source) {
    /**
     * A warning about a path that would no longer have its data.
     *
     * @param subject how every message about this path begins
     * @param source the volume or host path with the data
     * @param ofOtherStack whether the data is that of a stack which may be this one under an earlier name
     */
    public record LeftData(String subject, String message, String source, boolean ofOtherStack) {}

    /**
     * The files to store.
     *
     * @param changed whether they have to be stored even if no service changes
     */
    public record SourceStep(SourceUpdate update, boolean changed) {}

    record NetworkStep(StackModel.Network network, StackChange change) {}

    /**
     * The step for a secret or config.
     *
     * @param id of the current version; empty for a new object
     * @param adopt whether the file now matches a rotated version, which the managers must record
     */
    record DataStep(
            StackModel.Data data, String id, boolean rotate, boolean relabel, boolean adopt, StackChange change) {}

    /**
     * The step for a service.
     *
     * @param id empty for a new service
     * @param spec complete but for the IDs of secrets and configs
     * @param currentState down for a new service
     * @param state the state after the deployment
     */
    public record ServiceStep(
            String id,
            Map<String, Object> spec,
            String registryAuth,
            StackChange change,
            RunState currentState,
            RunState state) {
        /** By default, a service that is down starts, and a stopped one stays stopped. */
        ServiceStep(
                String id, Map<String, Object> spec, String registryAuth, StackChange change, RunState currentState) {
            this(
                    id,
                    spec,
                    registryAuth,
                    change,
                    currentState,
                    currentState == RunState.DOWN ? RunState.RUNNING : currentState);
        }

        /** Returns whether storing the spec would leave the service in another state than the planned one. */
        public boolean changesState() {
            return state != (id.isEmpty() ? RunState.RUNNING : currentState);
        }

        public String name() {
            return change.name();
        }

        /** The API shows the default, pause, also for a service whose file has no failure action. */
        public boolean keepsFailedUpdate() {
            return new JsonView(spec).text("UpdateConfig", "FailureAction").matches("pause|continue");
        }
    }

    /** Returns the plan that gives one deployed service another spec, which has the IDs of its secrets and configs. */
    public static StackPlan ofService(JsonView service, Map<String, ?> spec, String registryAuth) {
        String name = service.text("Spec", "Name");
        String stack = service.text("Spec", "Labels", StackLabels.NAMESPACE);
        ServiceStep step = new ServiceStep(
                service.text("ID"),
                new LinkedHashMap<>(spec),
                registryAuth,
                new StackChange("service", name, StackChange.Action.UPDATE),
                RunState.of(service));
        return new StackPlan(
                        StackLabels.deployedAs(stack, name),
                        List.of(),
                        List.of(),
                        List.of(),
                        List.of(step),
                        new FileUploads(stack, List.of(), InstantSource.system()),
                        List.of(),
                        List.of(),
                        List.of(),
                        null)
                .keepingStates();
    }

    /** Returns the plan with the state that each service has afterwards. */
    public StackPlan withStates(Function<ServiceStep, RunState> state) {
        List<ServiceStep> steps = services.stream()
                .map(step -> new ServiceStep(
                        step.id(),
                        step.spec(),
                        step.registryAuth(),
                        step.change(),
                        step.currentState(),
                        state.apply(step)))
                .toList();
        return withServices(steps);
    }

    StackPlan withServices(List<ServiceStep> steps) {
        return new StackPlan(name, removals, networks, data, steps, uploads, leftData, exposure, widenings, source);
    }

    public StackPlan withSource(@Nullable SourceStep step) {
        return new StackPlan(name, removals, networks, data, services, uploads, leftData, exposure, widenings, step);
    }

    /** Returns the plan without starting or stopping any deployed service. */
    public StackPlan keepingStates() {
        return withStates(step -> step.id().isEmpty() ? RunState.RUNNING : step.currentState());
    }

    /** Returns the services whose spec or state changes. */
    List<ServiceStep> submittedServices() {
        return services.stream()
                .filter(step -> step.change().action() != StackChange.Action.UNCHANGED || step.changesState())
                .toList();
    }

    public List<String> serviceNames() {
        return services.stream().map(ServiceStep::name).toList();
    }

    public List<ServiceStep> changedServices() {
        return services.stream()
                .filter(step -> step.change().action() != StackChange.Action.UNCHANGED)
                .toList();
    }

    public boolean changesServices() {
        return !changedServices().isEmpty() || !removals.isEmpty();
    }

    /** Reports a manager's warnings about a service, except those that planning has shown. */
    public void reportWarnings(List<String> warnings, Consumer<String> progress) {
        warnings.stream()
                .filter(warning -> leftData.stream().noneMatch(shown -> warning.startsWith(shown.subject())))
                .filter(warning -> !widenings.contains(warning))
                .forEach(warning -> progress.accept("WARNING: " + warning));
    }

    public List<StackChange> changes() {
        Map<String, List<ExposureChange>> byService =
                exposure.stream().collect(Collectors.groupingBy(ExposureChange::service));
        UnaryOperator<StackChange> withAccess =
                change -> change.withAccess(byService.getOrDefault(change.name(), List.of()));
        List<StackChange> changes =
                new ArrayList<>(removals.stream().map(withAccess).toList());
        networks.forEach(step -> changes.add(step.change()));
        data.stream().filter(step -> !step.data().external()).forEach(step -> changes.add(step.change()));
        services.forEach(step -> changes.add(withAccess.apply(step.change())));
        return changes;
    }
}
