package io.skep.e2e.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.install.EarlierRelease;
import io.skep.e2e.replica.ReplicaCluster.Pair;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;

/** Three managers of the last release are upgraded one at a time, while a client writes to a replicated volume. */
@Tag("privileged")
@Tag("slow")
@Order(4)
@EnabledOnOs(architectures = "amd64", disabledReason = "User-Mode Linux runs only on x64")
final class ReplicaUpgradeTest {
    private static final String VOLUME = Database.SQLITE.fullName();

    @Test
    void thePairKeepsEveryAcknowledgedRowAndStillFailsOver() {
        EarlierRelease release = EarlierRelease.LAST;
        try (ReplicaCluster cluster = new ReplicaCluster("rup", List.of(Database.SQLITE), release.build())) {
            cluster.omitSizeLabel(Database.SQLITE);
            cluster.form();
            cluster.deploy(1, "replicated", "1", "").expect();
            Pair before = cluster.awaitSync(VOLUME);
            int third = ReplicaCluster.GUESTS.stream()
                    .filter(guest -> guest != before.primary() && guest != before.standby())
                    .findFirst()
                    .orElseThrow();
            try (RowWriter writer = new RowWriter(cluster.lab, Database.SQLITE)) {
                assertThat(writer.awaitWrites()).isEqualTo(before.primary());
                for (int guest : List.of(before.standby(), before.primary(), third)) {
                    assertThat(cluster.version(guest)).isEqualTo(release.version());
                    cluster.upgrade(guest);
                    assertThat(cluster.version(guest)).isNotEqualTo(release.version());
                    cluster.awaitSync(VOLUME);
                    writer.verify();
                }

                // A slow restart of the primary's daemon may have swapped the roles.
                Pair after = cluster.awaitSync(VOLUME);
                assertThat(List.of(after.primary(), after.standby()))
                        .containsExactlyInAnyOrder(before.primary(), before.standby());
                cluster.lab.control("poweroff", after.primary());
                assertThat(writer.awaitWrites()).isEqualTo(after.standby());
                writer.verify();
            }
            assertThat(ReplicaCluster.GUESTS)
                    .noneMatch(guest -> cluster.lab.console(guest).contains("Split-Brain"));
        }
    }
}
