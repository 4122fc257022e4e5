package io.skep.containerd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.Digests;
import io.skep.containerd.ContentStore.StoredBlob;
import io.skep.containerd.content.WriteContentRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Blobs of unknown digest, in a real containerd. */
@Timeout(120)
@Tag("privileged")
final class LocalBlobTest {
    private static final Map<String, String> LABELS = Map.of("kind", "test");

    /** Empty, shorter than the buffer, as long as it, and long enough to start writeback. */
    private static final int[] SIZES = {0, 1, 128 << 10, (8 << 20) + 1};

    @FunctionalInterface
    private interface Writer {
        StoredBlob write(ContentStore contents, Lease lease, ContentStore.Source source) throws Exception;
    }

    @Test
    void storesBlobs() throws Exception {
        try (ContainerdFixture fixture = new ContainerdFixture()) {
            assertStores(fixture, (contents, lease, source) -> contents.write("blob", lease, source));
        }
    }

    @Test
    void storesBlobsThroughTheApiAlone() throws Exception {
        try (ContainerdFixture fixture = new ContainerdFixture()) {
            assertStores(fixture, (contents, lease, source) -> contents.upload("blob", lease, source));
        }
    }

    @Test
    void storesBlobsIfContainerdSharesNoContent() throws Exception {
        Path directory = ContainerdFixture.createTempDirectory();
        Path command = Files.writeString(directory.resolve("isolated"), """
                #!/bin/sh
                printf '[plugins."io.containerd.metadata.v1.bolt"]\\ncontent_sharing_policy = "isolated"\\n' >>"$2"
                exec containerd "$@"
                """);
        Files.setPosixFilePermissions(command, PosixFilePermissions.fromString("rwx------"));
        try (ContainerdFixture fixture = new ContainerdFixture(directory, command.toString())) {
            assertThat(bytesFoundAfterLinking(fixture, 1000)).isZero();
            assertStores(fixture, (contents, lease, source) -> contents.write("blob", lease, source));
        }
    }

    @Test
    void containerdNeedsNoUploadOfALinkedBlob() throws Exception {
        try (ContainerdFixture fixture = new ContainerdFixture()) {
            assertThat(bytesFoundAfterLinking(fixture, 1000)).isEqualTo(1000);
        }
    }

    @Test
    void failedSourceLeavesNoFile() throws Exception {
        try (ContainerdFixture fixture = new ContainerdFixture()) {
            ContentStore contents = new ContentStore(fixture.containerd);

            assertThatThrownBy(() -> contents.write("blob", lease(fixture), out -> {
                        out.write(random(1 << 20));
                        throw new IOException("connection reset");
                    }))
                    .hasMessage("connection reset");

            try (Stream<Path> paths = Files.walk(fixture.directory.resolve("data"))) {
                assertThat(paths.filter(Files::isRegularFile))
                        .allMatch(file -> file.toString().endsWith(".db"));
            }
        }
    }

    /** Each blob is written twice, and must live exactly as long as the second lease. */
    private static void assertStores(ContainerdFixture fixture, Writer writer) throws Exception {
        ContentStore contents = new ContentStore(fixture.containerd);
        for (int size : SIZES) {
            byte[] bytes = random(size);
            StoredBlob expected = new StoredBlob(Digests.of(bytes), size);
            ContentStore.Source source = out -> {
                out.write(bytes, 0, size / 3);
                out.write(bytes, size / 3, size - size / 3);
                return LABELS;
            };
            Lease first = lease(fixture);
            Lease second = lease(fixture);

            assertThat(writer.write(contents, first, source)).isEqualTo(expected);
            assertThat(writer.write(contents, second, source)).isEqualTo(expected);
            first.release(true);

            assertThat(contents.read(expected.digest(), size)).isEqualTo(bytes);
            assertThat(contents.info(expected.digest()).orElseThrow().getLabelsMap())
                    .isEqualTo(LABELS);
            second.release(true);
            // That may have waited for a collection that was already running.
            lease(fixture).release(true);
            assertThat(fixture.containerd.blobFiles().isMissing(expected.digest()))
                    .isTrue();
        }
    }

    private static long bytesFoundAfterLinking(ContainerdFixture fixture, int size) throws IOException {
        Lease lease = lease(fixture);
        try (LocalBlob blob = LocalBlob.create(fixture.containerd.blobFiles()).orElseThrow()) {
            blob.write(random(size));
            String digest = blob.finish().digest();
            blob.link(digest);
            WriteContentRequest.Builder request =
                    WriteContentRequest.newBuilder().setRef("linked").setExpected(digest);
            try (ContentUpload upload = new ContentUpload(fixture.containerd, lease.interceptor(), request, 0)) {
                return upload.skipStored();
            }
        }
    }

    private static Lease lease(ContainerdFixture fixture) {
        return Lease.create(fixture.containerd, "test", Instant.now());
    }

    private static byte[] random(int size) {
        byte[] bytes = new byte[size];
        new Random(size).nextBytes(bytes);
        return bytes;
    }
}
