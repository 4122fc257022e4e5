package io.skep.api.swarm;

import io.skep.api.http.ErrorMapper;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Router;
import io.skep.api.json.NetworkJson;
import io.skep.api.json.SecretJson;
import io.skep.api.json.ServiceJson;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.stack.StackCheckRequest;
import io.skep.apitypes.stack.StackCheckResult;
import io.skep.apitypes.stack.StackCheckResult.Rejection;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.backup.mount.MountCoverage;
import io.skep.common.ApiVersion;
import io.skep.common.json.JsonView;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.data.ledger.DataChange;
import io.skep.control.data.volume.FormerImages;
import io.skep.control.model.CommandException;
import io.skep.control.model.TaskStates;
import io.skep.control.network.exposure.ExposureDiff;
import io.skep.control.service.orchestrator.TaskFreshness;
import io.skep.manager.DryRun;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.operations.volume.DataChangeCheck;
import io.skep.operations.volume.NewVolumeCheck;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.ContainerSpec;
import io.skep.wire.CreateConfigRequest;
import io.skep.wire.CreateNetworkRequest;
import io.skep.wire.CreateSecretRequest;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.RemoveServiceRequest;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateServiceRequest;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** {@code POST /skep/stacks/check}: runs the requests of a stack's deployment as a dry run. */
public final class StackCheckEndpoints {
    private static final int OBJECTS_MAX = 5000;

    private final ClusterProvider clusterProvider;
    private final DataChangeCheck dataChanges;

    public StackCheckEndpoints(ClusterProvider clusterProvider, DataChangeCheck dataChanges) {
        this.clusterProvider = clusterProvider;
        this.dataChanges = dataChanges;
    }

    public void addTo(Router router) {
        router.add(StackRoutes.CHECK, call -> check(call.body(), call.raw().version()));
    }

    private StackCheckResult check(StackCheckRequest in, ApiVersion version) throws InterruptedException {
        int count = Stream.of(in.removeServices(), in.networks(), in.secrets(), in.configs(), in.services())
                .mapToInt(List::size)
                .sum();
        if (count > OBJECTS_MAX) {
            throw new ApiException(
                    400, "the stack exceeds the limit of " + OBJECTS_MAX + " objects; split it into several");
        }
        Check check = new Check(clusterProvider.cluster().dryRun(Instant.now()), version);
        ClusterState visible = check.dryRun.state();
        check.run(in);
        // Only a stack that the caller may deploy reveals anything about its data.
        List<Service> services = check.rejections.isEmpty() ? check.services : List.of();
        List<DataChangeCheck.Warning> warnings = dataChanges.ofStack(visible, services);
        Set<String> paths = dataChanges.pathsWithFiles(mountedPaths(services, in.paths()));
        NewVolumeCheck.Result volumes = dataChanges.newVolumes(services);
        check.rejections.addAll(volumes.rejections());
        check.rejections.addAll(dataChanges.changedVolumes(services));
        ExposureDiff exposure = check.dryRun.exposure();
        return new StackCheckResult(
                check.rejections,
                check.results,
                warnings.stream().map(StackCheckEndpoints::describe).toList(),
                List.copyOf(paths),
                FormerImages.warnings(dataChanges.state(), services),
                volumes.missing(),
                exposure.changes(),
                exposure.warnings());
    }

    private static Set<String> mountedPaths(List<Service> services, List<String> paths) {
        return services.stream()
                .flatMap(service -> service.getSpec().getTask().getContainer().getMountsList().stream())
                .filter(mount -> mount.getType() == Mount.Type.BIND)
                .map(mount -> MountLabels.normalized(mount.getSource()))
                .filter(Set.copyOf(paths)::contains)
                .collect(Collectors.toSet());
    }

