package io.skep.image;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.EngineException;
import io.skep.containerd.ContainerdFixture;
import io.skep.containerd.LayerStore;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;
import net.jqwik.api.lifecycle.AfterContainer;
import net.jqwik.api.lifecycle.BeforeContainer;
import org.jspecify.annotations.Nullable;

/** Loads corrupt image archives into a real containerd. */
@Tag("parser")
@Tag("privileged")
final class ImageArchivesPropertiesTest {
    private static @Nullable ContainerdFixture fixture;

    @BeforeContainer
    static void start() throws Exception {
        fixture = new ContainerdFixture();
    }

    @AfterContainer
    static void stop() throws IOException {
        if (fixture != null) {
            fixture.close();
        }
    }

    /** An archive must either load or be rejected with an error message. */
    @Property(tries = 60, seed = "1")
    void loadsOrRejectsCorruptArchives(@ForAll("damaged") byte[] archive) throws InterruptedException {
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
    @Provide
    Arbitrary<byte[]> damaged() {
        TestImages.TestImage image = TestImages.image(TestImages.layer("one", 100));
        byte[] legacy = TestImages.legacyArchive(image, "docker.io/library/some:1");
        byte[] layout = TestImages.layout("docker.io/library/some:1", Map.of("amd64", image));
        Arbitrary<byte[]> pieces = Arbitraries.bytes().array(byte[].class).ofMaxSize(4);
        return Combinators.combine(
                        Arbitraries.of(legacy, layout),
                        Arbitraries.doubles().between(0, 1),
                        Arbitraries.of(0, 1, 4, 512, 2048),
                        pieces)
                .as((whole, place, cut, piece) -> {
                    int at = (int) (place * (whole.length - 1));
                    ByteArrayOutputStream out = new ByteArrayOutputStream();
                    out.writeBytes(Arrays.copyOf(whole, at));
                    out.writeBytes(piece);
                    out.writeBytes(Arrays.copyOfRange(whole, Math.min(whole.length, at + cut), whole.length));
                    return out.toByteArray();
                });
    }
}
