package io.skep.api.swarm;

import io.skep.api.backend.WideningGuard;
import io.skep.api.http.Call;
import io.skep.api.http.Filters;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.ServiceJson;
import io.skep.apitypes.ApiException;
import io.skep.backup.mount.MountCoverage;
import io.skep.common.image.UpdatedImages;
import io.skep.common.label.SkepLabel;
import io.skep.control.command.LabelSpelling;
import io.skep.control.data.ledger.DataPlacementWarnings;
import io.skep.control.data.pin.VolumeWarnings;
import io.skep.control.data.volume.KeptImageVolumes;
import io.skep.control.deployment.image.WatchedService;
import io.skep.control.model.ComposeBehaviour;
import io.skep.control.model.HostOptionResolver;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.network.exposure.ExposureWarnings;
import io.skep.control.network.proxy.ProxyResolver;
import io.skep.control.status.explain.BackupExclusions;
import io.skep.control.status.explain.UnservedPorts;
import io.skep.control.status.explain.WindowsWarnings;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.operations.volume.VolumeSurveyor;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CommandResult;
import io.skep.wire.ContainerSpec;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.RemoveServiceRequest;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateServiceRequest;
import io.skep.wire.UpdateStatus;
import io.skep.wire.Version;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** {@code /services}, except their logs. */
public final class ServiceEndpoints {
    private static final String REGISTRY_AUTH = "X-Registry-Auth";

    private final ClusterProvider clusterProvider;
    private final VolumeSurveyor surveyor;

    public ServiceEndpoints(ClusterProvider clusterProvider, VolumeSurveyor surveyor) {
        this.clusterProvider = clusterProvider;
        this.surveyor = surveyor;
    }

    public void addTo(Router router) {
        router.add("GET", "/services", this::list);
        router.add("GET", "/services/{id}", this::inspect);
        router.add("POST", "/services/create", this::create);
        router.add("POST", "/services/{id}/update", this::update);
        router.add("DELETE", "/services/{id}", this::remove);
        new ServiceStateEndpoints(clusterProvider, surveyor).addTo(router);
    }

    private Reply list(Call call) {
        Filters filters = call.filters("id", "label", "mode", "name", "runtime");
        boolean withProgress = !call.version().before(1, 41) && call.flag("status");
        ClusterState state = clusterProvider.cluster().read();
        List<Service> services = ObjectLookup.list(
                state,
                Kind.SERVICE,
                service -> filters.matchesPrefix("id", service.getId())
                        && filters.matchesPrefix(
                                "name", service.getSpec().getAnnotations().getName())
                        && filters.matchesLabels(
                                "label", service.getSpec().getAnnotations().getLabelsMap())
                        && filters.matchesExactly("mode", mode(service.getSpec()))
                        && filters.matchesExactly("runtime", runtime(service.getSpec())));
        return Reply.json(JsonOut.array(
                services,
                (out, service) -> ServiceJson.write(
                        out, withIdleStatus(service), withProgress ? taskCounts(state, service) : null)));
    }

    /**
     * Marks the update of a scheduled job or a stopped service as complete. Otherwise the docker CLI would wait for
     * tasks that do not exist yet.
     */
    private static Service withIdleStatus(Service service) {
        if (!service.hasSchedule() && !service.getStopped()) {
            return service;
        }
        return service.toBuilder()
                .setUpdateStatus(UpdateStatus.newBuilder()
                        .setState(UpdateStatus.UpdateState.COMPLETED)
                        .setStartedAt(service.getMeta().getUpdatedAt())
                        .setCompletedAt(service.getMeta().getUpdatedAt())
                        .setMessage(service.getStopped() ? "the service is stopped" : "the job runs on its schedule"))
                .build();
    }

    private static String mode(ServiceSpec spec) {
        return switch (spec.getModeCase()) {
            case REPLICATED, MODE_NOT_SET -> "replicated";
            case GLOBAL -> "global";
            case REPLICATED_JOB -> "replicated-job";
            case GLOBAL_JOB -> "global-job";
        };
    }

    private static String runtime(ServiceSpec spec) {
        return spec.getTask().hasGeneric() ? spec.getTask().getGeneric().getKind() : "container";
    }

