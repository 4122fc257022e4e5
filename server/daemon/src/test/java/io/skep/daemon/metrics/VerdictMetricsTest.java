package io.skep.daemon.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.skep.common.container.ProjectMember;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.ProtectedProject;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.StackProtection;
import io.skep.wire.VolumeRecord;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

final class VerdictMetricsTest {
    private static ClusterState withProtectedProjects(String... names) {
        Transaction transaction = new Transaction(ClusterState.empty(), Instant.EPOCH);
        Cluster.Builder cluster = Cluster.newBuilder().setId("cluster");
        transaction.put(
                Kind.NODE,
                Node.newBuilder()
                        .setId("oak")
                        .setStatus(NodeStatus.newBuilder().setState(NodeStatus.State.READY))
                        .build());
        for (int i = 0; i < names.length; i++) {
            cluster.putStackProtections(
                    ProtectedProjects.key(names[i]),
                    StackProtection.newBuilder()
                            .setSettings(ProtectionSettings.getDefaultInstance())
                            .build());
            transaction.put(
                    Kind.VOLUME,
                    VolumeRecord.newBuilder()
                            .setName(ProjectMember.recipeName(names[i]))
                            .setUid("uid" + i)
                            .setNodeId("oak")
                            .setStack(ProtectedProjects.key(names[i]))
                            .setProject(ProtectedProject.newBuilder().setName(names[i]))
                            .build());
        }
        transaction.put(Kind.CLUSTER, cluster.build());
        return transaction.commit();
    }

    private static List<String> series(boolean exposesNames) {
        ByteBuf page = Unpooled.buffer();
        try {
            new VerdictMetrics(withProtectedProjects("blog", "shop"), exposesNames)
                    .write(new Exposition(page), Instant.EPOCH);
            return page.toString(StandardCharsets.UTF_8)
                    .lines()
                    .filter(line -> line.startsWith("skep_app_failover_unattended"))
                    .toList();
        } finally {
            page.release();
        }
    }

    @Test
    void eachProjectHasItsOwnSeriesWithoutItsName() {
        assertThat(series(false))
                .containsExactly(
                        "skep_app_failover_unattended{project_id=\"uid0\",kind=\"project\"} 0.0",
                        "skep_app_failover_unattended{project_id=\"uid1\",kind=\"project\"} 0.0");
    }

    @Test
    void namesAProjectOnRequest() {
        assertThat(series(true))
                .contains("skep_app_failover_unattended{project_id=\"uid1\",kind=\"project\",app=\"shop\"} 0.0");
    }
}
