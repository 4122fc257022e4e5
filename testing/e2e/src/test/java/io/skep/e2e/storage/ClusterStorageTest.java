package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/** Applies a cluster file with a {@code storage} section to hosts with the real GlusterFS. */
@Order(2)
class ClusterStorageTest {
    /** The hosts' root file system lacks the extended attributes that a brick needs. */
    private static final String FILE = """
            name: home
            hosts:
              - {address: glu1, role: manager}
              - {address: glu2}
              - {address: glu3}
            storage:
              hosts: [glu1, glu2, glu3]
              brick: /var/lib/docker/brick
            """;

    @Test
    void replicatesSharedVolumesToThreeHosts() throws IOException {
        try (DebianLab lab = new DebianLab("glu")) {
            List<DebianHost> hosts = lab.addBare(1, 2, 3);
            DebianHost manager = hosts.getFirst();
            List<DebianHost> workers = hosts.subList(1, 3);
            Files.writeString(lab.laptop().resolve("cluster.yaml"), FILE);
            String packages = " --package " + DebianLab.packages();

            assertThat(lab.shell("skep cluster apply" + packages).expect())
                    .contains("create the volume skep on glu1, glu2, glu3");

            lab.shell("docker --context home load -i " + lab.image() + """
                     >&2
                    docker --context home service create --detach --no-resolve-image --constraint node.role==manager --name db \\
                      --mount src=data,dst=/data,volume-label=io.skep.volume=shared \\
                      bb:1 sh -c 'echo kept >/data/row; exec sleep 1000'
                    """).expect();
            for (DebianHost worker : workers) {
                Await.untilEquals(
                        "the replica and the mount of " + worker.name() + " have the file",
                        LabSwarm.SOON,
                        "kept\nkept\n",
                        () -> worker.shell("find /var/lib/docker/brick /mnt/skep -name row -exec cat {} +")
                                .out());
            }
            assertThat(manager.shell("gluster volume get skep auth.allow").expect())
                    .contains("%1$s.1,%1$s.2,%1$s.3".formatted(lab.net()));

            DebianHost crashed = workers.getFirst();
            crashed.shell("systemctl kill --signal=KILL skep-storage").expect();
            Await.untilEquals(
                    "the volume is mounted again",
                    LabSwarm.SOON,
                    "kept\n",
                    () -> crashed.shell("find /mnt/skep -name row -exec cat {} +")
                            .out());
            assertThat(lab.shell("skep cluster plan" + packages).expect()).doesNotContain("GlusterFS");
        }
    }
}
