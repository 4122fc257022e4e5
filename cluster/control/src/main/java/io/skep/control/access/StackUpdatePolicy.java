package io.skep.control.access;

import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ApiCaller;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import org.jspecify.annotations.Nullable;

/** Access to safe updates. They stop and restore a whole stack, so a role for some of its services is not enough. */
public final class StackUpdatePolicy {
    private StackUpdatePolicy() {}

    /** Returns why a caller may not start, cancel or undo the updates of a stack, or null. */
    public static CommandPolicy.@Nullable Denial denial(ClusterState state, CallerPermissions rights, String stack) {
        return rights.isAdministrator() || role(state, rights, stack).getNumber() >= Role.OPERATOR_VALUE
                ? null
                : new CommandPolicy.Denial(
                        false,
                        "access denied: " + rights.callerName() + " is not an operator of " + StackUpdates.title(stack)
                                + "; an administrator can grant that role");
    }

    /** Returns an update without its specs and credentials, or null if the caller may not see it. */
    static @Nullable StackUpdate shown(ClusterState state, CallerPermissions rights, StackUpdate update) {
        if (role(state, rights, update.getStack()) == Role.NONE) {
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
