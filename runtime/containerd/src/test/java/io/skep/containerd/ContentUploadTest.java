package io.skep.containerd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.skep.common.Digests;
import io.skep.containerd.content.WriteContentRequest;
import java.io.ByteArrayInputStream;
import java.time.Instant;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Uploads into a real containerd. */
@Timeout(60)
@Tag("privileged")
final class ContentUploadTest {
    @ParameterizedTest
    @ValueSource(ints = {1, 1000, 300_000})
    void chunkBoundariesDoNotDependOnWriteSizes(int firstBytes) throws Exception {
        byte[] blob = new byte[ContentUpload.CHUNK_BYTES + 1];
        new Random(1).nextBytes(blob);
        try (ContainerdFixture fixture = new ContainerdFixture();
                ContentUpload upload = new ContentUpload(
                        fixture.containerd,
                        Lease.create(fixture.containerd, "test", Instant.now()).interceptor(),
                        WriteContentRequest.newBuilder().setRef("blob"),
                        0)) {
            ContentStore contents = new ContentStore(fixture.containerd);

            upload.write(blob, 0, firstBytes);
            upload.write(blob, firstBytes, blob.length - firstBytes);
            while (contents.uploadedBytes("blob") < ContentUpload.CHUNK_BYTES) {
                Thread.onSpinWait();
            }

            assertThat(contents.uploadedBytes("blob")).isEqualTo(ContentUpload.CHUNK_BYTES);
            upload.commit(Digests.of(blob), blob.length, Map.of());
            assertThat(contents.read(Digests.of(blob), blob.length)).isEqualTo(blob);
        }
    }

    /** Also gives the leak check an upload that ends with an unread response, and a read that ends early. */
    @Test
    void abandonedStreamsLeaveTheConnectionUsable() throws Exception {
        byte[] blob = new byte[8 * ContentUpload.CHUNK_BYTES];
        try (ContainerdFixture fixture = new ContainerdFixture()) {
            ContentStore contents = new ContentStore(fixture.containerd);
            Lease lease = Lease.create(fixture.containerd, "test", Instant.now());
            try (ContentUpload upload = new ContentUpload(
                    fixture.containerd,
                    lease.interceptor(),
                    WriteContentRequest.newBuilder().setRef("abandoned"),
                    0)) {
                upload.write(blob, 0, ContentUpload.CHUNK_BYTES);
                var _ = contents.write("whole", new ByteArrayInputStream(blob), lease);
            }

            assertThatIOException()
                    .isThrownBy(() -> contents.read(Digests.of(blob), 1))
                    .withMessageContaining("larger than 1 bytes");
            assertThat(contents.read(Digests.of(blob), blob.length)).isEqualTo(blob);
        }
    }
}
