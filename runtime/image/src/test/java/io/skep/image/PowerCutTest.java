package io.skep.image;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.Digests;
import io.skep.common.Timings;
import io.skep.common.image.RegistrySettings;
import io.skep.containerd.ContainerdFixture;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.containerd.PowerCutDisk;
import io.skep.containerd.Tar;
import io.skep.image.distribution.DistributionClient;
import io.skep.linux.AtomicFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that acknowledged writes survive a power failure, and that layers corrupted by an earlier one are repaired. */
@Timeout(120)
@Tag("privileged")
final class PowerCutTest {
    private static final String FIRST = "the first layer";
    private static final String SECOND = "the second layer";
    private static final TestImages.TestImage IMAGE = TestImages.image(
            new Tar().directory("etc").file("etc/first", FIRST).bytes(),
            new Tar()
                    .directory("bin")
                    .file("bin/second", SECOND)
                    .link("bin/link", "second")
                    .bytes());

    private PowerCutDisk disk;
    private ContainerdFixture fixture;
    private LayerStore layers;
    private ImageStore store;
    private Images images;

    @BeforeEach
    void start() throws IOException {
        disk = new PowerCutDisk();
        fixture = new ContainerdFixture(disk.path().resolve("skep"));
        restartEngine();
    }

    @AfterEach
    void stop() throws IOException {
        try {
            fixture.close();
        } finally {
            disk.close();
        }
    }

    private void restartEngine() {
        layers = new LayerStore(fixture.containerd, "overlayfs");
        store = new ImageStore(fixture.containerd, layers, InstantSource.system());
        images = new Images(
                store,
                List::of,
                new DistributionClient(RegistrySettings.DEFAULT, Map.of()),
                ImagePeers.NONE,
                InstantSource.system(),
                new Timings(),
                _ -> {});
    }

    private void cutPower() throws IOException {
        disk.cut();
        fixture.close();
        disk.boot();
        fixture = new ContainerdFixture(disk.path().resolve("skep"));
        restartEngine();
    }

    private void load() throws InterruptedException {
        images.load(new ByteArrayInputStream(TestImages.legacyArchive(IMAGE, "app:1")), List.of(), _ -> {});
    }

    private static String chainId() {
        return LayerStore.chainId(IMAGE.layers().stream().map(Digests::of).toList());
    }

    /** Returns the directories of the layers below a new container, the topmost first, without verifying them. */
    private List<Path> container(String id, String parent) {
        return LayerStore.lowerDirectories(
                layers.prepare(id, parent, store.lease(id).interceptor()).getFirst());
    }

    @Test
    void acknowledgedWritesAreDurable() throws Exception {
        load();
        cutPower();
        List<Path> loaded = container("loaded", chainId());
        assertThat(loaded.get(0).resolve("bin/second")).hasContent(SECOND);
        assertThat(loaded.get(1).resolve("etc/first")).hasContent(FIRST);
        assertThat(images.queries().inspect("app:1", "", false).getId()).isEqualTo(IMAGE.id());

        Lease build = store.lease("build");
        Path written = LayerStore.upperDirectory(
                layers.prepare("step", chainId(), build.interceptor()).getFirst());
        Files.writeString(written.resolve("built"), "by a step");
        layers.commit("step", "built", build);
        byte[] blob = "pushed to the cluster registry".getBytes(StandardCharsets.UTF_8);
        RegistryStore.Upload upload = images.registry().startUpload("app");
        images.registry().append(upload, 0, new ByteArrayInputStream(blob));
        images.registry().commitUpload(upload, Digests.of(blob));
        cutPower();
        assertThat(container("after", "built").getFirst().resolve("built")).hasContent("by a step");
        assertThat(store.contents().read(Digests.of(blob), blob.length)).isEqualTo(blob);

        Path record = disk.path().resolve("record");
        Path removed = disk.path().resolve("removed");
        AtomicFiles.write(removed, blob);
        AtomicFiles.write(record, blob);
        cutPower();
        assertThat(record).hasBinaryContent(blob);
        AtomicFiles.delete(removed);
        cutPower();
        assertThat(removed).doesNotExist();
    }

    @Test
    void repairsCorruptLayersInUse() throws Exception {
        load();
        List<Path> below = container("old", chainId());
        Path second = below.get(0).resolve("bin/second");
        Path first = below.get(1).resolve("etc/first");

        Files.writeString(second, "");
        Files.delete(below.get(0).resolve("bin/link"));
        AtomicFiles.deleteTree(below.get(1).resolve("etc"));
        restartEngine();
        assertThat(LayerStore.lowerDirectories(layers.verifiedMounts("old").getFirst()))
                .isEqualTo(below);
        assertThat(below.get(0).resolve("bin/link")).isSymbolicLink().hasContent(SECOND);
        assertThat(first).hasContent(FIRST);

        // Earlier versions set no label, and then even damage that keeps the size is found.
        Files.write(second, new byte[SECOND.length()]);
        run(
                "ctr",
                "-a",
                fixture.process.socket().toString(),
                "-n",
                "skep-test",
                "snapshots",
                "label",
                chainId(),
                "io.skep/synced=");
        restartEngine();
        store.require("app:1", "");
        assertThat(second).hasContent(SECOND);

        // The blob is lost as well, so only loading the image again can help.
        String digest = Digests.of(IMAGE.layers().get(1));
        Files.writeString(second, "");
        Files.delete(fixture.directory.resolve(
                "data/containerd/io.containerd.content.v1.content/blobs/" + digest.replace(':', '/')));
        load();
        assertThat(second).hasContent(SECOND);
        assertThat(store.contents().read(digest, 1 << 20))
                .isEqualTo(IMAGE.layers().get(1));
    }

    private static void run(String... command) throws Exception {
        assertThat(new ProcessBuilder(command).start().waitFor()).isZero();
    }
}
