package io.skep.e2e.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.UmlLab;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;

/** Of two machines with real kernels, the survivor takes over with the replica of a database, and the other yields. */
@Tag("privileged")
@Tag("slow")
@Order(4)
@EnabledOnOs(architectures = "amd64", disabledReason = "User-Mode Linux runs only on x64")
final class ReplicaTakeoverTest {
    private static final String VOLUME = Database.SQLITE.fullName();
    private static final String SHARE = "app protect ledger --yes --share-state";
    private static final String RECOVER = "recover --yes --node-is-off";

    @Test
    void theSurvivorUsesItsReplicaAndTheOldManagerKeepsItsOwn() throws IOException {
        try (ReplicaCluster cluster = new ReplicaCluster("rtake", List.of(Database.SQLITE), UmlLab.HOME, 2)) {
            cluster.init();
            cluster.omitSizeLabel(Database.SQLITE);
            cluster.deploy(1, "replicated", "1", "").expect();
            cluster.join(2, "worker");
            try (RowWriter writer = new RowWriter(cluster.lab, Database.SQLITE)) {
                String password = " --password-file "
                        + Files.writeString(cluster.lab.state().resolve("password"), "correct horse");
                aWorkerAdoptsItsStandby(cluster, writer, password);
                aWorkerKeepsItsPrimary(cluster, writer, password);
            }
            aManagerTakesOverWhileTheOtherWrites(cluster);
            cluster.requireNoSplitBrain();
        }
    }

    private static void aWorkerAdoptsItsStandby(ReplicaCluster cluster, RowWriter writer, String password) {
        cluster.skep(1, SHARE + password).expect();
        assertThat(cluster.awaitSync(VOLUME).standby()).isEqualTo(2);
        assertThat(writer.awaitWrites()).isEqualTo(1);
        cluster.lab.control("poweroff", 1);
        takeOverWithReplica(cluster, password);
        assertThat(writer.awaitWrites()).isEqualTo(2);
        writer.verify();

        cluster.lab.control("poweron", 1);
        awaitYield(cluster, 2, 1);
        replaceKeptReplica(cluster, 2, 1);
        cluster.skep(2, "app move ledger --to " + cluster.lab.name(1)).expect();
        assertThat(writer.awaitWrites()).isEqualTo(1);
    }

    private static void aWorkerKeepsItsPrimary(ReplicaCluster cluster, RowWriter writer, String password) {
        // Otherwise the worker's copy of the state could be from before the move.
        cluster.skep(2, SHARE + password).expect();
        cluster.lab.control("poweroff", 2);
        assertThat(cluster.skep(1, RECOVER + password).expect()).doesNotContain("volume adopt");
        assertThat(writer.awaitWrites()).isEqualTo(1);

        cluster.lab.control("poweron", 2);
        awaitYield(cluster, 1, 2);
        replaceKeptReplica(cluster, 1, 2);
        writer.verify();
    }

    /** With two managers, the primary may always write alone. */
    private static void aManagerTakesOverWhileTheOtherWrites(ReplicaCluster cluster) {
        cluster.skep(1, "node promote " + cluster.lab.name(2)).expect();
        Await.untilEquals("the second manager", ReplicaCluster.SETTLED, "Ready/Reachable", () -> cluster.node(1, 2));
        Await.untilSucceeds(() -> cluster.lab.shell(1, "find /run/skep -name '*.alone' | grep ."));
        write(cluster, 1, "shared");

        cluster.lab.control("partition", 1);
        write(cluster, 1, "unheard");
        Await.untilPrints(() -> cluster.skep(2, "recover --dry-run"), "replica on ");
        takeOverWithReplica(cluster, "");
        write(cluster, 2, "away");

        cluster.lab.control("heal", 1);
        awaitYield(cluster, 2, 1);
        assertThat(inTask(cluster, 2, "ls /data")).isEqualTo("away\ndb\nshared");

        cluster.skep(2, adopt(cluster, 1)).expect();
        assertThat(inTask(cluster, 1, "ls /data")).isEqualTo("db\nshared\nunheard");
    }

    private static void takeOverWithReplica(ReplicaCluster cluster, String options) {
        assertThat(cluster.skep(2, RECOVER + options).expect())
                .contains("replica on " + cluster.lab.name(2), "The recovered apps answer");
    }

    private static String adopt(ReplicaCluster cluster, int guest) {
        return "volume adopt " + VOLUME + " --node " + cluster.lab.name(guest);
    }

    private static void awaitYield(ReplicaCluster cluster, int survivor, int former) {
        Await.untilEquals("the old manager", ReplicaCluster.SETTLED, "Ready/", () -> cluster.node(survivor, former));
        Await.untilSucceeds(() -> cluster.lab.shell(former, "! grep cs: /proc/drbd"));
        assertThat(cluster.docker(former, "ps --quiet").expect()).isEmpty();
        assertThat(cluster.skep(survivor, "status --all").out())
                .contains("node " + cluster.lab.name(former) + " keeps a replica with old data");
    }

    private static void replaceKeptReplica(ReplicaCluster cluster, int survivor, int former) {
        cluster.skep(survivor, "volume rm " + VOLUME + " --node " + cluster.lab.name(former))
                .expect();
        assertThat(cluster.awaitSync(survivor, VOLUME).standby()).isEqualTo(former);
    }

    private static void write(ReplicaCluster cluster, int guest, String file) {
        inTask(cluster, guest, "touch /data/" + file);
        inTask(cluster, guest, "sync");
    }

    private static String inTask(ReplicaCluster cluster, int guest, String command) {
        String id = Await.untilMatches(
                "the task runs on guest " + guest,
                ReplicaCluster.SETTLED,
                () -> cluster.docker(guest, "ps --quiet").expect(),
                ids -> !ids.isEmpty());
        return cluster.docker(guest, "exec " + id + " /busybox " + command).expect();
    }
}
