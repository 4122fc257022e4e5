package io.skep.api.swarm;

import io.skep.api.backend.WideningGuard;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.Router.InputMode;
import io.skep.api.http.TypedCall;
import io.skep.api.json.ServiceJson;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.None;
import io.skep.apitypes.service.RunState;
import io.skep.apitypes.stack.CopyEndCode;
import io.skep.apitypes.stack.DeploymentHistory;
import io.skep.apitypes.stack.DeploymentRequest;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.apitypes.stack.StackDeployment.Phase;
import io.skep.apitypes.stack.StackRollbackRequest;
import io.skep.common.Times;
import io.skep.control.deployment.update.DataExposure;
import io.skep.control.deployment.update.KeptCopies;
import io.skep.control.deployment.update.StackHistory;
import io.skep.control.deployment.update.UpdateText;
import io.skep.control.model.DeploymentPolicies;
import io.skep.control.model.Lookups;
import io.skep.control.model.StackUpdates;
import io.skep.manager.DryRun;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.operations.volume.StackCopies;
import io.skep.operations.volume.VolumeSurveyor;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.ChangeStackUpdate.RollBack;
import io.skep.wire.Command;
import io.skep.wire.DeploymentPolicy;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StartStackUpdate;
import io.skep.wire.VolumeSurvey;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Starts, undoes and lists the deployments of stacks. */
public final class StackUpdateEndpoints {
    private static final int SAFE_SERVICES_MAX = 200;

    private final ClusterProvider clusterProvider;
    private final VolumeSurveyor surveyor;
    private final StackSourceEndpoints sources;

    public StackUpdateEndpoints(
            ClusterProvider clusterProvider, VolumeSurveyor surveyor, StackSourceEndpoints sources) {
        this.sources = sources;
        this.clusterProvider = clusterProvider;
        this.surveyor = surveyor;
    }

    public void addTo(Router router) {
        router.add(DeploymentRoutes.LIST, call -> list(call.query().stack()));
        router.add(
                DeploymentRoutes.INSPECT,
                call -> show(call.path("id"), call.query().warningsFrom()));
        router.add(DeploymentRoutes.START, call -> start(call.raw(), call.body()));
        router.add(
                DeploymentRoutes.HISTORY,
                call -> history(call.path("name"), call.strictQuery().quick()));
        router.add(DeploymentRoutes.ROLL_BACK, InputMode.WHOLE, this::rollBack);
        router.add(DeploymentRoutes.PREVIEW_ROLLBACK, call -> previewRollback(call.raw(), call.strictQuery()));
        router.add(
                DeploymentRoutes.CANCEL,
                call -> cancel(call.raw(), call.strictQuery().abandon()));
    }

    private List<StackDeployment> list(String stack) {
        ClusterState state = clusterProvider.cluster().read();
        List<StackUpdate> updates = stack.isEmpty()
                ? state.stackUpdates().values().stream()
                        .sorted(Comparator.comparingLong((StackUpdate update) ->
                                        update.getMeta().getCreatedAt().getSeconds())
                                .thenComparingLong(StackUpdate::getNumber))
                        .toList()
                : StackUpdates.history(state, stack);
        return updates.reversed().stream()
                .filter(update -> !StackUpdates.isDirect(update))
                .map(update -> describe(state, update, null, null))
                .toList();
    }

