package io.skep.control.access;

import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ApiCaller;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Access to deployments. Safe updates and rollbacks stop or restore a whole stack, and need a role for it. A plain
 * deployment needs one only for the services that it changes.
 */
public final class StackUpdatePolicy {
    private StackUpdatePolicy() {}

    /** Returns why a caller may not make a change, or null. */
    public static CommandPolicy.@Nullable Denial denial(
            ClusterState state, CallerPermissions rights, ChangeStackUpdate change) {
        StackUpdate active = StackUpdates.active(state, change.getStack());
        boolean allowed = switch (change.getChangeCase()) {
            // A key could claim the deployment of a commit, and the files describe the whole stack.
            case START ->
                change.getStart().getKey().isEmpty()
                        && !change.getStart().hasSource()
                        && operates(state, rights, requested(change));
            // Another caller's deployment may return other services to earlier specs too.
            case CANCEL ->
                active != null
                        && active.getCaller().getName().equals(rights.callerName())
                        && operates(state, rights, active);
            case ROLL_BACK, DELETE_COPY, PUT_SOURCE, ALLOW_IMAGES, CHANGE_NOT_SET -> false;
        };
        return allowed ? null : denial(state, rights, change.getStack());
    }

    /** Returns why a caller may not start, cancel or undo the updates of a stack, or null. */
    public static CommandPolicy.@Nullable Denial denial(ClusterState state, CallerPermissions rights, String stack) {
        return rights.isAdministrator() || role(state, rights, stack).getNumber() >= Role.OPERATOR_VALUE
                ? null
                : new CommandPolicy.Denial(
                        false,
                        "access denied: " + rights.callerName() + " is not an operator of " + StackUpdates.title(stack)
                                + "; an administrator can grant that role");
    }

    private static StackUpdate requested(ChangeStackUpdate change) {
        StackUpdate.Builder update = StackUpdate.newBuilder()
                .setStack(change.getStack())
                .setRequest(change.getStart())
                .addAllServices(change.getStart().getRemoveServicesList());
        change.getStart()
                .getServicesList()
                .forEach(spec -> update.addServices(spec.getAnnotations().getName()));
        return update.build();
    }

    /** Returns whether a caller is an operator of all that a deployment changes. */
    public static boolean operates(ClusterState state, CallerPermissions rights, StackUpdate update) {
        return role(state, rights, update.getStack()).getNumber() >= Role.OPERATOR_VALUE
                || operatesEachService(state, rights, update);
    }

    private static boolean operatesEachService(ClusterState state, CallerPermissions rights, StackUpdate update) {
        return update.getRequest().getPlain()
                && update.getServicesCount() > 0
                && update.getServicesList().stream()
                        .allMatch(name ->
                                // A service that it has removed is among the previous ones.
                                Stream.concat(
                                                Stream.ofNullable(
                                                        state.services().byName(name)),
                                                update.getPreviousList().stream())
                                        .map(service -> service.getSpec().getAnnotations())
                                        .filter(service -> service.getName().equals(name))
                                        .limit(1)
                                        .anyMatch(service -> StackNames.of(service)
                                                        .equals(update.getStack())
                                                && rights.roleFor(service).getNumber() >= Role.OPERATOR_VALUE));
    }

    /** Returns an update without its specs and credentials, or null if the caller may not see it. */
    static @Nullable StackUpdate shown(ClusterState state, CallerPermissions rights, StackUpdate update) {
        boolean seesStack = role(state, rights, update.getStack()) != Role.NONE;
        if (!seesStack && !operatesEachService(state, rights, update)) {
            return null;
        }
        StackUpdate.Builder shown = update.toBuilder()
                .clearPrevious()
                .clearSurvey()
                .setCaller(ApiCaller.newBuilder().setName(update.getCaller().getName()));
        if (update.getPreviousCount() > 0) {
            // Shows only that specs are kept.
            shown.addPrevious(Service.getDefaultInstance());
        }
        if (!seesStack) {
            shown.clearUnhealthyBefore().clearListeners().clearUnrestoredPaths().clearNeighbourIds();
            if (update.getVolumesCount() + update.getUncopiedCount() > 0) {
                // A live copy names the data of all services.
                shown.clearNotes().clearVolumes().clearUncopied().clearNodes();
            }
        }
        shown.getRequestBuilder().clearServices();
        shown.getNodesBuilderList().forEach(NodeWork.Builder::clearImages);
        return shown.build();
    }

    private static Role role(ClusterState state, CallerPermissions rights, String stack) {
        Service single = state.services().byName(stack.substring(stack.indexOf(':') + 1));
        return single != null
                        && StackNames.of(single.getSpec().getAnnotations()).isEmpty()
                        && StackUpdates.stackOf(single).equals(stack)
                ? rights.roleFor(single.getSpec().getAnnotations())
                : rights.roleForStack(stack);
    }
}
