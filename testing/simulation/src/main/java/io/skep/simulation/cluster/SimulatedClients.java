package io.skep.simulation.cluster;

import com.google.protobuf.ByteString;
import io.skep.control.access.CallerPermissions;
import io.skep.control.command.CommandAuthorizer;
import io.skep.control.model.CommandException;
import io.skep.simulation.environment.VirtualTime;
import io.skep.simulation.invariants.RequestRules;
import io.skep.simulation.invariants.ScheduleRules;
import io.skep.simulation.invariants.TaskPredicates;
import io.skep.simulation.workload.AccessWorkload;
import io.skep.simulation.workload.Action;
import io.skep.simulation.workload.ChangeWorkload;
import io.skep.simulation.workload.SpecGenerator;
import io.skep.simulation.workload.SpecVariations;
import io.skep.simulation.workload.StartWorkload;
import io.skep.simulation.workload.VolumeWorkload;
import io.skep.simulation.workload.WorkloadMix;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.AccessRule;
import io.skep.wire.AttachNetwork;
import io.skep.wire.AttachNetworkRequest;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Config;
import io.skep.wire.ConfigSpec;
import io.skep.wire.CreateConfigRequest;
import io.skep.wire.CreateSecretRequest;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.DetachNetwork;
import io.skep.wire.DetachNetworkRequest;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.RemoveConfigRequest;
import io.skep.wire.RemoveNetworkRequest;
import io.skep.wire.RemoveNodeRequest;
import io.skep.wire.RemoveSecretRequest;
import io.skep.wire.RemoveServiceRequest;
import io.skep.wire.Secret;
import io.skep.wire.SecretSpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.UpdateAccess;
import io.skep.wire.UpdateClusterRequest;
import io.skep.wire.UpdateNodeRequest;
import io.skep.wire.UpdateServiceRequest;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Simulated clients: they send random commands to random managers based on that manager's state, retry through other
 * managers, and check each response against the committed history.
 */
final class SimulatedClients {
    private static final long SETTLE_NANOS = 3_000_000_000L;
    private static final int SERVICES_MAX = 8;
    private static final int NETWORKS_MAX = 6;
    private static final int DATA_MAX = 4;
    private static final int REPLICAS_MAX = 8;
    private static final int NODES_MIN = 2;
    private static final int ATTACHMENTS_MAX = 6;
    private static final int FLOOD_REQUESTS = RequestRules.REMEMBERED + 100;
    /** The request timeout of a manager, 15 s, and one second for scheduling. */
    private static final long RESPONSE_NANOS_MAX = 16_000_000_000L;

    private static final int AT_ONCE = 4;
    private static final int AT_ONCE_NANOS = 40_000_000;

    /** The operations that run concurrently with a change of access rules. */
    private static final List<Action.Kind> ASKED_BESIDE = List.of(
            Action.Kind.CREATE_SERVICE,
            Action.Kind.UPDATE_SERVICE,
            Action.Kind.SCALE_SERVICE,
            Action.Kind.REMOVE_SERVICE,
            Action.Kind.CREATE_SECRET,
            Action.Kind.REMOVE_SECRET,
            Action.Kind.CREATE_CONFIG,
            Action.Kind.REMOVE_CONFIG);

    private final SimulatedCluster world;
    private final Set<String> asked = new HashSet<>();
    private final SpecGenerator specs;
    private final SpecVariations variations;
    private final List<Command> sent = new ArrayList<>();
    private final Set<String> askedAtOnce = new HashSet<>();
    /** Whether requests carry user identities. */
    private boolean haveNames;

    private int acknowledged;
    private int refused;
    private int unanswered;
    private int reads;

    SimulatedClients(SimulatedCluster world, WorkloadMix mix) {
        this.world = world;
        this.specs = new SpecGenerator(mix.images);
        this.variations = new SpecVariations(mix);
    }

    int acknowledged() {
        return acknowledged;
    }

    int refused() {
        return refused;
    }

    int unanswered() {
        return unanswered;
    }

    int reads() {
        return reads;
    }

