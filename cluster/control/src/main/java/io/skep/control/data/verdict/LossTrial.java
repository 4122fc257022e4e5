package io.skep.control.data.verdict;

import io.skep.apitypes.balance.LossForecast;
import io.skep.apitypes.balance.LossForecast.AppOutcome;
import io.skep.control.data.DataUsers;
import io.skep.control.data.replica.Failover;
import io.skep.control.data.volume.CpuShortfall;
import io.skep.control.data.volume.DataArchitecture;
import io.skep.control.data.volume.MountStorage;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.ImageCopies;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.StandbyDuties;
import io.skep.control.model.TaskStates;
import io.skep.control.service.dependency.Dependency;
import io.skep.control.service.dependency.DependencyCheck;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.control.service.scheduler.TrialPlacement;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.ProtectedProject;
import io.skep.wire.Service;
import io.skep.wire.StandbyCheck;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the failover, the scheduler and the check of dependencies for a lost node, in a transaction that is discarded.
 */
final class LossTrial {
    private final ClusterState state;
    private final Node lost;
    private final ProtectionAdvice advice;
    private final boolean quorum;
    private final boolean recoverable;
    private final Transaction trial;
    private final Map<String, Failover.Outlook> outlooks;
    private final TrialPlacement placement;
    /** By service ID. */
    private final Map<String, List<LossEffect>> effects = new HashMap<>();

    LossTrial(ClusterState state, Node lost, ProtectionAdvice advice, Instant now) {
        this.state = state;
        this.lost = lost;
        this.advice = advice;
        this.quorum = keepsQuorum(state, lost.getId());
        this.recoverable = !quorum && Survivors.canRecover(state, lost.getId());
        this.trial = new Transaction(state, now);
        trial.put(
                Kind.NODE,
                lost.toBuilder()
                        .setStatus(lost.getStatus().toBuilder().setState(NodeStatus.State.DOWN))
                        .build());
        this.outlooks = Failover.trial(trial, now, lost.getId(), NodeFit.RULES);
        this.placement = new TrialPlacement(trial, now);
        List<Task> tasks = TrialPlacement.tasksOn(state, lost.getId());
        placement.replaceLost(tasks);
        addInStartOrder(tasks);
        for (VolumeRecord volume : state.volumes().values()) {
            if (PeriodicCopies.standbyId(volume).equals(lost.getId())) {
                DataUsers.activeTasks(state, volume.getName()).stream()
                        .flatMap(task -> Stream.ofNullable(state.services().get(task.getServiceId())))
                        .forEach(service -> add(withoutStandby(service, volume)));
            }
        }
    }

    private static boolean keepsQuorum(ClusterState state, String lostId) {
        List<Node> managers = state.nodes().values().stream()
                .filter(node -> node.getRole() == NodeRole.MANAGER)
                .toList();
        return managers.stream()
                        .filter(node -> !node.getId().equals(lostId) && Nodes.isReady(state, node.getId()))
                        .count()
                > managers.size() / 2;
    }

    boolean keepsQuorum() {
        return quorum;
    }

    Stream<LossEffect> effects() {
        return effects.values().stream().flatMap(List::stream);
    }

    /** Adds the effects on the data of slots without a task. Of a job only the data counts, because it runs again. */
    Stream<LossEffect> effectsOn(Service service) {
        boolean job = TaskStates.isJob(service);
        return Stream.concat(
                job ? Stream.empty() : effects.getOrDefault(service.getId(), List.of()).stream(),
                ClusterApp.tasksOrNext(state, service).stream()
                        .filter(task -> job || task.getNodeId().isEmpty())
                        .flatMap(task -> Stream.ofNullable(ofIdle(service, task))));
    }

    private void add(LossEffect effect) {
        effects.computeIfAbsent(effect.service().getId(), _ -> new ArrayList<>())
                .add(effect);
    }

    private record Replaced(Task task, LossEffect effect) {}

    /** Starts the replacements as their dependencies allow: first those that need no command. */
    private void addInStartOrder(List<Task> tasks) {
        List<Replaced> open = new ArrayList<>();
        for (Task task : tasks) {
            LossEffect effect = of(Objects.requireNonNull(state.services().get(task.getServiceId())), task);
            if (effect.targetId().isEmpty()) {
                add(effect);
            } else {
                open.add(new Replaced(task, effect));
            }
        }
        for (boolean commanded : List.of(false, true)) {
            for (int before = -1; before != open.size(); ) {
                before = open.size();
                open.removeIf(each -> start(each, commanded));
            }
        }
        for (Replaced each : open) {
            Service service = each.effect().service();
            add(LossEffect.waits(
                    service, "it depends on service " + awaited(service) + ", which would not be ready", ""));
        }
    }