    private static StackCheckResult.ChangedPath describe(DataChangeCheck.Warning warning) {
        DataChange change = warning.change();
        return new StackCheckResult.ChangedPath(
                change.service(),
                change.path(),
                change.from().source(),
                change.earlier().getStack(),
                DataRecords.isActive(change.earlier()),
                change.subject(),
                warning.message());
    }

    /** @param path names an element in errors, with %d for its index */
    private static List<JsonIn> specs(String path, List<JsonView> documents) {
        return IntStream.range(0, documents.size())
                .mapToObj(i -> JsonIn.of(path.formatted(i), documents.get(i)))
                .toList();
    }

    private static final class Check {
        private final DryRun dryRun;
        private final ApiVersion version;
        private final List<Rejection> rejections = new ArrayList<>();
        private final List<StackCheckResult.Service> results = new ArrayList<>();
        private final List<Service> services = new ArrayList<>();

        Check(DryRun dryRun, ApiVersion version) {
            this.dryRun = dryRun;
            this.version = version;
        }

        void run(StackCheckRequest in) {
            for (String name : in.removeServices()) {
                attempt(
                        "service",
                        name,
                        () -> execute(command -> command.setRemoveService(RemoveServiceRequest.newBuilder()
                                .setServiceId(ObjectLookup.find(dryRun.state(), Kind.SERVICE, name)
                                        .getId()))));
            }
            for (JsonIn spec : specs("Networks[%d]", in.networks())) {
                attempt(
                        "network",
                        spec.text("Name"),
                        () -> execute(command -> command.setCreateNetwork(
                                CreateNetworkRequest.newBuilder().setSpec(NetworkJson.readSpec(spec)))));
            }
            for (JsonIn spec : specs("Secrets[%d]", in.secrets())) {
                attempt(
                        "secret",
                        spec.text("Name"),
                        () -> execute(command -> command.setCreateSecret(
                                CreateSecretRequest.newBuilder().setSpec(SecretJson.readSecret(spec)))));
            }
            for (JsonIn spec : specs("Configs[%d]", in.configs())) {
                attempt(
                        "config",
                        spec.text("Name"),
                        () -> execute(command -> command.setCreateConfig(
                                CreateConfigRequest.newBuilder().setSpec(SecretJson.readConfig(spec)))));
            }
            // The services would only repeat that those objects are missing.
            if (rejections.isEmpty()) {
                List<JsonIn> specs = specs(
                        "Services[%d].Spec",
                        in.services().stream()
                                .map(StackCheckRequest.Service::spec)
                                .toList());
                dryRun.expectServices(
                        specs.stream().map(spec -> spec.text("Name")).toList());
                for (int i = 0; i < specs.size(); i++) {
                    StackCheckRequest.Service service = in.services().get(i);
                    JsonIn spec = specs.get(i);
                    String name = spec.text("Name");
                    attempt("service", name, () -> service(service, spec));
                    Service stored = dryRun.state().services().byName(name);
                    if (stored != null) {
                        services.add(stored);
                    }
                }
            }
        }

        private void attempt(String kind, String name, Runnable step) {
            try {
                step.run();
            } catch (CommandException e) {
                rejections.add(new Rejection(kind, name, e.text(), code(e.errorCode(), ErrorMapper.status(e.code()))));
            } catch (ApiException e) {
                rejections.add(
                        new Rejection(kind, name, String.valueOf(e.getMessage()), code(e.errorCode(), e.status())));
            }
        }

        private static ErrorCode code(@Nullable ErrorCode specific, int status) {
            return specific != null ? specific : ErrorCode.ofStatus(status);
        }

        private void execute(Consumer<Command.Builder> fill) {
            Command.Builder command = Command.newBuilder();
            fill.accept(command);
            dryRun.execute(command.build());
        }

