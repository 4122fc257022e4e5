package io.skep.image;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.EngineException;
import io.skep.containerd.ContainerdFixture;
import io.skep.containerd.LayerStore;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;

/** Loads corrupt image archives into a real containerd. */
@Tag("parser")
@Tag("privileged")
final class ImageArchivesPropertiesTest {
    private static @Nullable ContainerdFixture fixture;

    @BeforeAll
    static void start() throws Exception {
        fixture = new ContainerdFixture();
    }

    @AfterAll
    static void stop() throws IOException {
        if (fixture != null) {
            fixture.close();
        }
    }

    /** An archive must either load or be rejected with an error message. */
    @Property(tries = 60)
    void loadsOrRejectsCorruptArchives(@From("damaged") byte[] archive) throws InterruptedException {
        ContainerdFixture containerd = Objects.requireNonNull(fixture);
        ImageStore store = new ImageStore(
                containerd.containerd, new LayerStore(containerd.containerd, "overlayfs"), InstantSource.system());
        ImageArchives archives = new ImageArchives(store, InstantSource.system());
        try {
            assertThat(archives.load(new ByteArrayInputStream(archive), List.of(), told -> {}))
                    .isNotEmpty();
        } catch (EngineException e) {
            assertThat(e.kind()).isEqualTo(EngineException.Kind.INVALID);
            assertThat(e.getMessage()).isNotBlank().doesNotEndWith("null");
        }
    }

    /** A legacy or OCI archive with a byte range replaced. */
    Generator<byte[]> damaged() {
        TestImages.TestImage image = TestImages.image(TestImages.layer("one", 100));
        byte[] legacy = TestImages.legacyArchive(image, "docker.io/library/some:1");
        byte[] layout = TestImages.layout("docker.io/library/some:1", Map.of("amd64", image));
        Generator<byte[]> pieces = Generators.byteArrays(0, 4);
        return random -> {
            byte[] whole = random.nextBoolean() ? legacy : layout;
            int cut = Generators.of(0, 1, 4, 512, 2048).next(random);
            int at = Generators.integers(0, whole.length - 1).next(random);
            ByteArrayOutputStream out = new ByteArrayOutputStream();
            out.writeBytes(Arrays.copyOf(whole, at));
            out.writeBytes(pieces.next(random));
            out.writeBytes(Arrays.copyOfRange(whole, Math.min(whole.length, at + cut), whole.length));
            return out.toByteArray();
        };
    }
}
