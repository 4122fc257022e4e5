package io.skep.api.follow;

import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.control.access.CallerPermissions;
import io.skep.control.follow.FollowStatus;
import io.skep.control.follow.FollowedStacks;
import io.skep.control.follow.StackDrift;
import io.skep.store.ClusterState;
import io.skep.wire.ApiCaller;
import io.skep.wire.FollowSettings;
import io.skep.wire.FollowedStack;
import io.skep.wire.GitDeployment;
import io.skep.wire.GitSource;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/** The JSON of a followed stack. Of its credentials, only the names are written. */
final class FollowedStackJson {
    private FollowedStackJson() {}

    static FollowSettings read(JsonIn in) {
        return FollowSettings.newBuilder()
                .setSource(GitSource.newBuilder()
                        .setUrl(in.text("URL"))
                        .setBranch(in.text("Branch"))
                        .setUsername(in.text("Username"))
                        .setToken(in.text("Token").strip())
                        .setAllowHttpToken(in.flag("AllowHTTPToken"))
                        .setCaCertificate(in.text("CACert"))
                        .setSshKey(in.text("SSHKey"))
                        .setSshKnownHosts(in.text("SSHKnownHosts")))
                .setPath(in.text("Path"))
                .addAllComposeFiles(in.texts("ComposeFiles"))
                .setIntervalSeconds(in.number32("IntervalSeconds"))
                .setTimeoutSeconds(in.number32("TimeoutSeconds"))
                .setNoSafe(in.flag("NoSafe"))
                .setEnvFile(in.text("EnvFile"))
                .putAllRegistryLogins(in.map("RegistryLogins"))
                .build();
    }

    /** Writes a stack as the caller sees it. The state is unfiltered. */
    static void write(JsonOut out, ClusterState state, FollowedStack stack, boolean withLogs) {
        FollowSettings settings = stack.getSettings();
        FollowStatus status = FollowStatus.of(state, stack);
        ApiCaller owner = FollowedStacks.owner(stack);
        out.text("Name", stack.getId());
        out.text("URL", settings.getSource().getUrl());
        out.text("Branch", settings.getSource().getBranch());
        out.text("Path", settings.getPath());
        out.texts("ComposeFiles", settings.getComposeFilesList());
        out.number("IntervalSeconds", settings.getIntervalSeconds());
        out.number("TimeoutSeconds", settings.getTimeoutSeconds());
        out.flag("NoSafe", settings.getNoSafe());
        out.flag("AllowHTTPToken", settings.getSource().getAllowHttpToken());
        out.text(
                "Owner",
                owner == null
                        ? "local administrator"
                        : CallerPermissions.of(CallerPermissions.access(state), owner)
                                .callerName());
        out.texts("Credentials", credentials(settings));
        out.text("State", status.phase().name().toLowerCase(Locale.ROOT));
        out.text("Error", status.error());
        out.text("HeadCommit", stack.getHead());
        out.text("AppliedCommit", stack.getAppliedCommit());
        out.texts("Drift", StackDrift.of(state, stack));
        out.text("WebhookPath", stack.getWebhookToken().isEmpty() ? "" : WebhookEndpoint.path(stack.getWebhookToken()));
        out.array("Deployments", stack.getDeploymentsList(), (item, deployment) -> write(item, deployment, withLogs));
    }

    private static void write(JsonOut out, GitDeployment deployment, boolean withLog) {
        out.number("Number", deployment.getNumber());
        out.text("Commit", deployment.getCommit());
        out.text("Subject", deployment.getSubject());
        out.text(
                "State",
                deployment.getAwaitsOwner()
                        ? "waiting"
                        : deployment.getState().name().toLowerCase(Locale.ROOT));
        out.time("StartedAt", deployment.getStartedAt());
        out.text("FinishedAt", deployment.hasFinishedAt() ? JsonOut.timeText(deployment.getFinishedAt()) : "");
        out.text("Error", deployment.getError());
        if (withLog) {
            out.text("Log", deployment.getLog());
        }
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
