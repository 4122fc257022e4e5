package io.skep.api.swarm;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.backend.ObjectLookup;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.ServiceJson;
import io.skep.api.volume.StackCopies;
import io.skep.api.volume.VolumeSurveyor;
import io.skep.control.model.Lookups;
import io.skep.control.model.StackUpdates;
import io.skep.control.update.KeptCopies;
import io.skep.control.update.StackHistory;
import io.skep.control.update.UpdateText;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.ChangeStackUpdate.RollBack;
import io.skep.wire.Command;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StartStackUpdate;
import io.skep.wire.VolumeSurvey;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;

/** Starts, undoes and lists the deployments of stacks. */
public final class StackUpdateEndpoints {
    private static final int SAFE_SERVICES_MAX = 200;

    /** A stack that has passed its dry run is not too large. */
    private static final int PLAIN_SERVICES_MAX = StackCheckEndpoints.OBJECTS_MAX;

    private final ClusterProvider clusterProvider;
    private final VolumeSurveyor surveyor;

    public StackUpdateEndpoints(ClusterProvider clusterProvider, VolumeSurveyor surveyor) {
        this.clusterProvider = clusterProvider;
        this.surveyor = surveyor;
    }

    public void addTo(Router router) {
        router.add("GET", "/skep/stack-updates", this::list);
        router.add("GET", "/skep/stack-updates/{id}", this::show);
        router.add("POST", "/skep/stacks/{name}/updates", this::start);
        router.add("GET", "/skep/stacks/{name}/history", this::history);
        // A path of its own, because earlier releases would ignore its fields and restore the data.
        router.add("POST", "/skep/stacks/{name}/rollbacks", this::rollBack);
        router.add("POST", "/skep/stacks/{name}/rollback", this::rollBackData);
        router.add("POST", "/skep/stacks/{name}/cancel", this::cancel);
    }

    private Reply list(Call call) {
        ClusterState state = clusterProvider.cluster().read();
        List<StackUpdate> updates = call.query("stack").isEmpty()
                ? state.stackUpdates().values().stream()
                        .sorted(Comparator.comparingLong((StackUpdate update) ->
                                        update.getMeta().getCreatedAt().getSeconds())
                                .thenComparingLong(StackUpdate::getNumber))
                        .toList()
                : StackUpdates.history(state, call.query("stack"));
        return Reply.json(JsonOut.array(updates.reversed(), (out, update) -> write(out, state, update)));
    }

