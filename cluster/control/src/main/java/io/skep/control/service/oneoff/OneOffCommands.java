package io.skep.control.service.oneoff;

import io.skep.apitypes.finding.WaitingReason;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.volume.VolumeObstacle;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Annotations;
import io.skep.wire.ChangeOneOffTask;
import io.skep.wire.CommandResult;
import io.skep.wire.Driver;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.OneOff;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Creates, starts, renews and removes one-off tasks.
 *
 * <p>Such a task has a service's annotations and one of its slots, which give it the same volumes and access rules. It
 * lacks the service's ID, so orchestrators, load balancers and verdicts do not count it. It is prepared first and
 * started later, so that its client can attach in between.
 */
public final class OneOffCommands {
    private static final int PER_SERVICE_MAX = 32;

    private final IdSource ids;
    private final SpecCheck specs;

    /** Validates a spec as for an update of the service, and resolves its references. */
    @FunctionalInterface
    public interface SpecCheck {
        ServiceSpec resolved(ClusterState state, Service service, ServiceSpec spec);
    }

    public OneOffCommands(IdSource ids, SpecCheck specs) {
        this.specs = specs;
        this.ids = ids;
    }

    public CommandResult handle(Transaction transaction, Instant now, ChangeOneOffTask request) {
        ClusterState state = transaction.state();
        switch (request.getChangeCase()) {
            case CREATE -> {
                Service service = Lookups.require(state, Kind.SERVICE, request.getServiceId());
                Task task = create(state, now, service, request.getCreate());
                OneOffVariant.namesakes(state, task)
                        .forEach(old -> TaskStates.raiseDesiredState(transaction, old, TaskState.REMOVE));
                return CommandResults.ofId(transaction.put(Kind.TASK, task).getId());
            }
            case START ->
                TaskStates.raiseDesiredState(
                        transaction, require(state, request, request.getStart()), TaskState.RUNNING);
            case RENEW -> {
                Task.Builder task = require(state, request, request.getRenew()).toBuilder();
                task.getOneOffBuilder().setRenewals(task.getOneOff().getRenewals() + 1);
                transaction.put(Kind.TASK, task.build());
            }
            case REMOVE ->
                TaskStates.raiseDesiredState(
                        transaction, require(state, request, request.getRemove()), TaskState.REMOVE);
            case CHANGE_NOT_SET ->
                throw new CommandException(Code.INVALID_ARGUMENT, "no change of a one-off task given");
        }
        return CommandResults.empty();
    }

    private static Task require(ClusterState state, ChangeOneOffTask request, String id) {
        Task task = state.tasks().get(id);
        if (task == null
                || !task.hasOneOff()
                || !task.getOneOff().getServiceId().equals(request.getServiceId())) {
            throw new CommandException(Code.NOT_FOUND, "one-off task " + id + " not found");
        }
        return task;
    }

    private Task create(ClusterState state, Instant now, Service deployed, ChangeOneOffTask.Create request) {
        Service service = request.hasVariant()
                ? deployed.toBuilder()
                        .setSpec(specs.resolved(
                                state, deployed, request.getVariant().getSpec()))
                        .build()
                : deployed;
        admit(state, service);
        Activity run = request(state, service);
        new Activities(state).require(run);
        Task replica = replica(state, service, request.getReplicaId());
        String id = ids.nextId();
        Task.Builder task = Task.newBuilder()
                .setId(id)
                .setOneOff(OneOff.newBuilder()
                        .setServiceId(service.getId())
                        .addAllData(run.data())
                        .addAllConsoleSize(request.getConsoleSizeList()))
                .setAnnotations(Annotations.newBuilder().setName(DisplayFormat.serviceName(service) + ".run." + id))
                .setServiceAnnotations(ProtectedMounts.annotations(service))
                .setSpec(OneOffSpec.of(service.getSpec(), request))
                .setSlot(replica != null ? replica.getSlot() : service.getSpec().hasReplicated() ? 1 : 0)
                // The output may be a dump of any size, or a password.
                .setLogDriver(Driver.newBuilder().setName("none"))
                .setDesiredState(TaskState.READY)
                .setStatus(TaskStatus.newBuilder()
                        .setState(TaskState.NEW)
                        .setTimestamp(ProtoTimes.timestamp(now))
                        .setMessage("created"));
        if (request.hasVariant()) {
            OneOffVariant.apply(state, deployed, service.getSpec(), request.getVariant(), task);
        }
        yieldToWriters(state, task);
        String nodeId = nodeId(state, deployed, task.build(), replica);
        Node node = state.nodes().get(nodeId);
        if (node != null && !NodeCapabilities.isSkep(node)) {
            throw refusal(
                    service,
                    "its data is on node " + DisplayFormat.name(node)
                            + ", which runs Docker Engine and cannot attach a client to a task; use the docker CLI there, or install Skep on it");
        }
        if (NetworkModes.isCompanion(task.getSpec())) {
            task.setNodeId(providerNodeId(state, service, nodeId));
        } else if (node != null) {
            task.getSpecBuilder().getPlacementBuilder().addConstraints("node.id==" + nodeId);
        }
        return task.build();
    }