    void perform(Action action) {
        Random random = new Random(action.seed());
        SimulatedNode.@Nullable ManagerProcess manager = SpecGenerator.pick(world.runningManagers(), random);
        if (manager == null) {
            return;
        }
        if (action.kind() == Action.Kind.READ) {
            read(manager);
            return;
        }
        if (action.kind() == Action.Kind.REPEAT_REQUEST) {
            Command earlier = SpecGenerator.pick(sent, random);
            if (earlier != null) {
                authorizeAndExecute(manager, earlier, earlier.getKindCase() + " again");
            }
            return;
        }
        if (action.kind() == Action.Kind.FLOOD) {
            flood();
            return;
        }
        if (action.kind() == Action.Kind.CHANGE_RULES) {
            sendConcurrentRequests(action);
        }
        Command.@Nullable Builder command = command(action.kind(), manager.store.state(), random);
        if (command == null) {
            return;
        }
        variations.vary(command, manager.store.state(), random);
        ChangeWorkload.vary(command);
        if (world.plan().hasVolumes()) {
            VolumeWorkload.vary(
                    command,
                    manager.store.state(),
                    world.volumes(),
                    world.plan().hasSharedVolumes(),
                    random);
        }
        if (world.plan().hasStartLabels()) {
            StartWorkload.vary(command, manager.store.state(), random);
        }
        // A separate random source, so that identities do not change the rest of the run.
        Random people = new Random(~action.seed());
        if (haveNames && action.kind() != Action.Kind.CHANGE_RULES && people.nextInt(4) > 0) {
            AccessWorkload.sign(command, people);
        }
        Command request = command.setRequestId("r" + action.atNanos() + "-" + Long.toHexString(action.seed()))
                .build();
        sent.add(request);
        authorizeAndExecute(manager, request, action.kind().name());
        if (random.nextInt(4) == 0) {
            // Retry through a random manager, as a client does that got no response.
            world.time().afterNanos(random.nextInt(4) * 700_000_000L, () -> {
                SimulatedNode.@Nullable ManagerProcess other = SpecGenerator.pick(world.runningManagers(), random);
                if (other != null) {
                    authorizeAndExecute(other, request, action.kind().name() + " again");
                }
            });
        }
    }

    /** Lets the cluster converge: stops each schedule, but only once the leader has caught up with it. */
    void endSchedules() {
        SimulatedNode.ManagerProcess manager = world.leader();
        if (manager == null) {
            return;
        }
        for (Service job : SpecGenerator.sorted(manager.store.state(), Kind.SERVICE)) {
            if (ScheduleRules.isFiring(job)
                    && ScheduleRules.hasCaughtUp(job, manager.plane.clock().instant())) {
                Command.Builder command = update(
                        job,
                        spec -> spec.getAnnotationsBuilder().putLabels(StartWorkload.SCHEDULE, StartWorkload.DORMANT));
                command.setRequestId("end" + world.time().nanos() + "-" + job.getId());
                authorizeAndExecute(manager, command.build(), "END_SCHEDULE");
            }
        }
    }

    /** Overflows the command result cache with requests that change nothing. */
    private void flood() {
        SimulatedNode.ManagerProcess manager = world.leader();
        if (manager == null) {
            return;
        }
        world.trace().log("request", manager.name(), () -> FLOOD_REQUESTS + " requests");
        Command.Builder command = Command.newBuilder()
                .setUpdateAccess(UpdateAccess.newBuilder()
                        .setGrant(AccessRule.newBuilder().setSubject("nobody").setRole(AccessRule.Role.VIEWER)));
        manager.process.run(() -> {
            for (int i = 0; i < FLOOD_REQUESTS; i++) {
                var _ = manager.plane.execute(command.setRequestId("flood" + i).build());
            }
        });
    }

    /** Sends more requests at the moment when the access rules change. */
    private void sendConcurrentRequests(Action change) {
        haveNames = true;
        Random random = new Random(change.seed() + 1);
        for (int i = 0; i < AT_ONCE; i++) {
            long delay = random.nextInt(AT_ONCE_NANOS);
            Action action = new Action(
                    change.atNanos() + delay, SpecGenerator.pickOne(ASKED_BESIDE, random), random.nextLong());
            world.time().afterNanos(delay, () -> perform(action));
        }
    }

    /** Sends a command as the API does, which first authorizes it against the manager's local state. */
    void authorizeAndExecute(SimulatedNode.ManagerProcess manager, Command command, String what) {
        try {
            CommandAuthorizer.require(manager.store.state(), command);
        } catch (CommandException e) {
            refused++;
            world.trace().log("refused", manager.name(), () -> "by the API: " + what + ": " + e.text());
            return;
        }
        world.invariants().callers().onRequest(command);
        world.invariants().requests().onRequest(command);
        execute(manager, command, what);
    }

