package io.skep.provision.inventory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StorageSectionTest {
    @TempDir
    private Path directory;

    @Test
    void setsTheSharedVolumeRoot() throws IOException {
        Inventory inventory = read("{hosts: [OAK, elm, pi@ash], path: /srv/pool/}");

        assertThat(inventory.storage())
                .isEqualTo(new StorageSection(List.of("oak", "elm", "ash"), "/srv/pool", "/var/lib/skep-storage"));
        assertThat(inventory.daemon()).containsEntry("shared-volume-root", "/srv/pool");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {hosts: [oak, elm]}                             | exactly 3 hosts
            {hosts: [oak, elm, oak]}                        | duplicate storage host oak
            {hosts: [oak, elm, fir]}                        | unknown storage host "fir"
            {hosts: [oak, elm, ash], path: /mnt/my pool}    | invalid path
            {hosts: [oak, elm, ash], brick: /srv/../etc}    | invalid brick
            {hosts: [oak, elm, ash], brick: /mnt/skep/data} | overlap
            """)
    void rejectsWithTheLine(String storage, String message) {
        assertThatThrownBy(() -> read(storage))
                .hasMessageContaining("cluster.yaml:3")
                .hasMessageContaining(message);
    }

    private Inventory read(String storage) throws IOException {
        return InventoryReader.read(Files.writeString(
                directory.resolve("cluster.yaml"),
                "name: home\nhosts: [{address: oak, role: manager}, elm, pi@ash]\nstorage: " + storage));
    }
}
