package io.skep.compose.deploy;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;
import static java.util.Objects.requireNonNullElse;

import io.skep.apitypes.service.RunState;
import io.skep.apitypes.stack.StackCheckRequest;
import io.skep.apitypes.stack.StackCheckResult;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.apitypes.volume.StackDataRoutes;
import io.skep.apitypes.volume.UsedData;
import io.skep.apitypes.volume.VolumePolicyStatus;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.compose.deploy.StackChange.Action;
import io.skep.compose.deploy.StackChange.Field;
import io.skep.compose.deploy.StackPlan.DataStep;
import io.skep.compose.deploy.StackPlan.NetworkStep;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.StackModel;
import io.skep.compose.spec.StackModel.DataKind;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Plans a deployment without changing the cluster. A manager runs the steps as a dry run, so the plan is checked by the
 * same validation and access rules as the real requests, and the manager decides which tasks a change replaces.
 */
public final class StackPlanner {

    /** Placeholder content for the dry run. The real sizes have already been checked. */
    private static final String ONE_BYTE = "AA==";

    private final StackApi api;
    private final StackModel stack;
    private final DeployOptions options;
    private final Diagnostics diagnostics;
    private final ImageResolver images;
    private final FileShipper files;
    private final ImageVolumes imageVolumes;

    private record Candidate(
            StackModel.Service service, JsonView deployed, Map<String, Object> spec, String registryAuth) {}

    public StackPlanner(StackApi api, StackModel stack, DeployOptions options, Diagnostics diagnostics) {
        this.api = api;
        this.stack = stack;
        this.options = options;
        this.diagnostics = diagnostics;
        this.images = new ImageResolver(api, stack, options, diagnostics);
        this.imageVolumes = new ImageVolumes(api, stack.name(), options, diagnostics);
        this.files = new FileShipper(api, stack, options.shipping(), diagnostics);
    }

    /** Reads the cluster state that the conversion of a stack's files depends on. */
    public static DeployedStack deployed(StackApi api, String stack) throws IOException {
        Map<String, JsonView> specs = new HashMap<>();
        for (JsonView service : api.get(
                        "/services" + ApiRequest.filters(Map.of("label", List.of(StackLabels.NAMESPACE + "=" + stack))))
                .list()) {
            specs.put(service.text("Spec", "Name"), service.at("Spec"));
        }
        VolumePolicyStatus policy = api.call(VolumeRoutes.POLICY.at());
        return new DeployedStack(specs, pinnedByPolicy(policy), earlier(api, stack, policy));
    }

    private static DeployedStack.Earlier earlier(StackApi api, String stack, VolumePolicyStatus policy)
            throws IOException {
        UsedData used = api.call(StackDataRoutes.LIST.at().withQuery(new UsedData.Query(stack)));
        return new DeployedStack.Earlier(
                policy.volumes().stream()
                        .filter(volume -> !volume.node().isEmpty())
                        .map(volume -> volume.name())
                        .collect(Collectors.toSet()),
                used.mounts().stream()
                        .filter(mount -> mount.status() == UsedData.Status.CURRENT)
                        .toList(),
                used.converted());
    }

    private static Set<String> pinnedByPolicy(VolumePolicyStatus policy) {
        return policy.policy() == VolumePolicyStatus.Policy.PINNED
                ? policy.volumes().stream().map(volume -> volume.name()).collect(Collectors.toSet())
                : Set.of();
    }

    /** Plans as if each build produced the currently deployed image. */
    public StackPlan planBeforeBuilds() throws IOException {
        return plan(Map.of(), true);
    }

    /**
     * Plans with these built images, by the name of their service. Other services with a build use their {@code image},
     * or keep the deployed one.
     *
     * @throws io.skep.compose.file.ComposeException if the cluster would reject a step
     */
    public StackPlan plan(Map<String, ServiceImage> built) throws IOException {
        return plan(built, false);
    }

