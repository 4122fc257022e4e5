package io.skep.api.swarm;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.backend.ObjectLookup;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.NetworkJson;
import io.skep.api.json.SecretJson;
import io.skep.api.json.ServiceJson;
import io.skep.api.volume.DataChangeCheck;
import io.skep.backup.mount.MountCoverage;
import io.skep.common.ApiVersion;
import io.skep.common.MountLabels;
import io.skep.control.data.DataChange;
import io.skep.control.model.CommandException;
import io.skep.control.model.TaskStates;
import io.skep.control.orchestrator.TaskFreshness;
import io.skep.control.volume.DataRecords;
import io.skep.manager.DryRun;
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
import java.util.stream.Stream;

/** {@code POST /skep/stacks/check}: runs the requests of a stack's deployment as a dry run. */
public final class StackCheckEndpoints {
    static final int OBJECTS_MAX = 5000;

    private final ClusterProvider clusterProvider;
    private final DataChangeCheck dataChanges;

    private record Rejection(String kind, String name, String message) {}

    public StackCheckEndpoints(ClusterProvider clusterProvider, DataChangeCheck dataChanges) {
        this.clusterProvider = clusterProvider;
        this.dataChanges = dataChanges;
    }

    public void addTo(Router router) {
        router.add("POST", "/skep/stacks/check", this::check);
    }

    private Reply check(Call call) throws InterruptedException {
        JsonIn in = call.json();
        int count = in.texts("RemoveServices").size()
                + Stream.of("Networks", "Secrets", "Configs", "Services")
                        .mapToInt(name -> in.objects(name).size())
                        .sum();
        if (count > OBJECTS_MAX) {
            throw new ApiException(
                    400, "the stack exceeds the limit of " + OBJECTS_MAX + " objects; split it into several");
        }
        Check check = new Check(clusterProvider.cluster().dryRun(Instant.now()), call.version());
        ClusterState visible = check.dryRun.state();
        check.run(in);
        // Only a stack that the caller may deploy reveals anything about its data.
        List<Service> services = check.rejections.isEmpty() ? check.services : List.of();
        List<DataChangeCheck.Warning> warnings = dataChanges.ofStack(visible, services);
        Set<String> paths = dataChanges.pathsWithFiles(mountedPaths(services, in.texts("Paths")));
        return Reply.json(JsonOut.object(out -> {
            out.array("Errors", check.rejections, (item, rejection) -> {
                item.text("Kind", rejection.kind());
                item.text("Name", rejection.name());
                item.text("Message", rejection.message());
            });
            out.array("Services", check.results, (item, result) -> result.accept(item));
            out.array("DataChanges", warnings, StackCheckEndpoints::write);
            out.texts("PathsWithFiles", paths);
        }));
    }

    private static Set<String> mountedPaths(List<Service> services, List<String> paths) {
        return services.stream()
                .flatMap(service -> service.getSpec().getTask().getContainer().getMountsList().stream())
                .filter(mount -> mount.getType() == Mount.Type.BIND)
                .map(mount -> MountLabels.normalized(mount.getSource()))
                .filter(Set.copyOf(paths)::contains)
                .collect(Collectors.toSet());
    }

    private static void write(JsonOut out, DataChangeCheck.Warning warning) {
        DataChange change = warning.change();
        out.text("Service", change.service());
        out.text("Target", change.path());
        out.text("Source", change.from().source());
        out.text("FormerStack", change.earlier().getStack());
        out.flag("FormerServiceRuns", DataRecords.isActive(change.earlier()));
        out.text("Subject", change.subject());
        out.text("Message", warning.message());
    }

    private static final class Check {
        private final DryRun dryRun;
        private final ApiVersion version;
        private final List<Rejection> rejections = new ArrayList<>();
        private final List<Consumer<JsonOut>> results = new ArrayList<>();
        private final List<Service> services = new ArrayList<>();

        Check(DryRun dryRun, ApiVersion version) {
            this.dryRun = dryRun;
            this.version = version;
        }