    private DeploymentHistory history(String stack, boolean quick) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        StackHistory history = new StackHistory(state, stack);
        if (history.entries().isEmpty() && StackUpdates.services(state, stack).isEmpty()) {
            throw new ApiException(404, StackUpdates.title(stack) + " not found; see skep stack ls");
        }
        StackCopies copies = new StackCopies(clusterProvider, state, history, !quick);
        return new DeploymentHistory(
                history.current(),
                history.specsOf(0).isPresent(),
                history.beforeLastEdit().orElse(null),
                history.entries().reversed().stream()
                        .map(update -> describe(
                                state,
                                update,
                                null,
                                history.specsOf(update.getNumber()).isPresent()))
                        .toList(),
                copies.list(),
                copies.warnings(),
                describe(DeploymentPolicies.ofStack(history.entries())));
    }

    private static DeploymentHistory.Policy describe(DeploymentPolicy policy) {
        return new DeploymentHistory.Policy(
                policy.getCopiesIfCheap(),
                policy.getKeepsFailed(),
                policy.getPullsFirst(),
                policy.getProceedsWhenReady(),
                policy.getServesEarly(),
                policy.getKeepsUserStops());
    }

    private StackDeployment show(String id, String from) {
        if (!from.matches("[0-9]{0,9}")) {
            throw new ApiException(400, "invalid value for warningsFrom: expected a number");
        }
        return read(id, from.isEmpty() ? Integer.MAX_VALUE : Integer.parseInt(from));
    }

    private StackDeployment start(Call call, DeploymentRequest in) throws InterruptedException {
        if (!in.plain() && in.services().size() + in.removeServices().size() > SAFE_SERVICES_MAX) {
            throw new ApiException(
                    400, "a safe update changes at most " + SAFE_SERVICES_MAX + " services; split the stack");
        }
        StartStackUpdate.Builder request = StartStackUpdate.newBuilder()
                .setOrigin(in.origin())
                .setKey(in.key())
                .setCopyIfCheap(in.copyIfCheap())
                .setCopyBeforeImage(in.copyBeforeImage())
                .addAllRemoveServices(in.removeServices());
        request.getTimeoutBuilder().setSeconds(in.timeoutSeconds());
        if (in.plain()) {
            request.setPlain(true)
                    .setDetached(in.detached())
                    .setKeepFailed(in.keepFailed())
                    .addAllKeepFailedServices(in.keepFailedServices());
        } else if (in.keepFailed() || !in.keepFailedServices().isEmpty()) {
            throw new ApiException(400, "a safe update is always undone if it fails; set Plain, or omit KeepFailed");
        }
        if (in.source() != null) {
            request.setSource(sources.toRequest(call.path("name"), in.source()));
        }
        if (in.objects() != null) {
            request.getObjectsBuilder().addAllCreatedIds(in.objects().created());
        }
        ClusterState state = clusterProvider.cluster().read();
        VolumeSurveyor.Result volumes = VolumeSurveyor.Result.NONE;
        for (DeploymentRequest.Service service : in.services()) {
            JsonIn json = JsonIn.of("Services[" + request.getServicesCount() + "].Spec", service.spec());
            ServiceSpec.Builder spec = ServiceJson.readSpec(json, call.version()).toBuilder();
            Service current = Objects.requireNonNullElse(
                    state.services().byName(spec.getAnnotations().getName()), Service.getDefaultInstance());
            resolve(state, spec, current, service.registryAuth());
            request.addServices(spec);
            if (service.state() != null) {
                request.putStates(spec.getAnnotations().getName(), action(service.state()));
            }
            volumes = volumes.plus(surveyor.forService(current.getId(), spec.build()));
        }
        VolumeSurvey complete = volumes.survey();
        return read(
                WideningGuard.execute(
                                clusterProvider,
                                call,
                                command -> change(call, command.setVolumeSurvey(complete))
                                        .setStart(request))
                        .result()
                        .getId(),
                0);
    }

    private static ChangeServiceState.Action action(RunState state) {
        return switch (state) {
            case RUNNING -> ChangeServiceState.Action.START;
            case STOPPED -> ChangeServiceState.Action.CREATE;
            case DOWN -> ChangeServiceState.Action.DOWN;
            case UNKNOWN -> throw new ApiException(400, "invalid value for State: expected running, stopped or down");
        };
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

    private Reply rollBack(TypedCall<None, StackRollbackRequest, StackDeployment> call) {
        StackRollbackRequest in = call.body();
        RollBack.Builder request = RollBack.newBuilder()
                .setSpecsOnly(!in.data())
                .putAllRegistryAuths(in.registryAuths())
                .setRejectsImages(in.rejectImages());
        if (in.to() != null && in.to() < 0) {
            throw new ApiException(400, "invalid value for To: expected the number of a deployment");
        } else if (in.to() != null) {
            request.setTo(in.to());
        }
        request.getTimeoutBuilder().setSeconds(in.timeoutSeconds());
        String id = WideningGuard.execute(
                        clusterProvider,
                        call.raw(),
                        command -> change(call.raw(), command).setRollBack(request))
                .result()
                .getId();
        return id.isEmpty() ? Reply.json(JsonOut.of(None.NONE)) : call.reply(read(id, Integer.MAX_VALUE));
    }

    private List<StackDeployment> previewRollback(Call call, StackRollbackRequest.Query query) {
        Command.Builder command = Command.newBuilder();
        RollBack.Builder request = change(call, command).getRollBackBuilder().setSpecsOnly(!query.data());
        if (!query.to().matches("[0-9]{0,18}")) {
            throw new ApiException(400, "invalid value for to: expected the number of a deployment");
        } else if (!query.to().isEmpty()) {
            request.setTo(Long.parseLong(query.to()));
        }
        DryRun run = clusterProvider.cluster().dryRun(clusterProvider.cluster().now());
        ClusterState before = run.state();
        String id = run.execute(command.build()).getId();
        if (id.isEmpty()) {
            return List.of();
        }
        StackUpdate rollback = Lookups.require(run.state(), Kind.STACK_UPDATE, id);
        return List.of(describe(run.state(), rollback, null, null, DataExposure.ofRollback(before, rollback)));
    }

    private StackDeployment cancel(Call call, boolean abandon) {
        String id = WideningGuard.execute(
                        clusterProvider,
                        call,
                        command -> change(call, command).getCancelBuilder().setForce(abandon))
                .result()
                .getId();
        return read(id, Integer.MAX_VALUE);
    }

    private static ChangeStackUpdate.Builder change(Call call, Command.Builder command) {
        return command.getChangeStackUpdateBuilder().setStack(call.path("name"));
    }

    /** @param warningsFrom the number of changed services whose warnings the client already has */
    private StackDeployment read(String id, int warningsFrom) {
        ClusterState state = clusterProvider.cluster().read();
        StackUpdate update = Lookups.require(state, Kind.STACK_UPDATE, id);
        Map<String, List<String>> warnings = new LinkedHashMap<>();
        update.getAppliedList().stream()
                .skip(warningsFrom)
                .map(state.services()::byName)
                .filter(service -> service != null && update.getRequest().getPlain())
                .forEach(service -> warnings.put(DisplayFormat.serviceName(service), warnings(state, service)));
        return describe(state, update, warnings, null);
    }

    private List<String> warnings(ClusterState state, Service service) {
        Transaction before = new Transaction(state, Instant.EPOCH);
        if (service.hasPreviousSpec()) {
            before.put(
                    Kind.SERVICE,
                    service.toBuilder().setSpec(service.getPreviousSpec()).build());
        } else {
            before.remove(Kind.SERVICE, service.getId());
        }
        return ServiceEndpoints.warnings(
                before.state(), state, surveyor.dataChanges().state(), service);
    }

    static StackDeployment describe(
            ClusterState state,
            StackUpdate update,
            @Nullable Map<String, List<String>> warnings,
            @Nullable Boolean canReturn) {
        return describe(state, update, warnings, canReturn, List.of());
    }

    private static StackDeployment describe(
            ClusterState state,
            StackUpdate update,
            @Nullable Map<String, List<String>> warnings,
            @Nullable Boolean canReturn,
            List<String> exposedServices) {
        List<String> stopped = StackUpdates.services(state, update.getStack()).stream()
                .filter(Service::getStopped)
                .map(DisplayFormat::serviceName)
                .toList();
        Set<String> pending = new LinkedHashSet<>(update.getServicesList());
        update.getAppliedList().forEach(pending::remove);
        return new StackDeployment(
                stopped,
                update.getId(),
                update.getStack(),
                update.getNumber(),
                update.getRequest().getOrigin(),
                update.getRequest().getKey(),
                update.getUndoes(),
                update.getCaller().getName(),
                phase(update.getPhase()),
                UpdateText.status(update),
                UpdateText.details(state, update),
                update.hasFinishedAt(),
                update.getProtectsData(),
                Times.of(update.getMeta().getCreatedAt()),
                update.hasFinishedAt() ? JsonOut.timeText(update.getFinishedAt()) : "",
                update.getServicesList(),
                update.getRequest().getPlain(),
                StackUpdates.isDirect(update),
                StackUpdates.isEdit(update),
                update.getFirst(),
                update.getAppliedList(),
                List.copyOf(pending),
                update.getKeptServicesList(),
                update.getKeptReason(),
                notes(update),
                update.getVolumesList(),
                UpdateText.keptVolumes(state, update),
                KeptCopies.exists(update),
                update.getCopyEnd(),
                CopyEndCode.ofStored(update.getCopyEnd()),
                update.getUnrestoredVolumesList(),
                update.getChangesList(),
                isUndone(update) ? List.of() : update.getExposureChangesList(),
                update.hasReturnsTo() ? update.getReturnsTo() : null,
                update.getError(),
                update.getRestartError(),
                update.getFailedService(),
                update.getFailedTaskId(),
                warnings,
                canReturn,
                exposedServices);
    }

    /** The widenings are notes, which every client prints. */
    private static List<String> notes(StackUpdate update) {
        return Stream.concat(
                        update.getWideningsList().stream()
                                .filter(_ -> !isUndone(update))
                                .map(line -> "WARNING: " + line),
                        update.getNotesList().stream())
                .toList();
    }

    private static boolean isUndone(StackUpdate update) {
        return update.getPhase() == StackUpdate.Phase.ABORTED
                || (update.getPhase() == StackUpdate.Phase.ROLLED_BACK && update.getKeptServicesCount() == 0);
    }

    private static Phase phase(StackUpdate.Phase phase) {
        return switch (phase) {
            case WAITING -> Phase.WAITING;
            case PREPARING -> Phase.PREPARING;
            case STOPPING -> Phase.STOPPING;
            case COPYING -> Phase.COPYING;
            case STARTING -> Phase.STARTING;
            case REVERTING -> Phase.REVERTING;
            case RESTORING -> Phase.RESTORING;
            case RESTARTING -> Phase.RESTARTING;
            case SUCCEEDED -> Phase.SUCCEEDED;
            case ROLLED_BACK -> Phase.ROLLED_BACK;
            case ABORTED -> Phase.ABORTED;
            case ABANDONED -> Phase.ABANDONED;
            case FAILED -> Phase.FAILED;
            case SUPERSEDED -> Phase.SUPERSEDED;
            case UNRECOGNIZED -> Phase.UNKNOWN;
        };
    }
}
