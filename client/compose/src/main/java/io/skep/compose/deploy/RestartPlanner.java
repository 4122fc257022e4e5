package io.skep.compose.deploy;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.apitypes.service.RunState;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.StackChange.Action;
import io.skep.compose.deploy.StackPlan.DataStep;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.StackModel;
import io.skep.compose.spec.StackModel.DataKind;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Plans a restart that brings the edits of mounted files, as one on a Compose host does. It starts from the deployed
 * specs, so no edit of the Compose file takes effect.
 */
public final class RestartPlanner {
    private final StackModel stack;
    private final DataPlanner dataPlanner;
    private final Map<String, DataStep> data = new LinkedHashMap<>();
    private boolean edited;

    private RestartPlanner(StackModel stack, DataPlanner dataPlanner) {
        this.stack = stack;
        this.dataPlanner = dataPlanner;
    }

    /** Returns whether a deployed service may have a copy of a file of its project. */
    public static boolean hasFiles(JsonView service) {
        JsonView container = service.at("Spec", TASK, CONTAINER);
        return !container.list("Secrets").isEmpty()
                || !container.list("Configs").isEmpty()
                || container.list("Mounts").stream()
                        .anyMatch(mount -> !tree(mount).isEmpty());
    }

    /**
     * Returns nothing if no file of these services was edited.
     *
     * @param services as the API returns them, dependencies first
     */
    public static Optional<StackPlan> plan(
            StackApi api, StackModel stack, List<JsonView> services, ShippingOptions options, Diagnostics diagnostics)
            throws IOException {
        RestartPlanner planner = new RestartPlanner(stack, new DataPlanner(api, stack.name(), diagnostics));
        List<StackModel.Service> converted =
                services.stream().map(planner::withShipments).toList();
        StackModel restarted = ServiceSelection.only(
                new StackModel(
                        stack.name(),
                        stack.origin(),
                        List.of(),
                        List.of(),
                        converted,
                        Set.of(),
                        stack.shipments(),
                        stack.local()),
                converted.stream().map(StackModel.Service::name).collect(Collectors.toSet()));
        FileShipper files = new FileShipper(api, restarted, options, diagnostics);
        files.read(DeployedService.list(api, stack.name()).values());
        List<ServiceStep> steps = new ArrayList<>();
        for (int i = 0; i < services.size(); i++) {
            steps.add(planner.step(
                    services.get(i), files.withDigests(converted.get(i).spec())));
        }
        diagnostics.requireNoErrors();
        return planner.edited
                ? Optional.of(new StackPlan(
                        stack.name(),
                        List.of(),
                        List.of(),
                        List.copyOf(planner.data.values()),
                        steps,
                        files.uploads(),
                        List.of(),
                        List.of(),
                        List.of(),
                        null))
                : Optional.empty();
    }

    /**
     * Returns a deployed service whose shipped mounts name their shipments, where the files still have the same mount.
     */
    private StackModel.Service withShipments(JsonView service) {
        JsonView spec = service.at("Spec");
        String name = spec.text("Name");
        List<JsonView> wanted = stack.services().stream()
                .filter(each -> each.name().equals(name))
                .flatMap(each -> mounts(new JsonView(each.spec())).stream())
                .filter(mount -> !tree(mount).isEmpty())
                .toList();
        List<JsonView> deployed = mounts(spec);
        List<JsonView> unversioned = mounts(FileShipper.withoutDigests(spec));
        List<Object> mounts = new ArrayList<>();
        for (int i = 0; i < deployed.size(); i++) {
            JsonView mount = deployed.get(i);
            String source = unversioned.get(i).text("Source");
            Optional<JsonView> same = wanted.stream()
                    .filter(each -> !tree(mount).isEmpty()
                            && each.text("Source").equals(source)
                            && each.text("Target").equals(mount.text("Target"))
                            && (each.flag("ReadOnly") == mount.flag("ReadOnly")))
                    .findFirst();
            mounts.add(
                    same.isEmpty()
                            ? mount.fields()
                            : SpecEdits.with(
                                    mount.fields(),
                                    same.get().texts("VolumeOptions", "Labels"),
                                    "VolumeOptions",
                                    "Labels"));
        }
        return new StackModel.Service(
                name, stack.origin(), SpecEdits.with(spec.fields(), mounts, TASK, CONTAINER, "Mounts"), null);
    }

    private ServiceStep step(JsonView service, Map<String, Object> spec) throws IOException {
        JsonView deployed = service.at("Spec");
        edited |= !mounts(deployed).equals(mounts(new JsonView(spec)));
        for (DataKind kind : DataKind.values()) {
            for (JsonView reference : deployed.list(TASK, CONTAINER, kind.field("s"))) {
                addData(kind, reference.text(kind.field("Name")), reference.text(kind.field("ID")));
            }
        }
        return new ServiceStep(
                service.text("ID"),
                SpecEdits.with(spec, deployed.number(TASK, "ForceUpdate") + 1, TASK, "ForceUpdate"),
                "",
                new StackChange(
                        "service", deployed.text("Name"), Action.UPDATE, List.of(), List.of(deployed.text("Name"))),
                RunState.of(service),
                RunState.RUNNING);
    }

    private void addData(DataKind kind, String name, String deployedId) throws IOException {
        Optional<StackModel.Data> file = stack.data().stream()
                .filter(each -> each.kind() == kind && each.name().equals(name) && !each.external())
                .filter(each -> !each.origin().get("content").isPresent()
                        && !each.origin().get("environment").isPresent())
                .findFirst();
        // Any other object counts as external, which leaves its content alone.
        DataStep step = dataPlanner.plan(file.orElse(new StackModel.Data(kind, name, stack.origin(), true, Map.of())));
        edited |= file.isPresent() && (step.rotate() || !step.id().equals(deployedId));
        data.put(kind + " " + name, step);
    }

    private static List<JsonView> mounts(JsonView spec) {
        return spec.list(TASK, CONTAINER, "Mounts");
    }

    private static String tree(JsonView mount) {
        return mount.text("VolumeOptions", "Labels", SkepLabel.FILES.key());
    }
}
