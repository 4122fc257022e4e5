package io.skep.control.access;

import io.skep.common.label.StackLabels;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.FollowSettings;
import io.skep.wire.FollowedStack;
import io.skep.wire.GitDeployment;
import io.skep.wire.UpdateFollowedStacks;
import org.jspecify.annotations.Nullable;

/** Decides who may make a stack follow a repository, and what others see of it. */
public final class FollowPolicy {
    private FollowPolicy() {}

    /** Returns why a caller who is not an administrator may not make this change, or null. */
    static @Nullable String denial(CallerPermissions rights, UpdateFollowedStacks change) {
        return switch (change.getChangeCase()) {
            case FOLLOW, UNFOLLOW, SYNC ->
                denial(rights, change.getStack(), change.getFollow().getSettings());
            case REPORT, CREATE_AGE_IDENTITY, CHANGE_NOT_SET -> "it requires the admin role";
        };
    }

    /** Returns why a caller may not deploy a stack with these settings, or null. */
    public static @Nullable String denial(CallerPermissions rights, String stack, FollowSettings settings) {
        if (!StackNames.isOperatorOf(rights, stack)) {
            return "it requires the operator role on stack " + stack;
        }
        return settings.getSource().getUrl().startsWith("file://") && !rights.isAdministrator()
                ? "file:// URLs require the admin role"
                : null;
    }

    /** Returns the record as a caller sees it, or null. The output of a deployment may contain its environment. */
    static @Nullable FollowedStack shown(CallerPermissions rights, FollowedStack stack) {
        Role role = rights.roleForStack(stack.getId());
        if (role == Role.NONE) {
            return null;
        }
        FollowedStack.Builder shown = stack.toBuilder();
        if (role.getNumber() < Role.OPERATOR_VALUE) {
            shown.clearWebhookToken();
        }
        if (!rights.canSeeEnvironment(
                role,
                Annotations.newBuilder()
                        .putLabels(StackLabels.NAMESPACE, stack.getId())
                        .build())) {
            for (GitDeployment.Builder deployment : shown.getDeploymentsBuilderList()) {
                deployment.clearLog();
                if (deployment.getState() == GitDeployment.State.FAILED) {
                    deployment.setError("only the stack's operators can see the cause");
                }
            }
        }
        return shown.build();
    }
}
