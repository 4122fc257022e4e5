package io.skep.control.command;

import io.skep.control.access.CallerPermissions;
import io.skep.control.model.CommandException;
import io.skep.control.model.StackUpdates;
import io.skep.control.network.exposure.ExposureDiff;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import java.time.Instant;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Finds the restrictions that a command weakens. Only an administrator may give one up. */
public final class CommandWidenings {
    private CommandWidenings() {}

    /** Returns false if a command cannot widen access, which spares most services the comparison. */
    public static boolean arePossible(ClusterState state, Command command) {
        ChangeStackUpdate change = command.getChangeStackUpdate();
        Predicate<ServiceSpec> concerns = spec -> ExposureDiff.concerns(state, spec);
        return switch (command.getKindCase()) {
            case CREATE_SERVICE -> concerns.test(command.getCreateService().getSpec());
            case UPDATE_SERVICE ->
                concerns.test(command.getUpdateService().getSpec())
                        || concerns(state, command.getUpdateService().getServiceId());
            case REMOVE_SERVICE -> concerns(state, command.getRemoveService().getServiceId());
            case CHANGE_SERVICE_STATE ->
                concerns(state, command.getChangeServiceState().getServiceId());
            case CHANGE_SERVICES ->
                command.getChangeServices().getServiceIdsList().stream().anyMatch(id -> concerns(state, id));
            case CHANGE_STACK_UPDATE ->
                !change.hasStart()
                        || Stream.concat(
                                        change.getStart().getServicesList().stream(),
                                        StackUpdates.services(state, change.getStack()).stream()
                                                .map(Service::getSpec))
                                .anyMatch(concerns);
            case UPDATE_PROXY, UPDATE_DASHBOARD_LOGINS, SET_PROJECT_LABELS -> true;
            default -> false;
        };
    }

    private static boolean concerns(ClusterState state, String serviceId) {
        Service service = state.services().get(serviceId);
        return service != null
                && (ExposureDiff.concerns(state, service.getSpec())
                        || ExposureDiff.concerns(state, service.getPreviousSpec()));
    }

    /** Returns a command whose whole effect shows in the next state. */
    public static Command atOnce(Command command) {
        Command.Builder whole = command.toBuilder();
        if (command.hasChangeServices()) {
            whole.getChangeServicesBuilder().setAtOnce(true);
        }
        return whole.build();
    }

    /** Returns a warning for each restriction that a command has weakened. */
    public static List<String> of(ClusterState before, ClusterState after, Command command, CommandResult result) {
        if (!command.hasChangeStackUpdate()) {
            return ExposureDiff.between(before, after).warnings();
        }
        // A deployment applies its specs later.
        StackUpdate update = after.stackUpdates().get(result.getId());
        return update == null || before.stackUpdates().get(result.getId()) != null
                ? List.of()
                : update.getWideningsList();
    }

    /** Rejects an operator's command that would widen access, after a trial in a transaction that is discarded. */
    static void requireAdministrator(
            ClusterState state, Instant now, Command command, BiFunction<Transaction, Command, CommandResult> trial) {
        if (!command.hasCaller() || !arePossible(state, command)) {
            return;
        }
        CallerPermissions rights = CallerPermissions.of(CallerPermissions.access(state), command.getCaller());
        if (rights.isAdministrator()) {
            return;
        }
        Transaction scratch = new Transaction(state, now);
        CommandResult result = trial.apply(scratch, atOnce(command));
        List<String> widenings = of(state, scratch.state(), command, result);
        if (!widenings.isEmpty()) {
            throw new CommandException(
                    CommandException.Code.PERMISSION_DENIED,
                    "access denied: " + rights.callerName() + " may not widen access: " + widenings.getFirst()
                            + "; keep that restriction, or ask an administrator");
        }
    }
}