    /**
     * Counts a service's tasks, without those of earlier job iterations. Tasks on a down node never count as running,
     * whatever their last status.
     */
    static ServiceJson.TaskCounts taskCounts(ClusterState state, Service service) {
        ServiceSpec spec = service.getSpec();
        boolean job = spec.hasReplicatedJob() || spec.hasGlobalJob();
        long running = 0;
        long wanted = 0;
        long completed = 0;
        for (Task task : state.tasksOfService(service.getId())) {
            if (job
                    && task.getJobIteration().getIndex()
                            != service.getJobStatus().getJobIteration().getIndex()) {
                continue;
            }
            if (task.getStatus().getState() == TaskState.RUNNING
                    && !isLost(state, task)
                    && !TaskStates.isStoppedByUser(task)) {
                running++;
            }
            if (job && task.getStatus().getState() == TaskState.COMPLETE) {
                completed++;
            }
            if (task.getDesiredState() == TaskState.RUNNING
                    || (job
                            && task.getDesiredState() == TaskState.COMPLETE
                            && task.getStatus().getState() != TaskState.COMPLETE)) {
                wanted++;
            }
        }
        long desired = switch (spec.getModeCase()) {
            case REPLICATED -> spec.getReplicated().getReplicas();
            case REPLICATED_JOB -> spec.getReplicatedJob().getMaxConcurrent();
            case GLOBAL, GLOBAL_JOB, MODE_NOT_SET -> wanted;
        };
        return new ServiceJson.TaskCounts(running, service.getStopped() ? 0 : desired, completed);
    }

    private static boolean isLost(ClusterState state, Task task) {
        return Nodes.isLost(state, task.getNodeId());
    }

    private Reply inspect(Call call) {
        boolean defaults = call.strictFlag("insertDefaults");
        Service found = ObjectLookup.find(clusterProvider.cluster().read(), Kind.SERVICE, call.path("id"));
        Service service = defaults ? ServiceJson.withDefaults(found) : found;
        return Reply.json(JsonOut.object(out -> ServiceJson.write(out, withIdleStatus(service), null)));
    }