    private boolean start(Replaced replaced, boolean commanded) {
        LossEffect effect = replaced.effect();
        String awaited = awaited(effect.service());
        if ((!commanded && effect.outcome() == AppOutcome.RETURNS_AFTER_COMMAND)
                || (awaited != null && !isOnItsWay(awaited))) {
            return false;
        } else if (awaited != null) {
            effect = effect.withDoubt("it depends on service " + awaited + ", which is not ready now");
        }
        placement.start(replaced.task());
        add(
                commanded && effect.outcome() == AppOutcome.RETURNS
                        ? effect.with(
                                AppOutcome.RETURNS_AFTER_COMMAND,
                                effect.reason() + ", once its dependencies have failed over",
                                "")
                        : effect);
        return true;
    }

    /** Returns whether a service starts on another node, or is stopped only for an operation that outlasts the loss. */
    private boolean isOnItsWay(String name) {
        Service service = state.services().byName(name);
        return service != null
                && state.tasksOfService(service.getId()).stream()
                        .filter(task -> TaskStates.isDesired(task) && !TaskStates.isTerminal(task))
                        .anyMatch(task -> task.getNodeId().isEmpty()
                                ? resumes(service, task)
                                : !task.getNodeId().equals(lost.getId()));
    }

    private boolean resumes(Service service, Task task) {
        LossEffect ofData = ofIdle(service, task);
        return (StackUpdates.active(state, service) != null
                        || ClusterApp.volumes(state, task).stream().anyMatch(VolumeRecord::hasHold))
                && (ofData == null || ofData.outcome() != AppOutcome.WAITS);
    }

    /** Returns the name of a service without which this one does not start, or null. */
    private @Nullable String awaited(Service service) {
        DependencyCheck check = new DependencyCheck(trial.state(), _ -> true);
        Service provider = NetworkModes.provider(state, service.getSpec().getTask());
        if (provider != null && !check.isUp(provider, Dependency.Condition.SERVICE_STARTED)) {
            return DisplayFormat.serviceName(provider);
        }
        DependencyCheck.Obstacle obstacle = check.obstacle(service);
        return obstacle != null && obstacle.required() ? obstacle.dependency().service() : null;
    }

    private LossEffect withoutStandby(Service service, VolumeRecord volume) {
        String subject = SingleCopy.title(volume) + " loses its standby";
        boolean stalls = Replicas.isInSync(volume) && !Replicas.pair(volume).getManual();
        if (!quorum && (stalls || volume.getPeriodic().getSet().getLeased())) {
            return LossEffect.waits(
                    service,
                    subject + (stalls ? ", and writes stall" : ", and its writers stop") + " without a quorum",
                    advice.forQuorum());
        }
        return LossEffect.staysUp(service, subject + (stalls ? "; writes stall for some seconds" : ""));
    }

    private LossEffect of(Service service, Task task) {
        List<VolumeRecord> volumes = ClusterApp.volumes(state, task);
        long others = state.tasksOfService(service.getId()).stream()
                .filter(other ->
                        TaskStates.isServing(other) && !other.getNodeId().equals(lost.getId()))
                .count();
        if (others > 0 && volumes.isEmpty()) {
            return LossEffect.staysUp(
                    service, others + (others == 1 ? " task runs" : " tasks run") + " on other nodes");
        }
        LossEffect blocked = blocked(service, volumes);
        if (blocked != null) {
            return blocked;
        }
        TrialPlacement.Result next = placement.result(task);
        if (!next.nodeId().isEmpty()) {
            return onTarget(service, task, volumes, next.nodeId());
        } else if (!placement.isReplaced(task)) {
            return LossEffect.waits(
                    service, next.reason(), TaskStates.isGlobal(service) ? "" : "give it a restart policy");
        } else if (!SingleCopy.unpinned(state, service, task).isEmpty()) {
            return LossEffect.waits(service, next.reason(), advice.fix(service, null));
        }
        // A standby is chosen for one group of volumes, and may lack the resources for several at once.
        boolean reserves = !volumes.isEmpty() && task.getSpec().getResources().hasReservations();
        return LossEffect.waits(
                service,
                next.reason(),
                reserves ? "free resources on " + Nodes.name(state, PeriodicCopies.standbyId(volumes.getFirst())) : "");
    }

