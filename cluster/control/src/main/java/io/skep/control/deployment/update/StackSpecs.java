package io.skep.control.deployment.update;

import com.google.protobuf.Message;
import io.skep.control.access.CommandPolicy;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.IdSource;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.RenamedVolumes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.network.exposure.KeptRestrictions;
import io.skep.control.network.exposure.Successions;
import io.skep.control.network.proxy.FormerServices;
import io.skep.control.network.proxy.MovingNames;
import io.skep.control.network.proxy.RouteTable;
import io.skep.control.service.job.JobRuns;
import io.skep.control.service.rotation.SpecVersions;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.JobStatus;
import io.skep.wire.RemoveServiceRequest;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.UpdateServiceRequest;
import io.skep.wire.UpdateStatus;
import io.skep.wire.UpdateStatus.UpdateState;
import io.skep.wire.Version;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Applies and restores the service specs of an update. */
final class StackSpecs {
    private final IdSource ids;
    private final UnlockedCommands commands;

    StackSpecs(IdSource ids, UnlockedCommands commands) {
        this.ids = ids;
        this.commands = commands;
    }

    /**
     * Returns the state with the specs that an update aims at.
     *
     * @throws CommandException if one is invalid, or the caller may not deploy it
     */
    ClusterState preview(ClusterState state, Instant now, StackUpdate update) {
        Transaction scratch = new Transaction(state, now);
        if (update.getUndoes().isEmpty()) {
            execute(scratch, now, update, update.getServicesList());
            RouteTable.of(scratch.state()).rejectConflictsAmong(update.getServicesList());
        } else {
            update.getPreviousList().stream()
                    .filter(service -> update.getServicesList().contains(DisplayFormat.serviceName(service)))
                    .forEach(service -> requireRestorable(state, update, service.getSpec()));
            restore(scratch, now, update);
            validateRestored(new Transaction(scratch.state(), now), now, update);
        }
        return scratch.state();
    }

    /** Makes the requested changes to the named services, as the caller. Changes nothing if it throws. */
    void apply(Transaction transaction, Instant now, StackUpdate update, List<String> names) {
        Transaction scratch = new Transaction(transaction.state(), now);
        execute(scratch, now, update, names);
        scratch.events().forEach(event -> copy(event, transaction));
    }

    private static <T extends Message> void copy(Event<T> event, Transaction transaction) {
        T after = event.after();
        Service current = transaction.state().services().get(event.id());
        if (after == null) {
            transaction.remove(event.kind(), event.id());
        } else if (after instanceof Service service && !service.getDown() && current != null && current.hasEndpoint()) {
            transaction.put(
                    Kind.SERVICE,
                    service.toBuilder().setEndpoint(current.getEndpoint()).build());
        } else {
            transaction.put(event.kind(), after);
        }
    }

    private void execute(Transaction scratch, Instant now, StackUpdate update, List<String> names) {
        for (String name : update.getRequest().getRemoveServicesList()) {
            Service service = own(scratch.state(), update, name);
            if (service != null && names.contains(name)) {
                commands.execute(
                        scratch,
                        now,
                        asCaller(update)
                                .setRemoveService(
                                        RemoveServiceRequest.newBuilder().setServiceId(service.getId()))
                                .build());
            }
        }
        Set<String> pending = new HashSet<>(update.getServicesList());
        update.getAppliedList().forEach(pending::remove);
        for (ServiceSpec spec : update.getRequest().getServicesList()) {
            String name = spec.getAnnotations().getName();
            if (names.contains(name)) {
                pending.remove(name);
                deploy(scratch, now, update, spec, pending);
                releasePorts(
                        scratch,
                        Objects.requireNonNull(scratch.state().services().byName(name)));
            }
        }
    }

    /**
     * Deploys a service as if the pending ones had no routes, so that names can move in any order. {@link #preview}
     * judges the final names.
     */
    private void deploy(Transaction scratch, Instant now, StackUpdate update, ServiceSpec spec, Set<String> pending) {
        Transaction released = new Transaction(scratch.state(), now);
        if (MovingNames.release(released, spec, pending).isEmpty()) {
            store(scratch, now, update, spec);
            return;
        }
        Transaction deployed = new Transaction(released.state(), now);
        store(deployed, now, update, spec);
        deployed.events().forEach(event -> copy(event, scratch));
    }