    /** Creates a service with {@link #executeAndSettle}. */
    void createAndSettle(ServiceSpec.Builder spec) {
        Command.Builder command = Command.newBuilder()
                .setRequestId("create-" + spec.getAnnotations().getName());
        command.getCreateServiceBuilder().setSpec(spec);
        executeAndSettle(command.build());
    }

    /** Sends a command to the leader of a converged cluster, and advances time for it to take effect. */
    void executeAndSettle(Command command) {
        SimulatedNode.ManagerProcess leader = world.leader();
        if (leader != null) {
            authorizeAndExecute(leader, command, command.getKindCase().name());
        }
        world.runUntil(world.time().nanos() + SETTLE_NANOS);
    }

    void execute(SimulatedNode.ManagerProcess manager, Command command, String what) {
        execute(manager, command, what, () -> {});
    }

    void execute(SimulatedNode.ManagerProcess manager, Command command, String what, Runnable then) {
        world.trace().log("request", manager.name(), () -> what + " " + command.getRequestId());
        boolean first = asked.add(command.getRequestId());
        boolean doneBefore = world.invariants().requests().isExecuted(command.getRequestId());
        if (!first && !doneBefore) {
            askedAtOnce.add(command.getRequestId());
        }
        manager.process.run(() -> {
            var _ = withinTimeout(manager, command.getRequestId(), manager.plane.execute(command))
                    .whenComplete((executed, failure) -> {
                        try {
                            if (executed != null) {
                                acknowledged++;
                                world.trace()
                                        .log(
                                                "done",
                                                manager.name(),
                                                () -> command.getRequestId() + " in version " + executed.version());
                                world.invariants()
                                        .requests()
                                        .acknowledged(manager.name(), command.getRequestId(), executed);
                                world.invariants()
                                        .acknowledged(
                                                manager.name(),
                                                executed.version(),
                                                manager.store.state().version());
                                then.run();
                            } else {
                                failed(
                                        manager,
                                        command.getRequestId(),
                                        failure,
                                        doneBefore || !askedAtOnce.contains(command.getRequestId()));
                            }
                        } catch (RuntimeException e) {
                            world.verdict().unexpected(e);
                        }
                    });
        });
    }

