package io.skep.api.follow;

import io.skep.api.http.JsonOut;
import io.skep.apitypes.follow.FollowRequest;
import io.skep.apitypes.follow.FollowedStackDetails;
import io.skep.apitypes.follow.FollowedStackDetails.DeploymentState;
import io.skep.common.Times;
import io.skep.control.access.CallerPermissions;
import io.skep.control.deployment.follow.FollowStatus;
import io.skep.control.deployment.follow.FollowedStacks;
import io.skep.control.deployment.follow.StackDrift;
import io.skep.store.ClusterState;
import io.skep.wire.ApiCaller;
import io.skep.wire.FollowSettings;
import io.skep.wire.FollowedStack;
import io.skep.wire.GitDeployment;
import io.skep.wire.GitSource;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The JSON of a followed stack. Of its credentials, only the names are written. */
final class FollowedStackJson {
    private FollowedStackJson() {}

    static FollowSettings read(FollowRequest in) {
        return FollowSettings.newBuilder()
                .setSource(GitSource.newBuilder()
                        .setUrl(in.url())
                        .setBranch(in.branch())
                        .setUsername(in.username())
                        .setToken(in.token().strip())
                        .setAllowHttpToken(in.allowHttpToken())
                        .setCaCertificate(in.caCert())
                        .setSshKey(in.sshKey())
                        .setSshKnownHosts(in.sshKnownHosts()))
                .setPath(in.path())
                .addAllComposeFiles(in.composeFiles())
                .setIntervalSeconds(in.intervalSeconds())
                .setTimeoutSeconds(in.timeoutSeconds())
                .setNoSafe(in.noSafe())
                .setEnvFile(in.envFile())
                .putAllRegistryLogins(in.registryLogins())
                .build();
    }

    /** Describes a stack as the caller sees it. The state is unfiltered. */
    static FollowedStackDetails describe(ClusterState state, FollowedStack stack, boolean withLogs) {
        FollowSettings settings = stack.getSettings();
        FollowStatus status = FollowStatus.of(state, stack);
        ApiCaller owner = FollowedStacks.owner(stack);
        return new FollowedStackDetails(
                stack.getId(),
                settings.getSource().getUrl(),
                settings.getSource().getBranch(),
                settings.getPath(),
                settings.getComposeFilesList(),
                settings.getIntervalSeconds(),
                settings.getTimeoutSeconds(),
                settings.getNoSafe(),
                settings.getSource().getAllowHttpToken(),
                owner == null
                        ? "local administrator"
                        : CallerPermissions.of(CallerPermissions.access(state), owner)
                                .callerName(),
                credentials(settings),
                stateOf(status),
                status.error(),
                stack.getHead(),
                stack.getAppliedCommit(),
                StackDrift.of(state, stack),
                stack.getWebhookToken().isEmpty() ? "" : WebhookEndpoint.path(stack.getWebhookToken()),
                stack.getDeploymentsList().stream()
                        .map(deployment -> describe(deployment, withLogs))
                        .toList());
    }

    private static FollowedStackDetails.Deployment describe(GitDeployment deployment, boolean withLog) {
        return new FollowedStackDetails.Deployment(
                deployment.getNumber(),
                deployment.getCommit(),
                deployment.getSubject(),
                deployment.getAwaitsOwner() ? DeploymentState.WAITING : stateOf(deployment),
                Times.of(deployment.getStartedAt()),
                deployment.hasFinishedAt() ? JsonOut.timeText(deployment.getFinishedAt()) : "",
                deployment.getError(),
                withLog ? deployment.getLog() : null);
    }

    private static FollowedStackDetails.State stateOf(FollowStatus status) {
        return switch (status.phase()) {
            case CHECKING -> FollowedStackDetails.State.CHECKING;
            case DEPLOYING -> FollowedStackDetails.State.DEPLOYING;
            case DEPLOYED -> FollowedStackDetails.State.DEPLOYED;
            case FAILED -> FollowedStackDetails.State.FAILED;
            case UNREACHABLE -> FollowedStackDetails.State.UNREACHABLE;
            case WAITING -> FollowedStackDetails.State.WAITING;
            case PAUSED -> FollowedStackDetails.State.PAUSED;
            case SUSPENDED -> FollowedStackDetails.State.SUSPENDED;
        };
    }

    private static DeploymentState stateOf(GitDeployment deployment) {
        return switch (deployment.getState()) {
            case PENDING -> DeploymentState.PENDING;
            case RUNNING -> DeploymentState.RUNNING;
            case SUCCEEDED -> DeploymentState.SUCCEEDED;
            case FAILED -> DeploymentState.FAILED;
            case CANCELLED -> DeploymentState.CANCELLED;
            case UNRECOGNIZED -> DeploymentState.UNKNOWN;
        };
    }

    private static List<String> credentials(FollowSettings settings) {
        Map<String, String> all = new TreeMap<>(Map.of(
                "token",
                settings.getSource().getToken(),
                "deploy key",
                settings.getSource().getSshKey(),
                "env file",
                settings.getEnvFile()));
        settings.getRegistryLoginsMap().forEach((registry, login) -> all.put("login for " + registry, login));
        all.values().removeIf(String::isEmpty);
        return List.copyOf(all.keySet());
    }
}
