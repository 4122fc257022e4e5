package io.skep.e2e.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.replica.ReplicaCluster.Pair;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.condition.EnabledOnOs;

/** A cluster looks after the sparse volume of a database, on three real kernels. */
@Tag("privileged")
@Tag("slow")
@Order(4)
@EnabledOnOs(architectures = "amd64", disabledReason = "User-Mode Linux runs only on x64")
final class ReplicaRepairTest {
    private static final String VOLUME = Database.SQLITE.fullName();
    private static final String FILL =
            "fallocate -l $(($(df -m --output=avail /var/lib | tail -n 1) - 280))M /var/lib/fill";

    @Test
    void theVolumeSurvivesFullDisksAndDamagedBlocks() {
        try (ReplicaCluster cluster = new ReplicaCluster("rfix", List.of(Database.SQLITE))) {
            cluster.form();
            cluster.omitSizeLabel(Database.SQLITE);
            cluster.deploy(1, "replicated", "1", "").expect();
            Pair pair = cluster.awaitSync(VOLUME);
            Await.untilPrints(() -> cluster.skep(1, "volume ls"), "ON DISK");
            assertThat(run(cluster, pair.standby(), "cat README")).contains(VOLUME, "Role: standby");
            run(cluster, pair.primary(), "seq 99999 >.mount/_data/photo; umount .mount");
            Await.untilSucceeds(() -> cluster.lab.shell(pair.primary(), "grep drbd /proc/mounts"));
            try (RowWriter writer = new RowWriter(cluster.lab, Database.SQLITE)) {
                fillsTheHosts(cluster, pair, writer);
                namesAProcessInTheVolume(cluster, pair);
                writer.verify();
                returnsFromADamagedStandby(cluster, pair);
                assertThat(writer.awaitWrites()).isEqualTo(pair.primary());
                repairsFromTheStandby(cluster, pair);
                writer.verify();
            }
            cluster.requireNoSplitBrain();
        }
    }

    @Test
    @EnabledIfSystemProperty(named = "skep.replica.large", matches = "true", disabledReason = "runs in bin/test --long")
    void aNewVolumeTakesGigabytesAtFullSpeedWithoutAQuorum() {
        try (ReplicaCluster cluster = new ReplicaCluster("rbig", List.of(Database.SQLITE))) {
            cluster.form();
            cluster.omitSizeLabel(Database.SQLITE);
            cluster.deploy(1, "replicated", "1", "").expect();
            Pair pair = cluster.awaitSync(VOLUME);
            ReplicaCluster.GUESTS.stream()
                    .filter(guest -> guest != pair.primary())
                    .forEach(guest -> cluster.stopDaemon(guest, "KILL"));

            for (int part = 0; part < 6; part++) {
                System.out.println(run(
                        cluster,
                        pair.primary(),
                        "dd if=/dev/zero of=.mount/_data/film bs=1M count=512 oflag=append conv=notrunc,fsync 2>&1"));
            }
            run(
                    cluster,
                    pair.primary(),
                    "echo credits >>.mount/_data/film; sync; fsfreeze -f .mount; fsfreeze -u .mount");

            assertThat(run(
                            cluster,
                            pair.standby(),
                            "dd if=data.img bs=4096 count=1 iflag=direct skip=$(debugfs -DcR 'bmap _data/film "
                                    + (3 << 18) + "' data.img)"))
                    .startsWith("credits");
        }
    }

    private static void fillsTheHosts(ReplicaCluster cluster, Pair pair, RowWriter writer) {
        run(cluster, pair.standby(), FILL);
        awaitFinding(cluster, "its disk lacks space");
        run(cluster, pair.primary(), "fallocate -l 3G .mount/_data/large; rm .mount/_data/large");
        writer.verify();
        run(cluster, pair.standby(), "rm /var/lib/fill");
        cluster.awaitSync(VOLUME);

        run(cluster, pair.primary(), FILL);
        awaitFinding(cluster, "or delete files in the volume");
        run(cluster, pair.primary(), "rm /var/lib/fill");
        writer.verify();
    }

    private static void namesAProcessInTheVolume(ReplicaCluster cluster, Pair pair) {
        String pid = run(cluster, pair.primary(), "cd .mount/_data; sleep 600 </dev/null >/dev/null 2>&1 & echo $!");
        assertThat(cluster.skep(1, move(cluster, pair)).err()).contains("sleep (pid " + pid + ")");
        run(cluster, pair.primary(), "kill " + pid);
    }

    /** Block 11 has the descriptors of unused groups: a mount checks them, and no write replaces them. */
    private static void returnsFromADamagedStandby(ReplicaCluster cluster, Pair pair) {
        String block = "dd if=data.img bs=4096 skip=11 count=1 iflag=direct | md5sum";
        run(cluster, pair.standby(), "dd if=/dev/urandom of=data.img bs=4096 seek=11 count=1 conv=notrunc,fsync");
        cluster.skep(1, move(cluster, pair) + " --detach").expect();
        Await.until(
                "the standby has the primary's block",
                ReplicaCluster.SETTLED,
                () -> run(cluster, pair.standby(), block).equals(run(cluster, pair.primary(), block)),
                cluster.lab::logs);
        assertThat(cluster.lab.console(pair.standby())).contains("group descriptors corrupted");
        assertThat(cluster.awaitSync(VOLUME).primary()).isEqualTo(pair.primary());
    }

    private static void repairsFromTheStandby(ReplicaCluster cluster, Pair pair) {
        run(
                cluster,
                pair.primary(),
                "echo rot | dd of=data.img bs=4096 seek=$(debugfs -cR 'bmap _data/photo 9' data.img) conv=notrunc,fsync");
        assertThat(cluster.skep(1, "volume repair " + VOLUME).err())
                .contains("nothing shows which one is right", ": photo");
        awaitFinding(cluster, "one of the two disks may be failing");
        run(
                cluster,
                pair.standby(),
                "seq 99999 | tail -c +$((9 * 4096 + 1)) | head -c 4096 | cmp - $(ls -t differing/* | head -n 1)");
        cluster.skep(1, move(cluster, pair)).expect();
        run(cluster, pair.standby(), "echo test | tee /sys/fs/ext4/drbd*/trigger_fs_error");
        awaitFinding(cluster, "has errors");

        assertThat(cluster.skep(1, "volume repair " + VOLUME + " --from " + cluster.lab.name(pair.standby()))
                        .expect())
                .contains("of the standby's copy are replaced");
        cluster.awaitSync(VOLUME);
        assertThat(cluster.skep(1, "status").out()).doesNotContain("skep volume repair");
        run(cluster, pair.primary(), """
                cp --sparse=always data.img /var/lib/copy.img
                mkdir /tmp/copy; mount -o loop /var/lib/copy.img /tmp/copy
                seq 99999 | cmp - /tmp/copy/_data/photo
                """);
    }

    private static String move(ReplicaCluster cluster, Pair pair) {
        return "volume move " + VOLUME + " --to " + cluster.lab.name(pair.standby());
    }

    private static void awaitFinding(ReplicaCluster cluster, String text) {
        Await.untilPrints(() -> cluster.skep(1, "status"), text);
    }

    private static String run(ReplicaCluster cluster, int guest, String lines) {
        return cluster.lab
                .shell(guest, "cd /var/lib/skep/engine/volumes/.replicas/*/; " + lines)
                .expect();
    }
}
