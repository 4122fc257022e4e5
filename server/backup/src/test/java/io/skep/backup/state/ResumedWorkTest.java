package io.skep.backup.state;

import static io.skep.backup.state.BackupFixtures.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Cluster;
import io.skep.wire.FollowedStack;
import io.skep.wire.ImageWatch;
import io.skep.wire.NotificationChannel;
import io.skep.wire.ScheduleStatus;
import io.skep.wire.Service;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ResumedWorkTest {
    private static ClusterState unattended() {
        Transaction transaction = new Transaction(BackupFixtures.STATE, NOW);
        Cluster.Builder cluster =
                Lookups.requireCluster(BackupFixtures.STATE).toBuilder().setFloatingAddress("192.0.2.9");
        cluster.getProxyBuilder().setEnabled(true);
        cluster.getProxyIssuersBuilder().getAcmeBuilder();
        cluster.getBackupsBuilder().getSettingsBuilder().setIntervalSeconds(60);
        transaction.put(Kind.CLUSTER, cluster.build());
        transaction.put(
                Kind.NOTIFICATION_CHANNEL,
                NotificationChannel.newBuilder()
                        .setId("monitor")
                        .setSettings(ChannelSettings.newBuilder().setType(ChannelSettings.Type.HEARTBEAT))
                        .build());
        FollowedStack.Builder stack = FollowedStack.newBuilder().setId("shop").setAppliedCommit("0123456789");
        stack.getSettingsBuilder().getSourceBuilder().setUrl("https://git.test/shop");
        transaction.put(Kind.FOLLOWED_STACK, stack.build());
        for (String policy : List.of("digest", "notify")) {
            Service.Builder service = service(policy);
            service.getSpecBuilder().getAnnotationsBuilder().putLabels("io.skep.update", policy);
            transaction.put(Kind.SERVICE, service.build());
            transaction.put(
                    Kind.IMAGE_WATCH, ImageWatch.newBuilder().setId(policy).build());
        }
        transaction.put(
                Kind.SERVICE,
                service("report")
                        .setSchedule(ScheduleStatus.getDefaultInstance())
                        .build());
        return transaction.commit();
    }

    private static Service.Builder service(String name) {
        Service.Builder service = Service.newBuilder().setId(name);
        service.getSpecBuilder().getAnnotationsBuilder().setName(name);
        service.getSpecBuilder().getTaskBuilder().getContainerBuilder().setImage("app:1");
        return service;
    }

    @Test
    void listsAllThatResumes() {
        assertThat(ResumedWork.describe(BackupFixtures.STATE, false)).isEmpty();
        assertThat(ResumedWork.describe(unattended(), false))
                .containsExactly(
                        "take the floating address 192.0.2.9",
                        "resume certificate orders with ACME",
                        "resume the scheduled backups, and the removal of old snapshots",
                        "resume the heartbeat of channel monitor",
                        "resume the schedule of job report",
                        "resume the deployment of stack shop from https://git.test/shop, which deploys any commit after"
                                + " 0123456",
                        "resume the image updates of service digest, which install newer images");
    }

    @Test
    void pausesWhatThePlanSays() {
        ClusterState paused = ResumedWork.pauseDeployments(unattended(), NOW);
        assertThat(ResumedWork.describe(paused, false))
                .isEqualTo(ResumedWork.describe(unattended(), true))
                .endsWith(
                        "pause the deployment of stack shop from https://git.test/shop until \"skep stack sync shop\"",
                        "pause the image updates of service digest until \"skep update run\"");
        assertThat(ResumedWork.pauseDeployments(BackupFixtures.STATE, NOW)).isSameAs(BackupFixtures.STATE);
    }
}