    private StackPlan plan(Map<String, ServiceImage> built, boolean beforeBuilds) throws IOException {
        Map<String, DeployedService> deployed = DeployedService.list(api, stack.name());
        files.read(deployed.values());
        List<StackChange> removals = removals(deployed.keySet());
        List<NetworkStep> networks = NetworkPlanner.plan(api, stack, options.composeStops(), diagnostics);
        DataPlanner dataPlanner = new DataPlanner(api, stack.name(), diagnostics);
        Map<String, DataStep> data = new LinkedHashMap<>();
        for (StackModel.Data object : stack.data()) {
            data.put(object.kind().word() + " " + object.name(), dataPlanner.plan(object));
        }
        Map<String, Map<String, String>> nearLabels = new SocketPlanner(api, stack, deployed, diagnostics).plan();
        List<Candidate> candidates = new ArrayList<>();
        for (StackModel.Service service : stack.services()) {
            DeployedService current = deployed.get(service.name());
            JsonView now = current == null ? JsonView.EMPTY : current.service();
            ServiceImage image = built.get(service.name());
            candidates.add(candidate(
                    service,
                    now,
                    image != null ? image : image(service, now.at("Spec"), beforeBuilds),
                    nearLabels.getOrDefault(service.name(), Map.of()),
                    options.composeStops(),
                    ProjectLabels.areWanted(service.name(), deployed, options.composeStops())));
        }
        diagnostics.requireNoErrors();

        StackCheckResult dryRun = dryRun(removals, networks, data, candidates);
        List<StackCheckResult.Service> results = dryRun.services();
        List<ServiceStep> services = new ArrayList<>();
        for (int i = 0; i < candidates.size(); i++) {
            Candidate candidate = candidates.get(i);
            DeployedService current = deployed.get(candidate.service().name());
            services.add(current == null ? creation(candidate) : update(candidate, current, results.get(i), data));
        }
        StackPlan plan = new StackPlan(
                stack.name(),
                removals,
                networks,
                List.copyOf(data.values()),
                services,
                files.uploads(),
                Stream.concat(
                                DataWarnings.report(stack, dryRun, diagnostics).stream(),
                                imageVolumes.leftData().stream())
                        .toList(),
                dryRun.exposureChanges(),
                dryRun.widenings(),
                null);
        return plan.withSource(new SourcePlanner(stack, plan, diagnostics).plan(api));
    }

    private List<StackChange> removals(Set<String> deployed) {
        Set<String> wanted =
                stack.services().stream().map(StackModel.Service::name).collect(Collectors.toSet());
        List<String> orphans = deployed.stream()
                .filter(name ->
                        !wanted.contains(name) && !stack.inactiveServices().contains(name))
                .sorted()
                .toList();
        if (!options.prune() && !orphans.isEmpty()) {
            diagnostics.note(
                    stack.origin(),
                    "the stack also has " + String.join(", ", orphans)
                            + ", which the files lack; --prune removes such services");
        }
        return options.prune()
                ? orphans.stream()
                        .map(name -> new StackChange("service", name, Action.REMOVE))
                        .toList()
                : List.of();
    }

    private ServiceImage image(StackModel.Service service, JsonView deployed, boolean beforeBuilds) throws IOException {
        StackModel.Build build = service.build();
        if (build == null || (!beforeBuilds && !service.image().isEmpty())) {
            return images.resolve(service, deployed);
        }
        if (deployed.value() != null) {
            return ServiceImage.of(deployed);
        }
        if (!beforeBuilds) {
            diagnostics.error(
                    service.origin().get("build"),
                    "the image has to be built first; run skep stack deploy without --no-build, or set image");
        }
        return new ServiceImage("localhost/" + build.repository() + ":latest", List.of());
    }