    /**
     * Records and checks a failed request.
     *
     * @param counts false if the request was also sent concurrently: the duplicate may have succeeded after this
     *     rejection
     */
    private void failed(
            SimulatedNode.ManagerProcess manager, String requestId, @Nullable Throwable failure, boolean counts) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        if (!(cause instanceof CommandException refusal)) {
            throw world.verdict()
                    .violation("no unexpected failure", manager.name() + " failed request " + requestId + ": " + cause);
        }
        world.trace()
                .log(
                        refusal.code() == CommandException.Code.UNAVAILABLE ? "unknown" : "refused",
                        manager.name(),
                        () -> requestId + ": " + refusal.code() + " " + refusal.text());
        if (refusal.code() == CommandException.Code.UNAVAILABLE) {
            unanswered++;
        } else {
            refused++;
            world.invariants().requests().requireReason(requestId, refusal);
            if (counts) {
                world.invariants().requests().refused(manager.name(), requestId);
            }
        }
    }

    /** Requires a response or an error within the request timeout, unless the manager stops first. */
    private <T> CompletableFuture<T> withinTimeout(
            SimulatedNode.ManagerProcess manager, String request, CompletableFuture<T> response) {
        VirtualTime.Event timeout = world.time()
                .afterNanos(
                        RESPONSE_NANOS_MAX,
                        () -> manager.process.run(() -> {
                            if (!response.isDone()) {
                                throw world.verdict()
                                        .violation(
                                                "request timeout",
                                                manager.name() + " did not respond to " + request + " in time");
                            }
                        }));
        var _ = response.whenComplete((result, failure) -> timeout.cancel());
        return response;
    }

    private void read(SimulatedNode.ManagerProcess manager) {
        long mustSee = world.invariants().versionSeen();
        manager.process.run(() -> {
            var _ = withinTimeout(manager, "a read", manager.plane.read()).whenComplete((state, failure) -> {
                try {
                    if (state != null) {
                        reads++;
                        world.trace().log("reads", manager.name(), () -> "version " + state.version());
                        world.invariants().read(manager.name(), mustSee, state.version());
                    } else {
                        failed(manager, "a read", failure, false);
                    }
                } catch (RuntimeException e) {
                    world.verdict().unexpected(e);
                }
            });
        });
    }

    private Command.@Nullable Builder command(Action.Kind kind, ClusterState state, Random random) {
        Service service = SpecGenerator.pick(SpecGenerator.sorted(state, Kind.SERVICE), random);
        Node node = SpecGenerator.pick(SpecGenerator.sorted(state, Kind.NODE), random);
        Command.Builder command = Command.newBuilder();
        return switch (kind) {
            case CREATE_SERVICE ->
                state.services().size() >= SERVICES_MAX
                        ? null
                        : command.setCreateService(
                                CreateServiceRequest.newBuilder().setSpec(specs.service(state, random)));
            case CREATE_DEMANDING_SERVICE ->
                state.services().size() >= SERVICES_MAX
                        ? null
                        : command.setCreateService(
                                CreateServiceRequest.newBuilder().setSpec(specs.demandingService(state, random)));
            case CREATE_JOB ->
                state.services().size() >= SERVICES_MAX
                        ? null
                        : command.setCreateService(
                                CreateServiceRequest.newBuilder().setSpec(specs.job(state, random)));
            case CHANGE_NEEDS ->
                service == null ? null : update(service, spec -> SpecGenerator.changeRequirements(spec, state, random));
            case RUN_JOB_AGAIN -> {
                Service job = SpecGenerator.pick(
                        SpecGenerator.sorted(state, Kind.SERVICE).stream()
                                .filter(TaskPredicates::isJob)
                                .toList(),
                        random);
                yield job == null
                        ? null
                        : update(
                                job,
                                spec -> spec.getTaskBuilder()
                                        .setForceUpdate(spec.getTask().getForceUpdate() + 1));
            }
            case RUN_JOB -> StartWorkload.runJob(state, random);
            case UPDATE_SERVICE -> service == null ? null : update(service, spec -> specs.change(spec, state, random));
            case SCALE_SERVICE ->
                service == null || !service.getSpec().hasReplicated()
                        ? null
                        : update(
                                service, spec -> spec.getReplicatedBuilder().setReplicas(random.nextInt(REPLICAS_MAX)));
            case REMOVE_SERVICE ->
                service == null
                        ? null
                        : command.setRemoveService(
                                RemoveServiceRequest.newBuilder().setServiceId(service.getId()));
            case ROLL_BACK_SERVICE ->
                service == null
                        ? null
                        : command.setUpdateService(UpdateServiceRequest.newBuilder()
                                .setServiceId(service.getId())
                                .setServiceVersion(service.getMeta().getVersion())
                                .setRollback(UpdateServiceRequest.Rollback.PREVIOUS));
            case SET_AVAILABILITY ->
                node == null
                        ? null
                        : update(
                                node,
                                spec -> spec.setAvailability(SpecGenerator.pickOne(
                                        List.of(
                                                Availability.ACTIVE,
                                                Availability.ACTIVE,
                                                Availability.DRAIN,
                                                Availability.PAUSE),
                                        random)));
            case LABEL_NODE ->
                node == null
                        ? null
                        : update(
                                node,
                                spec -> spec.getAnnotationsBuilder()
                                        .putLabels("zone", random.nextBoolean() ? "a" : "b"));
            case PROMOTE -> node == null ? null : update(node, spec -> spec.setDesiredRole(NodeRole.MANAGER));
            case DEMOTE -> {
                Node chosen = SpecGenerator.pick(
                        SpecGenerator.sorted(state, Kind.NODE).stream()
                                .filter(each -> each.getSpec().getDesiredRole() == NodeRole.MANAGER)
                                .toList(),
                        random);
                yield chosen == null ? null : update(chosen, spec -> spec.setDesiredRole(NodeRole.WORKER));
            }
            case REMOVE_NODE ->
                node == null || state.nodes().size() <= NODES_MIN || node.getRole() == NodeRole.MANAGER
                        ? null
                        : command.setRemoveNode(RemoveNodeRequest.newBuilder()
                                .setNodeId(node.getId())
                                .setForce(
                                        node.getStatus().getState() != NodeStatus.State.DOWN && random.nextBoolean()));
            case CREATE_NETWORK ->
                state.networks().size() >= NETWORKS_MAX ? null : command.setCreateNetwork(specs.network(random));
            case REMOVE_NETWORK -> {
                Network network = SpecGenerator.pick(SpecGenerator.userNetworks(state), random);
                yield network == null
                        ? null
                        : command.setRemoveNetwork(
                                RemoveNetworkRequest.newBuilder().setNetworkId(network.getId()));
            }
            case CREATE_SECRET ->
                state.secrets().size() >= DATA_MAX
                        ? null
                        : command.setCreateSecret(CreateSecretRequest.newBuilder()
                                .setSpec(SecretSpec.newBuilder()
                                        .setAnnotations(specs.named("secret"))
                                        .setData(ByteString.copyFromUtf8("s" + random.nextInt()))));
            case REMOVE_SECRET -> {
                Secret secret = SpecGenerator.pick(SpecGenerator.sorted(state, Kind.SECRET), random);
                yield secret == null
                        ? null
                        : command.setRemoveSecret(
                                RemoveSecretRequest.newBuilder().setSecretId(secret.getId()));
            }
            case CREATE_CONFIG ->
                state.configs().size() >= DATA_MAX
                        ? null
                        : command.setCreateConfig(CreateConfigRequest.newBuilder()
                                .setSpec(ConfigSpec.newBuilder()
                                        .setAnnotations(specs.named("config"))
                                        .setData(ByteString.copyFromUtf8("c" + random.nextInt()))));
            case REMOVE_CONFIG -> {
                Config config = SpecGenerator.pick(SpecGenerator.sorted(state, Kind.CONFIG), random);
                yield config == null
                        ? null
                        : command.setRemoveConfig(
                                RemoveConfigRequest.newBuilder().setConfigId(config.getId()));
            }
            case CHANGE_POLICIES -> service == null ? null : update(service, spec -> variations.change(spec, random));
            case ATTACH -> {
                Network network = SpecGenerator.pick(SpecGenerator.userNetworks(state), random);
                yield network == null || node == null || attachments(state).size() >= ATTACHMENTS_MAX
                        ? null
                        : command.setAttachNetwork(AttachNetwork.newBuilder()
                                .setNodeId(node.getId())
                                .setRequest(AttachNetworkRequest.newBuilder()
                                        .setContainerId("container")
                                        .setConfig(NetworkAttachmentConfig.newBuilder()
                                                .setTarget(network.getId()))));
            }
            case DETACH -> {
                Task task = SpecGenerator.pick(attachments(state), random);
                yield task == null
                        ? null
                        : command.setDetachNetwork(DetachNetwork.newBuilder()
                                .setNodeId(task.getNodeId())
                                .setRequest(DetachNetworkRequest.newBuilder().setAttachmentId(task.getId())));
            }
            case PIN_VOLUMES,
                    RELEASE_VOLUME,
                    ADOPT_VOLUME,
                    MOVE_VOLUME,
                    CONFIGURE_BACKUPS,
                    BACK_UP_VOLUME,
                    UPDATE_VOLUME_USER,
                    RESTORE_VOLUME -> VolumeWorkload.command(kind, state, world.volumes(), random);
            case ROTATE_DATA, REBALANCE, CROWD_NODE, RELEASE_CROWD -> ChangeWorkload.command(kind, state, random);
            case CHANGE_RULES ->
                command.setUpdateAccess(AccessWorkload.change(CallerPermissions.access(state), random));
            case CHANGE_CLUSTER -> {
                Cluster cluster = state.cluster();
                if (cluster == null) {
                    yield null;
                }
                var spec = cluster.getSpec().toBuilder();
                spec.getOrchestrationBuilder().setTaskHistoryRetentionLimit(random.nextInt(4) - 1);
                yield command.setUpdateCluster(UpdateClusterRequest.newBuilder()
                        .setClusterId(cluster.getId())
                        .setClusterVersion(cluster.getMeta().getVersion())
                        .setSpec(spec));
            }
            default -> throw new IllegalArgumentException(kind + " is not an operation");
        };
    }

    private static List<Task> attachments(ClusterState state) {
        return SpecGenerator.sorted(state, Kind.TASK).stream()
                .filter(task -> task.getSpec().hasAttachment())
                .toList();
    }

    private static Command.Builder update(Service service, Consumer<ServiceSpec.Builder> edit) {
        ServiceSpec.Builder spec = service.getSpec().toBuilder();
        edit.accept(spec);
        return Command.newBuilder()
                .setUpdateService(UpdateServiceRequest.newBuilder()
                        .setServiceId(service.getId())
                        .setServiceVersion(service.getMeta().getVersion())
                        .setSpec(spec));
    }

    private static Command.Builder update(Node node, Consumer<NodeSpec.Builder> edit) {
        NodeSpec.Builder spec = node.getSpec().toBuilder();
        edit.accept(spec);
        return Command.newBuilder()
                .setUpdateNode(UpdateNodeRequest.newBuilder()
                        .setNodeId(node.getId())
                        .setNodeVersion(node.getMeta().getVersion())
                        .setSpec(spec));
    }
}