        void run(JsonIn in) {
            for (String name : in.texts("RemoveServices")) {
                attempt(
                        "service",
                        name,
                        () -> execute(command -> command.setRemoveService(RemoveServiceRequest.newBuilder()
                                .setServiceId(ObjectLookup.find(dryRun.state(), Kind.SERVICE, name)
                                        .getId()))));
            }
            for (JsonIn spec : in.objects("Networks")) {
                attempt(
                        "network",
                        spec.text("Name"),
                        () -> execute(command -> command.setCreateNetwork(
                                CreateNetworkRequest.newBuilder().setSpec(NetworkJson.readSpec(spec)))));
            }
            for (JsonIn spec : in.objects("Secrets")) {
                attempt(
                        "secret",
                        spec.text("Name"),
                        () -> execute(command -> command.setCreateSecret(
                                CreateSecretRequest.newBuilder().setSpec(SecretJson.readSecret(spec)))));
            }
            for (JsonIn spec : in.objects("Configs")) {
                attempt(
                        "config",
                        spec.text("Name"),
                        () -> execute(command -> command.setCreateConfig(
                                CreateConfigRequest.newBuilder().setSpec(SecretJson.readConfig(spec)))));
            }
            // The services would only repeat that those objects are missing.
            if (rejections.isEmpty()) {
                dryRun.expectServices(in.objects("Services").stream()
                        .map(service -> service.object("Spec").text("Name"))
                        .toList());
                for (JsonIn service : in.objects("Services")) {
                    String name = service.object("Spec").text("Name");
                    attempt("service", name, () -> service(service));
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
                rejections.add(new Rejection(kind, name, e.text()));
            } catch (ApiException e) {
                rejections.add(new Rejection(kind, name, String.valueOf(e.getMessage())));
            }
        }

        private void execute(Consumer<Command.Builder> fill) {
            Command.Builder command = Command.newBuilder();
            fill.accept(command);
            dryRun.execute(command.build());
        }

        private void service(JsonIn in) {
            ServiceSpec.Builder spec = withIds(ServiceJson.readSpec(in.object("Spec"), version));
            ContainerSpec.Builder container = spec.getTaskBuilder().getContainerBuilder();
            if (!in.text("RegistryAuth").isEmpty()) {
                container.getPullOptionsBuilder().setRegistryAuth(in.text("RegistryAuth"));
            }
            if (in.text("ID").isEmpty()) {
                execute(command -> command.setCreateService(
                        CreateServiceRequest.newBuilder().setSpec(spec)));
                results.add(out -> out.flag("Changed", true));
                return;
            }
            Service current = ObjectLookup.find(dryRun.state(), Kind.SERVICE, in.text("ID"));
            ContainerSpec before = current.getSpec().getTask().getContainer();
            if (!container.hasPullOptions() && before.hasPullOptions()) {
                container.setPullOptions(before.getPullOptions());
            }
            execute(command -> command.setUpdateService(UpdateServiceRequest.newBuilder()
                    .setServiceId(current.getId())
                    .setServiceVersion(current.getMeta().getVersion())
                    .setSpec(spec)));
            ClusterState state = dryRun.state();
            results.add(
                    out -> writeUpdate(out, state, current, ObjectLookup.find(state, Kind.SERVICE, current.getId())));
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

    private static void writeUpdate(JsonOut out, ClusterState state, Service current, Service updated) {
        out.flag("Changed", !updated.getSpec().equals(current.getSpec()));
        Service shown = updated.toBuilder()
                .setSpec(withNetworkNames(state, updated.getSpec()))
                .setPreviousSpec(withNetworkNames(state, current.getSpec()))
                .build();
        out.object("Service", service -> ServiceJson.write(service, shown, null));
        List<Task> tasks = state.tasksOfService(current.getId()).stream()
                .filter(task -> !TaskStates.isTerminal(task) && task.getDesiredStateValue() <= TaskState.COMPLETE_VALUE)
                .sorted(Comparator.comparingLong(Task::getSlot).thenComparing(Task::getNodeId))
                .toList();
        out.texts("DiscardedVolumes", MountCoverage.discardedTargets(state, updated));
        out.texts("Tasks", names(updated, tasks.stream()));
        out.texts(
                "ReplacedTasks",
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