    private Candidate candidate(
            StackModel.Service service,
            JsonView deployed,
            ServiceImage image,
            Map<String, String> labels,
            boolean addsRestartLabel,
            boolean addsProjectLabels)
            throws IOException {
        JsonView wanted = new JsonView(service.spec());
        JsonView current = deployed.at("Spec");
        if (current.value() != null && !DeployedService.mode(current).equals(DeployedService.mode(wanted))) {
            diagnostics.error(
                    service.origin(),
                    "a service cannot change its mode from " + DeployedService.mode(current) + " to "
                            + DeployedService.mode(wanted) + "; remove it first: skep service rm " + service.name());
        }
        String named = service.image().isEmpty() ? image.reference().split("@", 2)[0] : service.image();
        Map<String, Object> spec =
                SpecEdits.with(files.withDigests(service.spec()), named, "Labels", StackLabels.IMAGE);
        for (Map.Entry<String, String> label : labels.entrySet()) {
            spec = SpecEdits.with(spec, label.getValue(), "Labels", label.getKey());
        }
        if (!hasComposeLabel(wanted) && (current.value() == null || hasComposeLabel(current))) {
            spec = SpecEdits.with(spec, "true", "Labels", SkepLabel.COMPOSE.key());
        }
        if (RestartLabel.isIn(current) || addsRestartLabel) {
            spec = RestartLabel.addTo(spec, service);
        }
        if (addsProjectLabels) {
            spec = ProjectLabels.addTo(spec, stack.name(), service);
        }
        spec = SpecEdits.with(spec, image.reference(), TASK, CONTAINER, "Image");
        spec = SpecEdits.with(spec, current.number(TASK, "ForceUpdate"), TASK, "ForceUpdate");
        if (wanted.list(TASK, "Placement", "Platforms").isEmpty()) {
            spec = SpecEdits.with(spec, image.platforms(), TASK, "Placement", "Platforms");
        }
        spec = imageVolumes.addTo(spec, current, service.origin());
        return new Candidate(
                service,
                deployed,
                SpecEdits.inDeployedOrder(spec, current),
                options.logins().headerFor(image.reference()));
    }

    private static boolean hasComposeLabel(JsonView spec) {
        return spec.at("Labels").has(SkepLabel.COMPOSE.key());
    }

    /** Returns the response, which has one result for each service. */
    private StackCheckResult dryRun(
            List<StackChange> removals,
            List<NetworkStep> networks,
            Map<String, DataStep> data,
            List<Candidate> candidates)
            throws IOException {
        StackCheckRequest request = new StackCheckRequest(
                removals.stream().map(StackChange::name).toList(),
                networks.stream()
                        .filter(step -> step.change().action() == Action.CREATE)
                        .map(step -> new JsonView(step.network().spec()))
                        .toList(),
                creations(data, DataKind.SECRET),
                creations(data, DataKind.CONFIG),
                candidates.stream()
                        .map(each -> new StackCheckRequest.Service(
                                each.deployed().text("ID"),
                                new JsonView(SpecEdits.withIds(
                                        each.spec(),
                                        (kind, name) -> step(data, kind, name).id())),
                                each.registryAuth()))
                        .toList(),
                DataWarnings.paths(stack));
        Map<String, ComposeNode> origins = new HashMap<>();
        networks.forEach(step ->
                origins.put("network " + step.network().name(), step.network().origin()));
        data.forEach((key, step) -> origins.put(key, step.data().origin()));
        stack.services().forEach(service -> origins.put("service " + service.name(), service.origin()));

        StackCheckResult response = api.call(StackRoutes.CHECK.at().withBody(request));
        for (StackCheckResult.Rejection error : response.errors()) {
            String object = error.kind() + " " + error.name();
            diagnostics.error(
                    origins.getOrDefault(object, stack.origin()),
                    "the cluster rejects " + object + ": " + error.message());
        }
        diagnostics.requireNoErrors();
        DataWarnings.reportExternalVolumes(stack, response, options.pull() != null, diagnostics);
        diagnostics.requireNoErrors();
        return response;
    }

    private static List<JsonView> creations(Map<String, DataStep> data, DataKind kind) {
        return data.values().stream()
                .filter(step -> step.data().kind() == kind && step.id().isEmpty())
                .map(step -> new JsonView(SpecEdits.with(step.data().spec(), ONE_BYTE, "Data")))
                .toList();
    }

    private static DataStep step(Map<String, DataStep> data, DataKind kind, String name) {
        return Objects.requireNonNull(data.get(kind.word() + " " + name), name);
    }

    private ServiceStep creation(Candidate candidate) throws IOException {
        List<Field> fields = new ArrayList<>();
        fields.add(new Field("Image", "", new JsonView(candidate.spec()).text(TASK, CONTAINER, "Image")));
        fields.addAll(files.changes(candidate.service().spec(), JsonView.EMPTY));
        StackChange change = new StackChange("service", candidate.service().name(), Action.CREATE, fields, List.of());
        return new ServiceStep("", candidate.spec(), candidate.registryAuth(), change, RunState.DOWN);
    }