    private Reply history(Call call) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        String stack = call.path("name");
        StackHistory history = new StackHistory(state, stack);
        if (history.entries().isEmpty() && StackUpdates.services(state, stack).isEmpty()) {
            throw new ApiException(404, StackUpdates.title(stack) + " not found; see skep stack ls");
        }
        StackCopies copies = new StackCopies(clusterProvider, state, history, !call.strictFlag("quick"));
        return Reply.json(JsonOut.object(out -> {
            out.number("Current", history.current());
            out.flag("CanReturnToStart", history.specsOf(0).isPresent());
            out.array("Deployments", history.entries().reversed(), (item, update) -> {
                write(item, state, update);
                item.flag("CanReturn", history.specsOf(update.getNumber()).isPresent());
            });
            copies.write(out);
        }));
    }

    private Reply show(Call call) {
        String from = call.query("warningsFrom");
        if (!from.matches("[0-9]{0,9}")) {
            throw new ApiException(400, "invalid value for warningsFrom: expected a number");
        }
        return reply(200, call.path("id"), from.isEmpty() ? Integer.MAX_VALUE : Integer.parseInt(from));
    }

    private Reply start(Call call) throws InterruptedException {
        JsonIn in = call.json();
        boolean plain = in.flag("Plain");
        int servicesMax = plain ? PLAIN_SERVICES_MAX : SAFE_SERVICES_MAX;
        if (in.objects("Services").size() + in.texts("RemoveServices").size() > servicesMax) {
            throw new ApiException(
                    400,
                    (plain ? "a deployment" : "a safe update") + " changes at most " + servicesMax
                            + " services; split the stack");
        }
        StartStackUpdate.Builder request = StartStackUpdate.newBuilder()
                .setOrigin(in.text("Origin"))
                .setKey(in.text("Key"))
                .addAllRemoveServices(in.texts("RemoveServices"));
        request.getTimeoutBuilder().setSeconds(in.number("TimeoutSeconds"));
        if (plain) {
            request.setPlain(true)
                    .setDetached(in.flag("Detached"))
                    .setKeepFailed(in.flag("KeepFailed"))
                    .addAllKeepFailedServices(in.texts("KeepFailedServices"));
        } else if (in.flag("KeepFailed") || !in.texts("KeepFailedServices").isEmpty()) {
            throw new ApiException(400, "a safe update is always undone if it fails; set Plain, or omit KeepFailed");
        }
        in.ifObject(
                "Objects",
                objects -> request.getObjectsBuilder()
                        .addAllCreatedIds(objects.texts("Created"))
                        .addAllReplacedIds(objects.texts("Replaced")));
        ClusterState state = clusterProvider.cluster().read();
        VolumeSurvey survey = VolumeSurvey.getDefaultInstance();
        for (JsonIn service : in.objects("Services")) {
            ServiceSpec.Builder spec = ServiceJson.readSpec(service.object("Spec"), call.version()).toBuilder();
            Service current = Objects.requireNonNullElse(
                    state.services().byName(spec.getAnnotations().getName()), Service.getDefaultInstance());
            resolve(state, spec, current, service.text("RegistryAuth"));
            request.addServices(spec);
            survey = merged(
                    survey, surveyor.forService(current.getId(), spec.build()).survey());
        }
        VolumeSurvey complete = survey;
        return reply(
                201,
                clusterProvider
                        .execute(command ->
                                change(call, command.setVolumeSurvey(complete)).setStart(request))
                        .getId(),
                0);
    }

    /** As in a service update, networks may be named, and a service keeps its credentials unless it gets new ones. */
    private static void resolve(ClusterState state, ServiceSpec.Builder spec, Service current, String registryAuth) {
        Stream.concat(spec.getNetworksBuilderList().stream(), spec.getTaskBuilder().getNetworksBuilderList().stream())
                .forEach(network -> network.setTarget(ObjectLookup.find(state, Kind.NETWORK, network.getTarget())
                        .getId()));
        String auth = registryAuth.isEmpty()
                ? current.getSpec().getTask().getContainer().getPullOptions().getRegistryAuth()
                : registryAuth;
        if (!auth.isEmpty()) {
            spec.getTaskBuilder().getContainerBuilder().getPullOptionsBuilder().setRegistryAuth(auth);
        }
    }

    /** Services that share a volume report the same copies, which must not count twice. */
    private static VolumeSurvey merged(VolumeSurvey one, VolumeSurvey other) {
        VolumeSurvey both = one.toBuilder().mergeFrom(other).build();
        return VolumeSurvey.newBuilder()
                .addAllNodeIds(new LinkedHashSet<>(both.getNodeIdsList()))
                .addAllCopies(new LinkedHashSet<>(both.getCopiesList()))
                .addAllPaths(new LinkedHashSet<>(both.getPathsList()))
                .addAllRemembered(new LinkedHashSet<>(both.getRememberedList()))
                .build();
    }

    private Reply rollBack(Call call) {
        JsonIn in = call.json();
        RollBack.Builder request =
                RollBack.newBuilder().setSpecsOnly(!in.flag("Data")).putAllRegistryAuths(in.map("RegistryAuths"));
        if (in.number("To") < 0) {
            throw new ApiException(400, "invalid value for To: expected the number of a deployment");
        } else if (in.has("To")) {
            request.setTo(in.number("To"));
        }
        return submit(call, request, in);
    }

    private Reply rollBackData(Call call) {
        return submit(call, RollBack.newBuilder(), call.json());
    }

    private Reply submit(Call call, RollBack.Builder request, JsonIn in) {
        request.getTimeoutBuilder().setSeconds(in.number("TimeoutSeconds"));
        String id = clusterProvider
                .execute(command -> change(call, command).setRollBack(request))
                .getId();
        return id.isEmpty() ? Reply.json(JsonOut.object(_ -> {})) : reply(201, id);
    }

    private Reply cancel(Call call) {
        boolean abandon = call.strictFlag("abandon");
        return reply(
                200,
                clusterProvider
                        .execute(command ->
                                change(call, command).getCancelBuilder().setForce(abandon))
                        .getId());
    }

    private static ChangeStackUpdate.Builder change(Call call, Command.Builder command) {
        return command.getChangeStackUpdateBuilder().setStack(call.path("name"));
    }

    private Reply reply(int status, String id) {
        return reply(status, id, Integer.MAX_VALUE);
    }

    /** @param warningsFrom the number of changed services whose warnings the client already has */
    private Reply reply(int status, String id, int warningsFrom) {
        ClusterState state = clusterProvider.cluster().read();
        StackUpdate update = Lookups.require(state, Kind.STACK_UPDATE, id);
        return Reply.json(status, JsonOut.object(out -> {
            write(out, state, update);
            out.object(
                    "Warnings",
                    byName -> update.getAppliedList().stream()
                            .skip(warningsFrom)
                            .map(state.services()::byName)
                            .filter(service ->
                                    service != null && update.getRequest().getPlain())
                            .forEach(service ->
                                    byName.texts(DisplayFormat.serviceName(service), warnings(state, service))));
        }));
    }

    private static List<String> warnings(ClusterState state, Service service) {
        Transaction before = new Transaction(state, Instant.EPOCH);
        if (service.hasPreviousSpec()) {
            before.put(
                    Kind.SERVICE,
                    service.toBuilder().setSpec(service.getPreviousSpec()).build());
        } else {
            before.remove(Kind.SERVICE, service.getId());
        }
        return ServiceEndpoints.warnings(before.state(), state, service);
    }

    private static void write(JsonOut out, ClusterState state, StackUpdate update) {
        List<String> stopped = StackUpdates.services(state, update.getStack()).stream()
                .filter(Service::getStopped)
                .map(DisplayFormat::serviceName)
                .toList();
        if (!stopped.isEmpty()) {
            out.textsOrNull("StoppedServices", stopped);
        }
        out.text("ID", update.getId());
        out.text("Stack", update.getStack());
        out.number("Number", update.getNumber());
        out.text("Origin", update.getRequest().getOrigin());
        out.text("Key", update.getRequest().getKey());
        out.text("Undoes", update.getUndoes());
        out.text("User", update.getCaller().getName());
        out.text("Phase", update.getPhase().name().toLowerCase(Locale.ROOT));
        out.text("Status", UpdateText.status(update));
        out.texts("Details", UpdateText.details(state, update));
        out.flag("Finished", update.hasFinishedAt());
        out.flag("ProtectsData", update.getProtectsData());
        out.time("StartedAt", update.getMeta().getCreatedAt());
        out.text("FinishedAt", update.hasFinishedAt() ? JsonOut.timeText(update.getFinishedAt()) : "");
        out.texts("Services", update.getServicesList());
        out.flag("Plain", update.getRequest().getPlain());
        out.flag("First", update.getFirst());
        out.texts("Applied", update.getAppliedList());
        Set<String> pending = new LinkedHashSet<>(update.getServicesList());
        update.getAppliedList().forEach(pending::remove);
        out.texts("Pending", pending);
        out.texts("KeptServices", update.getKeptServicesList());
        out.text("KeptReason", update.getKeptReason());
        out.texts("Notes", update.getNotesList());
        out.texts("Volumes", update.getVolumesList());
        out.texts("KeptVolumes", UpdateText.keptVolumes(update));
        out.flag("CanRollBackData", KeptCopies.exists(update));
        out.text("CopyEnd", update.getCopyEnd());
        out.texts("UnrestoredVolumes", update.getUnrestoredVolumesList());
        out.texts("Changes", update.getChangesList());
        if (update.hasReturnsTo()) {
            out.number("ReturnsTo", update.getReturnsTo());
        }
        out.text("Error", update.getError());
        out.text("RestartError", update.getRestartError());
        out.text("FailedService", update.getFailedService());
        out.text("FailedTask", update.getFailedTaskId());
    }
}
