package io.skep.backup.state;

import io.skep.control.deployment.follow.FollowTransitions;
import io.skep.control.deployment.follow.FollowedStacks;
import io.skep.control.deployment.image.WatchedService;
import io.skep.control.model.Lookups;
import io.skep.control.network.certificate.CertificateSources;
import io.skep.control.service.job.JobSchedule;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Cluster;
import io.skep.wire.FollowedStack;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The work that a restored cluster takes up by itself. Whoever goes back to an earlier time may be undoing a
 * deployment, so the automatic ones can be paused.
 */
public final class ResumedWork {
    private ResumedWork() {}

    /** Lists the work, one line each. */
    public static List<String> describe(ClusterState state, boolean pauseDeployments) {
        Cluster cluster = Lookups.requireCluster(state);
        List<String> lines = new ArrayList<>();
        if (!cluster.getFloatingAddress().isEmpty()) {
            lines.add("take the floating address " + cluster.getFloatingAddress());
        }
        if (cluster.getProxy().getEnabled() && CertificateSources.issuers(state).hasAcme()) {
            lines.add("resume certificate orders with ACME");
        }
        if (cluster.getBackups().getSettings().getIntervalSeconds() > 0) {
            lines.add("resume the scheduled backups, and the removal of old snapshots");
        }
        state.notificationChannels().values().stream()
                .map(channel -> (channel.getSettings().getType() == ChannelSettings.Type.HEARTBEAT
                                ? "resume the heartbeat of channel "
                                : "resume notifications to channel ")
                        + channel.getId())
                .sorted()
                .forEach(lines::add);
        state.services().values().stream()
                .filter(job -> job.hasSchedule() && !JobSchedule.isSuspended(job))
                .map(job -> "resume the schedule of job " + DisplayFormat.serviceName(job))
                .sorted()
                .forEach(lines::add);
        state.followedStacks().values().stream()
                .map(stack -> describe(stack, pauseDeployments || stack.getPaused()))
                .sorted()
                .forEach(lines::add);
        updatedServices(state)
                .map(service -> pauseDeployments || service.watch().getPaused()
                        ? "pause the image updates of service " + service.name() + " until \"skep update run\""
                        : "resume the image updates of service " + service.name() + ", which install newer images")
                .sorted()
                .forEach(lines::add);
        return lines;
    }

    private static String describe(FollowedStack stack, boolean paused) {
        String what = "the deployment of stack " + stack.getId() + " from "
                + stack.getSettings().getSource().getUrl();
        if (paused) {
            return "pause " + what + " until \"skep stack sync " + stack.getId() + "\"";
        }
        return "resume " + what + ", which deploys "
                + (stack.getAppliedCommit().isEmpty()
                        ? "the latest commit"
                        : "any commit after " + FollowedStacks.abbreviate(stack.getAppliedCommit()));
    }

    private static Stream<WatchedService> updatedServices(ClusterState state) {
        return WatchedService.all(state).stream()
                .filter(service -> service.policy().isAutomatic());
    }

    /** Pauses the deployments from git and the image updates, each until a user resumes it. */
    public static ClusterState pauseDeployments(ClusterState restored, Instant now) {
        Transaction transaction = new Transaction(restored, now);
        restored.followedStacks().values().forEach(stack -> FollowTransitions.pause(transaction, now, stack));
        updatedServices(restored)
                .forEach(service -> transaction.put(
                        Kind.IMAGE_WATCH,
                        service.watch().toBuilder().setPaused(true).build()));
        return transaction.isEmpty() ? restored : transaction.commit();
    }
}