    private static boolean isPassiveLabel(Field field) {
        return Stream.concat(
                        Stream.of(
                                        SkepLabel.ALIASES,
                                        SkepLabel.CONTAINER_NAME,
                                        SkepLabel.NEAR,
                                        SkepLabel.NEAR_CONSTRAINTS)
                                .map(SkepLabel::key),
                        MountLabels.ALL.stream())
                .anyMatch(label -> field.path().equals("Labels." + label));
    }

    private ServiceStep update(
            Candidate candidate, DeployedService current, StackCheckResult.Service result, Map<String, DataStep> data)
            throws IOException {
        Map<String, Object> spec = candidate.spec();
        JsonView stored = requireNonNullElse(result.service(), JsonView.EMPTY);
        JsonView before = stored.at("PreviousSpec");
        JsonView after = stored.at("Spec");
        // Show the names of changed files instead of the digests of their mounts.
        List<Field> changedFiles = files.changes(candidate.service().spec(), current.spec());
        List<Field> fields = new ArrayList<>(
                changedFiles.isEmpty()
                        ? SpecDiff.between(before, after)
                        : SpecDiff.between(FileShipper.withoutDigests(before), FileShipper.withoutDigests(after)));
        fields.addAll(changedFiles);
        if (fields.isEmpty() && result.changed()) {
            fields.add(new Field(candidate.registryAuth().isEmpty() ? "Labels" : "RegistryAuth", "", "new value"));
        }
        // Any update reruns a job, so defer changes to these labels until its next run.
        if (current.isJob() && !current.isScheduled() && fields.stream().allMatch(StackPlanner::isPassiveLabel)) {
            fields.clear();
        }
        // Earlier releases did not set these labels, and what they have deployed stays up to date.
        if (fields.stream()
                .allMatch(field -> field.before().isEmpty()
                        && Stream.of(SkepLabel.CONTAINER_NAME, SkepLabel.COMPOSE_RESTART)
                                .anyMatch(label -> field.path().equals("Labels." + label.key())))) {
            fields.clear();
        }
        boolean replacesAll = false;
        for (DataKind kind : DataKind.values()) {
            for (JsonView reference : new JsonView(spec).list(TASK, CONTAINER, kind.field("s"))) {
                String name = reference.text(kind.field("Name"));
                if (step(data, kind, name).rotate()) {
                    fields.add(new Field(kind.field("s") + "." + name, "", "new version"));
                    replacesAll = true;
                }
            }
        }
        // Deploying again is how a user retries, after fixing a cause outside the files.
        if (fields.isEmpty() && current.updateState().endsWith("paused")) {
            fields.add(new Field("UpdateStatus", current.updateState(), "updating"));
        } else if (fields.isEmpty() && current.hasGivenUp()) {
            fields.add(new Field("Tasks", "failed", "started again"));
            spec = SpecEdits.with(spec, current.spec().number(TASK, "ForceUpdate") + 1, TASK, "ForceUpdate");
            replacesAll = true;
        }
        // A service that Docker or an earlier release has deployed stays up to date for as long as it works.
        if (!hasComposeLabel(new JsonView(spec)) && (!fields.isEmpty() || current.needsComposeBehaviour())) {
            fields.add(new Field("Labels." + SkepLabel.COMPOSE.key(), "", "true"));
            spec = SpecEdits.with(spec, "true", "Labels", SkepLabel.COMPOSE.key());
        }
        List<String> restarted = fields.isEmpty()
                ? List.of()
                : requireNonNullElse(replacesAll ? result.tasks() : result.replacedTasks(), List.of());
        for (String target : requireNonNullElse(result.discardedVolumes(), List.<String>of())) {
            diagnostics.note(
                    candidate.service().origin(),
                    "the update discards the data in " + target
                            + ", a volume that only the image declares; list that path in"
                            + " the label io.skep.backup.mounts to keep it, or in io.skep.backup.disposable");
        }
        Action action = fields.isEmpty() ? Action.UNCHANGED : Action.UPDATE;
        if (action == Action.UPDATE
                && current.isJob()
                && new JsonView(spec).text("Labels", SkepLabel.SCHEDULE.key()).isBlank()) {
            fields.add(new Field("Job", "", "runs again"));
        }
        StackChange change = new StackChange("service", candidate.service().name(), action, fields, restarted);
        return new ServiceStep(
                candidate.deployed().text("ID"),
                spec,
                candidate.registryAuth(),
                change,
                RunState.of(current.service()));
    }
}