    /** Returns the effect on a protected project of the lost node. */
    LossForecast.App ofProject(VolumeRecord recipe) {
        Failover.Outlook outlook = outlooks.get(recipe.getName());
        String standby = Nodes.name(state, PeriodicCopies.standbyId(recipe));
        ProtectedProject project = recipe.getProject();
        String obstacle = outlook == null || !PeriodicCopies.hasCopy(recipe)
                ? SingleCopy.status(state, recipe)
                : !outlook.obstacle().isEmpty()
                        ? outlook.obstacle()
                        : !project.getStandbyProblem().isEmpty()
                                ? standby + " could not start it: " + project.getStandbyProblem()
                                : "";
        if (outlook == null || !obstacle.isEmpty()) {
            return waiting(recipe, obstacle, "");
        } else if (!quorum && !recoverable) {
            return waiting(recipe, "the cluster would have no quorum", Survivors.fix(state, lost.getId(), advice));
        }
        String command =
                !quorum ? Survivors.COMMAND : outlook.unattended() ? "" : PeriodicCopies.failoverCommand(state, recipe);
        return new LossForecast.App(
                recipe.getStack(),
                command.isEmpty() ? AppOutcome.RETURNS : AppOutcome.RETURNS_AFTER_COMMAND,
                true,
                outlook.asOf(),
                command,
                List.of(standby),
                false,
                "on " + standby + ", with its data as of " + PeriodicCopies.time(PeriodicCopies.copy(recipe)),
                "");
    }

    private static LossForecast.App waiting(VolumeRecord recipe, String reason, String fix) {
        return new LossForecast.App(
                recipe.getStack(), AppOutcome.WAITS, false, null, "", List.of(), false, reason, fix);
    }

    private @Nullable LossEffect ofIdle(Service service, Task task) {
        List<VolumeRecord> volumes = ClusterApp.volumes(state, task).stream()
                .filter(volume -> volume.getNodeId().equals(lost.getId()))
                .toList();
        LossEffect blocked = volumes.isEmpty() ? null : blocked(service, volumes);
        if (volumes.isEmpty() || blocked != null) {
            return blocked;
        }
        String targetId = Objects.requireNonNull(
                        trial.state().volumes().get(volumes.getFirst().getName()))
                .getNodeId();
        return onTarget(service, task, volumes, targetId);
    }

    /** Returns the effect of a volume that does not fail over or of the quorum's loss, or null. */
    private @Nullable LossEffect blocked(Service service, List<VolumeRecord> volumes) {
        for (VolumeRecord volume : volumes) {
            String subject = SingleCopy.title(volume);
            if (!SingleCopy.hasSecond(volume)) {
                return ClusterApp.wantsCopy(volume)
                        ? LossEffect.waits(service, subject + ": " + SingleCopy.status(state, volume), "")
                        : LossEffect.waits(service, subject + " is only on this node", advice.fix(service, volume));
            }
        }
        for (VolumeRecord volume : volumes) {
            Failover.Outlook outlook = outlooks.get(volume.getName());
            if (outlook == null || !outlook.obstacle().isEmpty()) {
                String why = outlook == null ? SingleCopy.status(state, volume) : outlook.obstacle();
                return LossEffect.waits(
                        service, SingleCopy.title(volume) + ": " + why, quorum ? "" : advice.forQuorum());
            }
        }
        boolean periodic = volumes.stream().noneMatch(Replicas::isReplicated);
        return quorum || (periodic && recoverable)
                ? null
                : LossEffect.waits(
                        service,
                        "the cluster would have no quorum",
                        periodic ? Survivors.fix(state, lost.getId(), advice) : advice.forQuorum());
    }

