package io.skep.control.deployment.update;

import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.control.model.StackUpdates;
import io.skep.control.service.rotation.DataKind;
import io.skep.control.service.rotation.DataVersion;
import io.skep.control.service.rotation.RotationCommands;
import io.skep.control.service.rotation.SpecVersions;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.Command;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.UpdateServiceRequest;
import java.time.Instant;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Handles the commands that a deployment would undo, or that would keep it from restoring its stack. A safe update
 * rejects them once it has begun. Until then it gives way, as a plain deployment does.
 */
public final class StackLock {
    private StackLock() {}

    /**
     * Clears the way for a command.
     *
     * @throws CommandException ALREADY_EXISTS, which the API reports as a conflict
     */
    public static void admit(Transaction transaction, Instant now, Command command) {
        ClusterState state = transaction.state();
        Predicate<StackUpdate> conflict = state.stackUpdates().size() == 0 ? null : conflict(state, command);
        if (conflict != null) {
            for (StackUpdate update : state.stackUpdates().values()) {
                if (!update.hasFinishedAt() && conflict.test(update) && !tolerates(update, command)) {
                    giveWay(transaction, now, update);
                }
            }
        }
    }

    /** These commands change no spec or state that the update would overwrite. */
    private static boolean tolerates(StackUpdate update, Command command) {
        return update.getPhase() == StackUpdate.Phase.WAITING
                ? command.hasRunJob()
                        || startsTasks(command)
                        || (command.hasChangeServiceState()
                                && update.getRequest().getStatesCount() == 0)
                : update.getRequest().getPlain() && (command.hasRunJob() || startsTasks(command));
    }

    private static boolean startsTasks(Command command) {
        ChangeServiceState.Action action = command.getChangeServiceState().getAction();
        return command.hasChangeServiceState()
                && (action == ChangeServiceState.Action.START || action == ChangeServiceState.Action.RESTART);
    }

    /** An aborted update is retried if it is automatic, unlike one that another deployment has superseded. */
    private static void giveWay(Transaction transaction, Instant now, StackUpdate update) {
        if (update.getPhase() == StackUpdate.Phase.WAITING) {
            UpdateRecords.fail(
                    transaction, now, update.toBuilder(), "another command changed the stack while the update waited");
        } else {
            supersede(transaction, now, update);
        }
    }

    static void supersede(Transaction transaction, Instant now, StackUpdate update) {
        if (!update.getRequest().getPlain() && update.getPhase() != StackUpdate.Phase.WAITING) {
            throw busy(update);
        }
        StackUpdate.Builder next = update.toBuilder();
        LateVerdicts.defer(transaction.state(), next, _ -> true);
        UpdateRecords.finish(transaction, now, next, StackUpdate.Phase.SUPERSEDED);
    }

    private static CommandException busy(StackUpdate update) {
        return new CommandException(
                Code.ALREADY_EXISTS,
                "a safe update of " + StackUpdates.title(update.getStack())
                        + " is in progress; wait for it, or cancel it with \"" + UpdateText.rollbackCommand(update)
                        + "\"");
    }

    private static @Nullable Predicate<StackUpdate> conflict(ClusterState state, Command command) {
        return switch (command.getKindCase()) {
            case CREATE_SERVICE -> covers(command.getCreateService().getSpec());
            case UPDATE_SERVICE -> {
                UpdateServiceRequest request = command.getUpdateService();
                Service service = state.services().get(request.getServiceId());
                boolean back = request.getRollback() == UpdateServiceRequest.Rollback.PREVIOUS;
                yield service == null
                        ? null
                        : covers(service.getSpec()).or(covers(back ? service.getPreviousSpec() : request.getSpec()));
            }
            case REMOVE_SERVICE -> covers(state, command.getRemoveService().getServiceId());
            case CHANGE_SERVICE_STATE ->
                covers(state, command.getChangeServiceState().getServiceId());
            case RUN_JOB -> covers(state, command.getRunJob().getServiceId());
            case ROTATE_DATA ->
                command.getRotateData().getDryRun()
                        ? null
                        : uses(state, RotationCommands.current(state, command.getRotateData()));
            case REMOVE_SECRET ->
                uses(state, DataKind.SECRET.get(state, command.getRemoveSecret().getSecretId()));
            case REMOVE_CONFIG ->
                uses(state, DataKind.CONFIG.get(state, command.getRemoveConfig().getConfigId()));
            case REMOVE_NETWORK ->
                update -> StackUpdates.specs(update)
                        .flatMap(spec -> Lookups.networksOf(spec).stream())
                        .anyMatch(network -> network.getTarget()
                                .equals(command.getRemoveNetwork().getNetworkId()));
            default -> null;
        };
    }

    private static @Nullable Predicate<StackUpdate> covers(ClusterState state, String serviceId) {
        Service service = state.services().get(serviceId);
        return service == null ? null : covers(service.getSpec());
    }

    private static Predicate<StackUpdate> covers(ServiceSpec spec) {
        return update -> update.getStack().equals(StackUpdates.stackOf(spec.getAnnotations()))
                || update.getServicesList().stream()
                        .anyMatch(spec.getAnnotations().getName()::equalsIgnoreCase);
    }

    private static @Nullable Predicate<StackUpdate> uses(ClusterState state, @Nullable DataVersion data) {
        return data == null
                ? null
                : update -> StackUpdates.specs(update)
                        .flatMap(spec -> SpecVersions.of(state, spec))
                        .anyMatch(used ->
                                used.kind() == data.kind() && used.name().equals(data.name()));
    }
}