    /**
     * Mounts read-only the volumes whose one writer is running, so that a command such as a database's client can
     * start. The node does the same for the databases that only it recognizes.
     */
    private static void yieldToWriters(ClusterState state, Task.Builder task) {
        Task whole = task.build();
        for (Mount.Builder mount : task.getSpecBuilder().getContainerBuilder().getMountsBuilderList()) {
            Task.Builder alone = whole.toBuilder();
            alone.getSpecBuilder().getContainerBuilder().clearMounts().addMounts(mount.build());
            VolumeObstacle obstacle = VolumePlacement.of(state, alone.build()).obstacle();
            if (obstacle != null
                    && obstacle.reason() == WaitingReason.OTHER_WRITER
                    && !mount.getSource().isEmpty()) {
                mount.setReadonly(true);
            }
        }
    }

    /** Removes a service's detached tasks, which have no client to do so. */
    public static void removeDetached(Transaction transaction, String serviceId) {
        for (Task task : List.copyOf(transaction.state().oneOffTasks())) {
            if (task.getOneOff().getDetached()
                    && task.getOneOff().getServiceId().equals(serviceId)) {
                TaskStates.raiseDesiredState(transaction, task, TaskState.REMOVE);
            }
        }
    }

    /** Returns the activity of a command that is about to run for a service. */
    public static Activity request(ClusterState state, Service service) {
        Set<String> data = new TreeSet<>();
        NamedMount.ofAllSlots(state, service).forEach(mount -> data.add(mount.name()));
        for (MountData mount : MountData.of(state, service)) {
            if (mount instanceof MountData.HostPath host && host.isWritableData() && host.isFixed()) {
                data.add(host.path());
            }
        }
        return Activity.ofStack(ActivityKind.RUN, StackUpdates.stackOf(service), List.copyOf(data));
    }

    private static void admit(ClusterState state, Service service) {
        if (!service.getSpec().getTask().hasContainer()) {
            throw refusal(service, "it has no containers");
        }

        long count = state.tasks().values().stream()
                .filter(task -> task.getOneOff().getServiceId().equals(service.getId())
                        && TaskStates.isDesired(task)
                        && !TaskStates.isTerminal(task))
                .count();
        if (count >= PER_SERVICE_MAX) {
            throw refusal(
                    service,
                    "it has reached the limit of " + PER_SERVICE_MAX + " commands at a time; wait for one to end");
        }
    }

    /** Returns the named task, or else the latest one of the lowest slot that has had a container. */
    private static @Nullable Task replica(ClusterState state, Service service, String id) {
        Task replica = state.tasksOfService(service.getId()).stream()
                .filter(task -> id.isEmpty()
                        ? task.getStatus().hasContainer()
                        : task.getId().equals(id))
                .min(Comparator.comparingLong(Task::getSlot)
                        .thenComparing(task -> !TaskStates.isServing(task))
                        .thenComparing(TaskStates::createdAt, Comparator.reverseOrder())
                        .thenComparing(Task::getId))
                .orElse(null);
        if (replica == null && !id.isEmpty()) {
            throw new CommandException(Code.NOT_FOUND, "task " + id + " not found");
        }
        return replica;
    }

    /**
     * Returns the node with the replica's data, or an empty string. On another, the command would find empty volumes.
     */
    private static String nodeId(ClusterState state, Service deployed, Task task, @Nullable Task replica) {
        VolumePlacement volumes = VolumePlacement.of(state, task);
        List<String> sources =
                MountData.declared(deployed).stream().map(MountData::name).toList();
        long mounts = MountData.declared(task.getSpec()).stream()
                .filter(data -> !(data instanceof MountData.InMemory) && sources.contains(data.name()))
                .count();
        return replica != null
                        && volumes.ownerId().isEmpty()
                        && mounts > volumes.volumes().size()
                ? replica.getNodeId()
                : volumes.ownerId();
    }

    private static String providerNodeId(ClusterState state, Service service, String dataNodeId) {
        TaskSpec spec = service.getSpec().getTask();
        return Stream.ofNullable(NetworkModes.provider(state, spec))
                .flatMap(provider -> state.tasksOfService(provider.getId()).stream())
                .filter(NetworkModes::isLive)
                .map(Task::getNodeId)
                .filter(nodeId -> dataNodeId.isEmpty() || dataNodeId.equals(nodeId))
                .min(Comparator.naturalOrder())
                .orElseThrow(() -> refusal(
                        service,
                        "it joins the network namespace of " + NetworkModes.providerName(spec)
                                + ", which has no task to join; start that service first"));
    }

    static CommandException refusal(Service service, String reason) {
        return new CommandException(
                Code.FAILED_PRECONDITION,
                "cannot run a command for service " + DisplayFormat.serviceName(service) + ": " + reason);
    }
}