    /** The state changes together with the spec, so that the earlier version of a stopped service never starts. */
    private void store(Transaction scratch, Instant now, StackUpdate update, ServiceSpec spec) {
        commands.execute(scratch, now, deployment(scratch.state(), update, spec));
        String name = spec.getAnnotations().getName();
        ChangeServiceState.Action action = update.getRequest().getStatesMap().get(name);
        if (action != null) {
            String id = Objects.requireNonNull(scratch.state().services().byName(name))
                    .getId();
            commands.execute(
                    scratch,
                    now,
                    asCaller(update)
                            .setChangeServiceState(ChangeServiceState.newBuilder()
                                    .setServiceId(id)
                                    .setAction(action))
                            .build());
        }
    }

    /** Anticipates the allocator, so that a later service can take a port that this one gives up. */
    private static void releasePorts(Transaction scratch, Service service) {
        if (service.hasEndpoint()
                && !service.getSpec().getEndpoint().equals(service.getEndpoint().getSpec())) {
            scratch.put(Kind.SERVICE, service.toBuilder().clearEndpoint().build());
        }
    }

    private static @Nullable Service own(ClusterState state, StackUpdate update, String name) {
        Service service = state.services().byName(name);
        return service != null && StackUpdates.stackOf(service).equals(update.getStack()) ? service : null;
    }

    static Command.Builder asCaller(StackUpdate update) {
        return update.hasCaller() ? Command.newBuilder().setCaller(update.getCaller()) : Command.newBuilder();
    }

