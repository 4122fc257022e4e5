package io.skep.containerd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.containerd.types.Descriptor;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** Extracts layers before their parents, with a real containerd. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
final class StagedLayerTest {
    private final ContainerdFixture fixture = new ContainerdFixture();
    private final LayerStore layers = new LayerStore(fixture.containerd, "overlayfs");
    private final Lease lease = Lease.create(fixture.containerd, "test", Instant.now());

    StagedLayerTest() throws Exception {}

    @AfterAll
    void stop() throws IOException {
        fixture.close();
    }

    private Descriptor store(Tar tar) throws Exception {
        ContentStore.StoredBlob blob = new ContentStore(fixture.containerd)
                .write(UUID.randomUUID().toString(), new ByteArrayInputStream(tar.bytes()), lease);
        return Descriptor.newBuilder()
                .setMediaType("application/vnd.oci.image.layer.v1.tar")
                .setDigest(blob.digest())
                .setSize(blob.size())
                .build();
    }

    /** Returns the directory of the upper layer, which is staged before the lower one exists. */
    private Path unpack(Descriptor lower, Descriptor upper, Descriptor inOrder) throws IOException {
        List<String> diffIds = List.of(lower.getDigest(), upper.getDigest());
        try (StagedLayer staged = StagedLayer.extract(layers, upper, lease).orElseThrow()) {
            layers.unpack(lower, diffIds, 0, lease);
            layers.unpack(inOrder, diffIds, 1, staged, lease);
        }
        return LayerStore.lowerDirectories(
                        layers.view(UUID.randomUUID().toString(), LayerStore.chainId(diffIds), lease.interceptor())
                                .getFirst())
                .getFirst();
    }

    @Test
    void usesTheStagedFilesWithTheirWhiteouts() throws Exception {
        Descriptor lower = store(new Tar().directory("etc").file("etc/old", "1").directory("tmp", 01777));
        Descriptor upper = store(new Tar()
                .file("etc/.wh.old", "")
                .file("etc/new", "2")
                .directory("tmp", 01777)
                .file("tmp/file", "3"));

        // A fallback to sequential extraction would fail on this descriptor.
        Path files = unpack(lower, upper, Descriptor.getDefaultInstance());

        assertThat(files.resolve("etc/new")).hasContent("2");
        assertThat((int) Files.getAttribute(files.resolve("etc/old"), "unix:mode") & 0170000)
                .as("a whiteout is a character device")
                .isEqualTo(0020000);
    }

    @Test
    void extractsAgainIfAnUnlistedDirectoryInheritsItsMode() throws Exception {
        Descriptor lower = store(new Tar().directory("tmp", 01777));
        Descriptor upper = store(new Tar().file("tmp/file", "1"));

        Path files = unpack(lower, upper, upper);

        assertThat(Files.getAttribute(files.resolve("tmp"), "unix:mode")).isEqualTo(041777);
        assertThat(files.resolve("tmp/file")).hasContent("1");
    }

    @Test
    void verifiesTheDiffIdOfStagedFiles() throws Exception {
        Descriptor layer = store(new Tar().file("file", "other"));
        List<String> diffIds = List.of("sha256:" + "0".repeat(64));

        try (StagedLayer staged = StagedLayer.extract(layers, layer, lease).orElseThrow()) {
            assertThatThrownBy(() -> layers.unpack(layer, diffIds, 0, staged, lease))
                    .hasMessageContaining("has diff ID " + layer.getDigest());
        }
        assertThat(layers.has(diffIds.getFirst())).isFalse();
    }
}
