package io.skep.e2e.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.replica.ReplicaCluster.Pair;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;

/** PostgreSQL's pinned volume is replicated, and survives a power cut of its node, on three real kernels. */
@Tag("privileged")
@Tag("slow")
@Order(2)
@EnabledOnOs(architectures = "amd64", disabledReason = "User-Mode Linux runs only on x64")
final class ReplicaFailoverTest {
    private static final String VOLUME = Database.POSTGRES.fullName();

    @Test
    void theDatabaseReturnsOnTheStandbyWithEveryAcknowledgedRow() {
        try (ReplicaCluster cluster = new ReplicaCluster("rep", List.of(Database.POSTGRES))) {
            cluster.form();
            cluster.deploy(1, "pinned", "1", "").expect();
            try (RowWriter writer = new RowWriter(cluster.lab, Database.POSTGRES)) {
                int first = writer.awaitWrites();
                assertThat(cluster.skep(1, "volume replicate " + VOLUME).expect())
                        .contains("Volume " + VOLUME + " is replicated from " + cluster.lab.name(first));
                cluster.deploy(1, "pinned", "1", "").expect();
                Pair pair = cluster.awaitSync(VOLUME);
                int standby = pair.standby();
                assertThat(cluster.lab.shell(standby, "ip -s xfrm state").expect())
                        .as("the sync was encrypted")
                        .containsPattern("lifetime current:\\s+[0-9]{8,}\\(bytes\\)");
                assertThat(cluster.skep(1, "volume inspect " + VOLUME).expect())
                        .containsPattern("\"Encrypted\": ?true");
                assertThat(cluster.skep(1, "node preview-loss " + cluster.lab.name(first))
                                .expect())
                        .containsPattern(VOLUME + " +returns");
                assertThat(writer.awaitWrites()).isEqualTo(first);

                cluster.lab.control("poweroff", first);
                assertThat(writer.awaitWrites()).isEqualTo(standby);
                writer.verify();
                Await.untilPrints(() -> cluster.skep(standby, "status"), "has only one current copy");

                cluster.lab.control("poweron", first);
                assertThat(cluster.awaitSync(VOLUME).standby()).isEqualTo(first);
                cluster.skep(standby, "app failback ledger").expect();
                assertThat(writer.awaitWrites()).isEqualTo(first);

                assertThat(cluster.deploy(standby, "pinned", "bad", "--safe").status())
                        .isEqualTo(1);
                writer.verify();
                assertThat(cluster.skep(standby, "volume ls").expect()).contains(VOLUME + ".failed-");
                exportsAndImports(cluster);
                writer.verify();

                growsBeforeItIsFull(cluster, first, pair.sizeBytes());
                cluster.skep(standby, "volume replicate --undo " + VOLUME).expect();
                writer.verify();
            }
        }
    }

    private static void exportsAndImports(ReplicaCluster cluster) {
        String arguments = VOLUME + " " + cluster.lab.state().resolve("export");
        cluster.docker(1, "service scale " + VOLUME + "=0").expect();
        Await.untilSucceeds(() -> cluster.skep(1, "volume export " + arguments));
        assertThat(cluster.skep(1, "volume import " + arguments).expect()).contains(VOLUME + ".replaced-");
        assertThat(cluster.pair(1, VOLUME).isInSync()).isTrue();
        cluster.docker(1, "service scale -d " + VOLUME + "=1").expect();
    }

    /** Takes half of the free space at a time, until the files are larger than the whole volume was. */
    private static void growsBeforeItIsFull(ReplicaCluster cluster, int primary, long sizeBytes) {
        String data = cluster.docker(primary, "volume inspect --format {{.Mountpoint}} " + VOLUME)
                .expect();
        Await.untilSucceeds(() -> cluster.lab.shell(primary, """
                cd %s; mkdir -p large
                free=$(df -B1 --output=avail . | tail -n 1)
                [ $free -lt 50000000 ] || fallocate -l $((free / 2)) large/$RANDOM$RANDOM
                [ $(du -sb large | cut -f 1) -gt %d ]
                rm -r large
                """.formatted(data, sizeBytes)));
    }
}