        private void service(StackCheckRequest.Service in, JsonIn json) {
            ServiceSpec.Builder spec = withIds(ServiceJson.readSpec(json, version));
            ContainerSpec.Builder container = spec.getTaskBuilder().getContainerBuilder();
            if (!in.registryAuth().isEmpty()) {
                container.getPullOptionsBuilder().setRegistryAuth(in.registryAuth());
            }
            if (in.id().isEmpty()) {
                execute(command -> command.setCreateService(
                        CreateServiceRequest.newBuilder().setSpec(spec)));
                results.add(StackCheckResult.Service.CREATED);
                return;
            }
            Service current = ObjectLookup.find(dryRun.state(), Kind.SERVICE, in.id());
            ContainerSpec before = current.getSpec().getTask().getContainer();
            if (!container.hasPullOptions() && before.hasPullOptions()) {
                container.setPullOptions(before.getPullOptions());
            }
            execute(command -> command.setUpdateService(UpdateServiceRequest.newBuilder()
                    .setServiceId(current.getId())
                    .setServiceVersion(current.getMeta().getVersion())
                    .setSpec(spec)));
            ClusterState state = dryRun.state();
            results.add(updateResult(state, current, ObjectLookup.find(state, Kind.SERVICE, current.getId())));
        }

        /** Objects that the dry run created have no ID that the caller could know. */
        private ServiceSpec.Builder withIds(ServiceSpec given) {
            ClusterState state = dryRun.state();
            ServiceSpec.Builder spec = given.toBuilder();
            spec.getTaskBuilder()
                    .getNetworksBuilderList()
                    .forEach(network -> network.setTarget(ObjectLookup.find(state, Kind.NETWORK, network.getTarget())
                            .getId()));
            ContainerSpec.Builder container = spec.getTaskBuilder().getContainerBuilder();
            container.getSecretsBuilderList().stream()
                    .filter(secret -> secret.getSecretId().isEmpty())
                    .forEach(secret -> secret.setSecretId(ObjectLookup.find(state, Kind.SECRET, secret.getSecretName())
                            .getId()));
            container.getConfigsBuilderList().stream()
                    .filter(config -> config.getConfigId().isEmpty())
                    .forEach(config -> config.setConfigId(ObjectLookup.find(state, Kind.CONFIG, config.getConfigName())
                            .getId()));
            return spec;
        }
    }

    private static StackCheckResult.Service updateResult(ClusterState state, Service current, Service updated) {
        Service shown = updated.toBuilder()
                .setSpec(withNetworkNames(state, updated.getSpec()))
                .setPreviousSpec(withNetworkNames(state, current.getSpec()))
                .build();
        List<Task> tasks = state.tasksOfService(current.getId()).stream()
                .filter(task -> !TaskStates.isTerminal(task) && task.getDesiredStateValue() <= TaskState.COMPLETE_VALUE)
                .sorted(Comparator.comparingLong(Task::getSlot).thenComparing(Task::getNodeId))
                .toList();
        return new StackCheckResult.Service(
                !updated.getSpec().equals(current.getSpec()),
                JsonOut.document(out -> ServiceJson.write(out, shown, null)),
                List.copyOf(MountCoverage.discardedTargets(state, updated)),
                names(updated, tasks.stream()),
                names(updated, tasks.stream().filter(task -> TaskFreshness.isDirty(state, updated, task))));
    }

    private static ServiceSpec withNetworkNames(ClusterState state, ServiceSpec given) {
        ServiceSpec.Builder spec = given.toBuilder();
        spec.getTaskBuilder().getNetworksBuilderList().forEach(attachment -> {
            Network network = state.networks().get(attachment.getTarget());
            if (network != null) {
                attachment.setTarget(network.getSpec().getAnnotations().getName());
            }
        });
        return spec.build();
    }

    private static List<String> names(Service service, Stream<Task> tasks) {
        String name = service.getSpec().getAnnotations().getName();
        return tasks.map(task -> name + "." + (task.getSlot() == 0 ? task.getNodeId() : String.valueOf(task.getSlot())))
                .distinct()
                .toList();
    }
}