    private Reply create(Call call) throws InterruptedException {
        ServiceSpec read = ServiceJson.readSpec(call.json(), call.version());
        ServiceSpec spec = withAuth(withNetworkIds(read), call.header(REGISTRY_AUTH));
        VolumeSurveyor.Result volumes = surveyor.forService("", spec);
        ClusterState before = clusterProvider.cluster().localState();
        ClusterState whole = surveyor.dataChanges().state();
        WideningGuard.Executed executed = WideningGuard.execute(
                clusterProvider,
                call,
                command -> volumes.addTo(command)
                        .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec)));
        CommandResult result = executed.result();
        List<String> warnings = new ArrayList<>(executed.warnings());
        warnings.addAll(warnings(before, result.getService().getId(), spec));
        warnings.addAll(
                surveyor.dataChanges().ofService(whole, result.getService().getId()));
        return Reply.json(201, JsonOut.object(out -> {
            out.text("ID", result.getService().getId());
            out.textsOrNull("Warnings", warnings);
        }));
    }

    private Reply update(Call call) throws InterruptedException {
        ServiceSpec read = ServiceJson.readSpec(call.json(), call.version());
        long version = call.versionIndex("service");
        UpdateServiceRequest.Rollback rollback = switch (call.query("rollback")) {
            case "", "none" -> UpdateServiceRequest.Rollback.NONE;
            case "previous" -> UpdateServiceRequest.Rollback.PREVIOUS;
            default -> throw new ApiException(400, "unrecognized rollback option " + call.query("rollback"));
        };
        Service current = ObjectLookup.find(clusterProvider.cluster().read(), Kind.SERVICE, call.path("id"));
        String auth = call.header(REGISTRY_AUTH);
        List<String> warnings = new ArrayList<>();
        ServiceSpec wanted = withNetworkIds(
                rollback == UpdateServiceRequest.Rollback.NONE ? withUpdatedImage(read, current, warnings) : read);
        ServiceSpec spec = auth != null && !auth.isEmpty()
                ? withAuth(wanted, auth)
                : withAuthOf(wanted, current, call.query("registryAuthFrom"));
        ServiceSpec requested = rollback == UpdateServiceRequest.Rollback.NONE ? spec : current.getPreviousSpec();
        VolumeSurveyor.Result volumes = surveyor.forService(current.getId(), requested);
        ClusterState before = clusterProvider.cluster().localState();
        ClusterState whole = surveyor.dataChanges().state();
        WideningGuard.Executed executed = WideningGuard.execute(
                clusterProvider,
                call,
                command -> volumes.addTo(command)
                        .setUpdateService(UpdateServiceRequest.newBuilder()
                                .setServiceId(current.getId())
                                .setServiceVersion(Version.newBuilder().setIndex(version))
                                .setSpec(spec)
                                .setRollback(rollback)));
        warnings.addAll(executed.warnings());
        warnings.addAll(warnings(before, current.getId(), requested));
        warnings.addAll(surveyor.dataChanges().ofService(whole, current.getId()));
        return Reply.json(JsonOut.object(out -> out.textsOrNull("Warnings", warnings)));
    }

    /** Keeps {@code docker stack deploy} from undoing an automatic update, or repeating a failed one. */
    private ServiceSpec withUpdatedImage(ServiceSpec spec, Service current, List<String> warnings) {
        WatchedService watched = WatchedService.of(clusterProvider.cluster().localState(), current.getId());
        if (watched == null || !watched.isStaleDeployment(spec)) {
            return spec;
        }
        warnings.add("service " + watched.name() + " keeps the image " + UpdatedImages.shortName(watched.image())
                + ", because the requested one is older or was rolled back; to deploy it anyway, remove the label "
                + SkepLabel.UPDATE.key());
        ServiceSpec.Builder kept = spec.toBuilder();
        kept.getTaskBuilder().getContainerBuilder().setImage(watched.image());
        return kept.build();
    }

    private List<String> warnings(ClusterState before, String serviceId, ServiceSpec requested) {
        ClusterState state = clusterProvider.cluster().localState();
        Service service = state.services().get(serviceId);
        return service == null
                ? List.of()
                : Stream.concat(
                                KeptImageVolumes.warnings(requested, service.getSpec()).stream(),
                                warnings(before, state, surveyor.dataChanges().state(), service).stream())
                        .toList();
    }

    /**
     * Returns what the owner should know about a service that has just been created or updated.
     *
     * @param whole unfiltered, because an operator's view lacks the proxy's port and LAN domain
     */
    static List<String> warnings(ClusterState before, ClusterState state, ClusterState whole, Service service) {
        List<String> warnings = new ArrayList<>(VolumeWarnings.of(state, service));
        warnings.addAll(DataPlacementWarnings.of(state, service));
        warnings.addAll(BackupExclusions.warnings(before, state, service));
        warnings.addAll(MountCoverage.updateWarnings(state, service));
        warnings.addAll(LabelSpelling.warnings(state, service.getSpec()));
        warnings.addAll(ComposeBehaviour.warnings(service));
        warnings.addAll(HostOptionResolver.warnings(service.getSpec()));
        warnings.addAll(ProxyResolver.warnings(state, whole, service.getSpec()));
        warnings.addAll(ExposureWarnings.of(whole, service, LabelSpelling.ineffectiveRestrictions(service.getSpec())));
        warnings.addAll(UnservedPorts.warnings(state, service));
        warnings.addAll(WindowsWarnings.of(state, service.getSpec()));
        if (service.getStopped()) {
            String name = DisplayFormat.serviceName(service);
            warnings.add("service " + name + " is stopped; to start it, run: skep start " + name);
        }
        return warnings;
    }

    private Reply remove(Call call) {
        Service service = ObjectLookup.find(clusterProvider.cluster().read(), Kind.SERVICE, call.path("id"));
        WideningGuard.execute(
                clusterProvider,
                call,
                command -> command.setRemoveService(
                        RemoveServiceRequest.newBuilder().setServiceId(service.getId())));
        return Reply.empty(200);
    }

    /** Replaces the names of networks by ids. */
    private ServiceSpec withNetworkIds(ServiceSpec spec) {
        if (spec.getNetworksCount() == 0 && spec.getTask().getNetworksCount() == 0) {
            return spec;
        }
        ClusterState state = clusterProvider.cluster().read();
        ServiceSpec.Builder builder = spec.toBuilder();
        builder.getNetworksBuilderList()
                .forEach(network -> network.setTarget(ObjectLookup.find(state, Kind.NETWORK, network.getTarget())
                        .getId()));
        builder.getTaskBuilder()
                .getNetworksBuilderList()
                .forEach(network -> network.setTarget(ObjectLookup.find(state, Kind.NETWORK, network.getTarget())
                        .getId()));
        return builder.build();
    }

    private static ServiceSpec withAuth(ServiceSpec spec, @Nullable String auth) {
        if (auth == null || auth.isEmpty()) {
            return spec;
        }
        ServiceSpec.Builder builder = spec.toBuilder();
        builder.getTaskBuilder()
                .getContainerBuilder()
                .setPullOptions(ContainerSpec.PullOptions.newBuilder().setRegistryAuth(auth));
        return builder.build();
    }

    /** An update without credentials keeps those that the service has. */
    private static ServiceSpec withAuthOf(ServiceSpec spec, Service current, String source) {
        ServiceSpec former = switch (source) {
            case "", "spec" -> current.getSpec();
            case "previous-spec" -> {
                if (!current.hasPreviousSpec()) {
                    throw new ApiException(400, "service does not have a previous spec");
                }
                yield current.getPreviousSpec();
            }
            default -> throw new ApiException(400, "unsupported registryAuthFrom value");
        };
        if (!former.getTask().getContainer().hasPullOptions()) {
            return spec;
        }
        ServiceSpec.Builder builder = spec.toBuilder();
        builder.getTaskBuilder()
                .getContainerBuilder()
                .setPullOptions(former.getTask().getContainer().getPullOptions());
        return builder.build();
    }
}
