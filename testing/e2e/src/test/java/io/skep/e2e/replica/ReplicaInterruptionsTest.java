package io.skep.e2e.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.replica.ReplicaCluster.Pair;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;

/** A database survives the loss of its node in a safe update, two reboots in a row, and a shutdown of all hosts. */
@Tag("privileged")
@Tag("slow")
@EnabledOnOs(architectures = "amd64", disabledReason = "User-Mode Linux runs only on x64")
final class ReplicaInterruptionsTest {
    private static final Database DATABASE = Database.SQLITE;
    private static final String VOLUME = DATABASE.fullName();

    @Test
    void theStandbyTakesOverWithEveryAcknowledgedRow() {
        try (ReplicaCluster cluster = new ReplicaCluster("rin", List.of(DATABASE))) {
            cluster.form();
            Await.untilSucceeds(() -> cluster.lab.shell(1, "grep -q version /proc/drbd && ! grep cs: /proc/drbd"));
            cluster.deploy(1, "replicated", "1", "").expect();
            try (RowWriter writer = new RowWriter(cluster.lab, DATABASE)) {
                int first = writer.awaitWrites();
                Pair pair = cluster.awaitSync(VOLUME);
                int second = pair.standby();
                int third = 6 - first - second;

                // This version deletes the data before it fails.
                cluster.deploy(third, "replicated", "bad", "--safe --detach").expect();
                Await.untilPrints(() -> cluster.docker(third, "service ps " + VOLUME), "Failed");
                cluster.lab.control("poweroff", first);
                assertThat(writer.awaitWrites()).isEqualTo(second);
                writer.verify();
                assertThat(cluster.docker(second, "volume ls").expect()).contains(VOLUME + ".failed-");

                cluster.lab.control("poweron", first);
                Await.until(
                        "skepd has started",
                        ReplicaCluster.SETTLED,
                        () -> cluster.docker(first, "version").status() == 0,
                        cluster.lab::logs);
                cluster.stopDaemon(second, "PWR");
                assertThat(writer.awaitWrites()).isEqualTo(first);
                cluster.startDaemon(second);
                var _ = cluster.awaitSync(VOLUME);

                List.of(second, first, third)
                        .forEach(guest -> cluster.lab
                                .shell(guest, "kill -PWR $(cat /run/engine.pid)")
                                .expect());
                ReplicaCluster.GUESTS.forEach(guest -> cluster.lab
                        .shell(guest, "tail --pid $(cat /run/engine.pid) -f /dev/null")
                        .expect());
                cluster.lab.control("poweroff", first);
                List.of(second, third).forEach(cluster::startDaemon);
                assertThat(writer.awaitWrites()).isEqualTo(second);
                writer.verify();
            }
        }
    }
}