    private static Command deployment(ClusterState state, StackUpdate update, ServiceSpec spec) {
        Service current = own(state, update, spec.getAnnotations().getName());
        return current == null
                ? asCaller(update)
                        .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec))
                        .build()
                : asCaller(update)
                        .setUpdateService(updateOf(current).setSpec(spec))
                        .build();
    }

    private static UpdateServiceRequest.Builder updateOf(Service service) {
        return UpdateServiceRequest.newBuilder()
                .setServiceId(service.getId())
                .setServiceVersion(service.getMeta().getVersion());
    }

    private static void requireRestorable(ClusterState state, StackUpdate update, ServiceSpec spec) {
        String name = spec.getAnnotations().getName();
        CommandPolicy.Denial denial = CommandPolicy.denial(state, deployment(state, update, spec));
        if (denial != null) {
            throw new CommandException(Code.PERMISSION_DENIED, denial.text());
        } else if (state.services().byName(name) != null && own(state, update, name) == null) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "service " + name + " now belongs to another stack; remove it first");
        }
    }

    /** Rolls each service back to its own spec, which checks the ports and references but allows old secrets. */
    private void validateRestored(Transaction scratch, Instant now, StackUpdate update) {
        StackUpdates.services(scratch.state(), update.getStack()).forEach(service -> releasePorts(scratch, service));
        for (Service service : StackUpdates.services(scratch.state(), update.getStack())) {
            Service stored = scratch.put(
                    Kind.SERVICE,
                    service.toBuilder().setPreviousSpec(service.getSpec()).build());
            commands.execute(
                    scratch,
                    now,
                    Command.newBuilder()
                            .setUpdateService(updateOf(stored).setRollback(UpdateServiceRequest.Rollback.PREVIOUS))
                            .build());
        }
    }

    /** Applies the specs of an operator's rollback, which then holds the ones that it has replaced. */
    void rollBack(Transaction transaction, Instant now, StackUpdate.Builder update) {
        List<Service> replaced = UpdateRecords.snapshot(transaction.state(), update.getStack());
        restore(transaction, now, update.build());
        for (Service before : replaced) {
            Service after = transaction.state().services().byName(DisplayFormat.serviceName(before));
            if (after == null) {
                FormerServices.removed(transaction, before.getSpec());
            } else {
                Successions.record(transaction, before, after);
            }
        }
        // Other stacks follow only if the rollback passes the versions on to them.
        Predicate<Service> holdsVersion = user ->
                !update.getRequest().hasObjects() || StackUpdates.stackOf(user).equals(update.getStack());
        update.getPreviousList()
                .forEach(service -> SpecVersions.makeCurrent(transaction, service.getSpec(), holdsVersion));
        update.clearPrevious().addAllPrevious(replaced).addAllApplied(update.getServicesList());
    }

    /**
     * Restores the specs from before a failed or cancelled update, except for the restrictions that it has added.
     *
     * @param needed the names of services that must not be removed
     */
    void undo(Transaction transaction, Instant now, StackUpdate.Builder update, Set<String> needed) {
        ClusterState state = transaction.state();
        Transaction scratch = new Transaction(state, now);
        restore(scratch, now, update.build(), needed);
        Map<String, Service> earlier = UpdateRecords.byName(StackUpdates.services(scratch.state(), update.getStack()));
        KeptRestrictions kept = KeptRestrictions.of(
                state, UpdateRecords.byName(StackUpdates.services(state, update.getStack())), earlier);
        Set<String> staying = new HashSet<>();
        kept.services().values().forEach(service -> staying.add(service.getId()));
        scratch.events().stream()
                .filter(event -> event.after() != null || !staying.contains(event.id()))
                .forEach(event -> copy(event, transaction));
        kept.services().forEach((name, service) -> {
            if (!service.equals(earlier.get(name))) {
                transaction.put(
                        Kind.SERVICE,
                        service.toBuilder()
                                .setSpecVersion(Version.newBuilder().setIndex(state.version()))
                                .build());
            }
        });
        update.addAllNotes(kept.notes());
    }

    private void restore(Transaction transaction, Instant now, StackUpdate update) {
        restore(transaction, now, update, Set.of());
    }

    /**
     * Makes the stack's services those from before the update, except for the ones that it keeps. It cannot fail,
     * whatever the caller may do by now.
     *
     * @param needed the names of services that must not be removed
     */
    private void restore(Transaction transaction, Instant now, StackUpdate update, Set<String> needed) {
        ClusterState before = transaction.state();
        for (Service service : StackUpdates.services(transaction.state(), update.getStack())) {
            if (!needed.contains(DisplayFormat.serviceName(service))
                    && update.getPreviousList().stream()
                            .noneMatch(previous ->
                                    DisplayFormat.serviceName(previous).equals(DisplayFormat.serviceName(service))
                                            && previous.getSpec().getModeCase()
                                                    == service.getSpec().getModeCase())) {
                transaction.remove(Kind.SERVICE, service.getId());
            }
        }
        for (Service kept : update.getPreviousList()) {
            Service previous = kept.toBuilder()
                    .setSpec(RenamedVolumes.follow(before, kept.getSpec()))
                    .build();
            Service current = transaction.state().services().byName(DisplayFormat.serviceName(previous));
            if ((current == null || differs(update, current, previous))
                    && !update.getKeptServicesList().contains(DisplayFormat.serviceName(previous))) {
                transaction.put(Kind.SERVICE, restored(transaction.state(), now, update, previous, current));
            }
        }
    }

    /** A restart of a service that the deployment has not changed is nothing to undo. */
    private static boolean differs(StackUpdate update, Service current, Service previous) {
        ServiceSpec.Builder spec = previous.getSpec().toBuilder();
        if (!update.getServicesList().contains(DisplayFormat.serviceName(current))) {
            spec.getTaskBuilder().setForceUpdate(current.getSpec().getTask().getForceUpdate());
        }
        return !current.getSpec().equals(spec.build());
    }

    private Service restored(
            ClusterState state, Instant now, StackUpdate update, Service previous, @Nullable Service current) {
        Service.Builder service = current == null
                ? Service.newBuilder()
                        .setId(ids.nextId())
                        .setRepeats(previous.getRepeats())
                        .setStopped(previous.getStopped())
                        .setDown(previous.getDown())
                        .addAllProtectedMounts(previous.getProtectedMountsList())
                : current.toBuilder();
        service.setSpec(previous.getSpec())
                .setSpecVersion(Version.newBuilder().setIndex(state.version()))
                .setOrdered(service.getOrdered() || previous.getOrdered())
                .clearPreviousSpec()
                .clearPreviousSpecVersion()
                .clearUpdateStatus();
        if (previous.hasSchedule()) {
            return JobRuns.withSchedule(
                    current,
                    service.mergeJobStatus(JobStatus.getDefaultInstance()).build());
        } else if (TaskStates.isJob(previous)) {
            JobRuns.start(service.clearSchedule(), null, now);
            return service.build();
        }
        UpdateStatus.Builder status = service.getUpdateStatusBuilder()
                .setState(UpdateState.ROLLBACK_STARTED)
                .setStartedAt(ProtoTimes.timestamp(now))
                .setMessage("rolled back with its stack");
        if (update.getProtectsData()) {
            // All tasks have stopped, so nothing is left to roll.
            status.setState(UpdateState.ROLLBACK_COMPLETED).setCompletedAt(ProtoTimes.timestamp(now));
        }
        return service.build();
    }
}
