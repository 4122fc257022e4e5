package io.skep.engine.volume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SharedMountGuardTest {
    @TempDir
    private Path directory;

    @Test
    void readsFstabAndMountUnits() throws IOException {
        Files.writeString(directory.resolve("fstab"), """
                # für später
                  #nas:/old /mnt/old nfs defaults
                UUID=1 / ext4 defaults 0 1
                UUID=2 /mnt/stick vfat noauto
                /swap none swap sw
                half a
                oak:/pool\t/mnt/pool/ glusterfs
                nas:/films /mnt/my\\040films nfs4 ro 0 0
                me@elm: /mnt/elm fuse.sshfs defaults
                /dev/rbd0 /mnt/block xfs noatime,_netdev
                """, StandardCharsets.ISO_8859_1);
        Path units = Files.createDirectories(directory.resolve("systemd/system"));
        Files.writeString(units.resolve("mnt-ceph.mount"), "[Mount]\nWhat=oak:/\nWhere = /mnt/ceph\nType=ceph\n");
        Files.createSymbolicLink(units.resolve("masked.mount"), Path.of("/dev/null"));

        assertThat(DeclaredMount.all(directory))
                .filteredOn(DeclaredMount::isShared)
                .map(each -> each.target().toString())
                .containsExactly("/mnt/pool", "/mnt/my films", "/mnt/elm", "/mnt/block", "/mnt/ceph");
    }

    @Test
    void rejectsOnlyPathsUnderUnmountedMountPoints() throws IOException {
        Files.createDirectories(directory.resolve("real/pool"));
        Files.createSymbolicLink(directory.resolve("mnt"), Path.of("real"));
        Files.createSymbolicLink(directory.resolve("data"), directory.resolve("mnt/pool/not/yet"));
        Files.createSymbolicLink(directory.resolve("loop"), Path.of("loop"));
        Files.writeString(
                directory.resolve("fstab"), "oak:/pool " + directory + "/mnt/pool glusterfs\nnas:/root / nfs\n");
        SharedMountGuard shared = new SharedMountGuard(directory);

        for (String inside : List.of("mnt/pool", "real/pool/app", "data", "data/below", "mnt/../real/pool")) {
            assertThatThrownBy(() -> shared.requireMounted(directory + "/" + inside), inside)
                    .hasMessageStartingWith(
                            directory + "/real/pool is not mounted (glusterfs in " + directory + "/fstab)");
        }
        for (String outside : List.of("mnt", "mnt/pool2", "mnt/pool/..", "loop")) {
            shared.requireMounted(directory + "/" + outside);
        }
    }
}