    private LossEffect onTarget(Service service, Task task, List<VolumeRecord> volumes, String targetId) {
        Node target = Objects.requireNonNull(state.nodes().get(targetId));
        String name = DisplayFormat.name(target);
        StandbyCheck check = StandbyDuties.check(target, service);
        String lostImage = check == null ? ImageCopies.loss(state, service, lost.getId()) : null;
        if (check != null && !check.getProblem().isEmpty()) {
            return LossEffect.waits(
                    service,
                    name + " could not start it: " + check.getProblem(),
                    "fix that on " + name + ", which keeps checking");
        } else if (lostImage != null) {
            return LossEffect.waits(service, lostImage, "");
        }
        List<Failover.Outlook> failovers = volumes.stream()
                .flatMap(volume -> Stream.ofNullable(outlooks.get(volume.getName())))
                .toList();
        Instant asOf = failovers.stream()
                .flatMap(each -> Stream.ofNullable(each.asOf()))
                .min(Comparator.naturalOrder())
                .orElse(null);
        String reason = "on " + name + (volumes.isEmpty() ? "" : ", with its data")
                + (asOf == null ? "" : " as of " + asOf.truncatedTo(ChronoUnit.SECONDS));
        LossEffect returns = new LossEffect(
                service,
                AppOutcome.RETURNS,
                reason,
                volumes.isEmpty() ? "a second replica keeps it up" : "",
                targetId,
                doubt(target, service, volumes),
                asOf);
        List<MountStorage> left = SingleCopy.unpinned(state, service, task);
        String shortfall = volumes.isEmpty() ? null : CpuShortfall.of(state, lost.getId(), targetId);
        String manual = failovers.stream()
                .filter(each -> !each.unattended())
                .map(Failover.Outlook::whyManual)
                .findFirst()
                .orElse(null);
        String empty = emptyPath(service, check);
        String risk = DataArchitecture.warning(state, lost.getId(), targetId);
        if (!left.isEmpty()) {
            return returns.with(
                    AppOutcome.RETURNS_WITHOUT_DATA,
                    "on " + name + ", but " + left.getFirst().name() + " stays behind",
                    advice.fix(service, null));
        } else if (empty != null) {
            return returns.with(
                    AppOutcome.RETURNS_WITHOUT_DATA,
                    "on " + name + ", where " + empty + " is empty",
                    "copy its files to " + name);
        } else if (!quorum) {
            return returns.with(
                    AppOutcome.RETURNS_AFTER_COMMAND,
                    reason + ", after a command, because the cluster would have no quorum"
                            + (shortfall == null ? "" : "; " + shortfall),
                    Survivors.COMMAND);
        } else if (manual != null) {
            return returns.with(
                    AppOutcome.RETURNS_AFTER_COMMAND,
                    reason + ", after a command, because " + manual + (shortfall == null ? "" : "; " + shortfall),
                    PeriodicCopies.failoverCommand(state, volumes.getFirst()));
        } else if (risk != null && MountStorage.takesDataAlong(state, task)) {
            return returns.with(
                    AppOutcome.RETURNS,
                    (asOf == null ? "on " + name : reason) + "; " + risk,
                    "constrain the service to one architecture");
        } else if (shortfall != null) {
            return returns.with(
                    AppOutcome.RETURNS, reason + "; " + shortfall, "if it needs that, choose another standby");
        }
        return returns;
    }

    /** Returns a read-only path that has files on the lost node and none on the target, or null. */
    private @Nullable String emptyPath(Service service, @Nullable StandbyCheck onTarget) {
        StandbyCheck here = StandbyDuties.check(lost, service);
        return here == null || onTarget == null
                ? null
                : onTarget.getEmptyPathsList().stream()
                        .filter(path -> !here.getEmptyPathsList().contains(path))
                        .findFirst()
                        .orElse(null);
    }

    private String doubt(Node target, Service service, List<VolumeRecord> volumes) {
        for (VolumeRecord volume : volumes) {
            var health = Replicas.pair(volume).getPrimaryHealth();
            if (health.getDamaged() || health.getDifferingBytes() > 0) {
                return "a replica is damaged; run \"skep volume repair " + volume.getName() + "\"";
            }
        }
        String name = DisplayFormat.name(target);
        StandbyCheck check = StandbyDuties.check(target, service);
        if (!NodeCapabilities.isSkep(target)) {
            return name + " cannot confirm that it could start it; that needs Skep";
        } else if (check == null) {
            return name + " has not confirmed that it could start it";
        }
        return StandbyDuties.hasOtherImage(check)
                ? name + " has another version of its image; deploy it again if its tag has moved"
                : "";
    }
}
