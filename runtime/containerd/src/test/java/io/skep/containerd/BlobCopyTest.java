package io.skep.containerd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.sun.management.ThreadMXBean;
import io.skep.common.Digests;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.time.Instant;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Streaming blobs from a real containerd. */
@Timeout(120)
@Tag("privileged")
final class BlobCopyTest {
    private static final int SIZE = (8 << 20) + 1;

    private final byte[] blob = new byte[SIZE];
    private ContainerdFixture fixture;
    private ContentStore contents;
    private String digest;

    @BeforeEach
    void storeBlob() throws Exception {
        new Random(1).nextBytes(blob);
        fixture = new ContainerdFixture();
        contents = new ContentStore(fixture.containerd);
        Lease lease = Lease.create(fixture.containerd, "test", Instant.now());
        digest = contents.write("blob", new ByteArrayInputStream(blob), lease).digest();
    }

    @AfterEach
    void stopContainerd() throws Exception {
        fixture.close();
    }

    @Test
    void copiesTheSameRangesAsTheApi() throws Exception {
        for (int offset : new int[] {0, 70_001, SIZE - 1, SIZE}) {
            for (int length : new int[] {0, 1, 70_001, SIZE}) {
                ByteArrayOutputStream out = new ByteArrayOutputStream();

                contents.copyRange(digest, offset, length, out);

                assertThat(out.toByteArray())
                        .as("%d bytes from %d", length, offset)
                        .isEqualTo(Arrays.copyOfRange(blob, offset, Math.min(SIZE, offset + length)))
                        .isEqualTo(contents.read(digest, offset, length));
            }
        }
    }

    @Test
    void allocatesFarLessThanItCopies() throws Exception {
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        // Loads the classes.
        contents.copy(digest, OutputStream.nullOutputStream());
        long before = threads.getCurrentThreadAllocatedBytes();

        contents.copy(digest, OutputStream.nullOutputStream());
        contents.copyRange(digest, 1, SIZE - 1, OutputStream.nullOutputStream());

        assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(SIZE / 4);
    }

    @Test
    void ignoresTheFileOfABlobThatIsNotInThisNamespace() throws Exception {
        byte[] other = {1};
        Files.write(fixture.containerd.blobFiles().file(Digests.of(other)).orElseThrow(), other);

        assertThatIOException()
                .isThrownBy(() -> contents.copy(Digests.of(other), OutputStream.nullOutputStream()))
                .withMessageContaining("not found");
    }

    @Test
    void reportsATruncatedFile() throws Exception {
        Files.write(fixture.containerd.blobFiles().file(digest).orElseThrow(), new byte[1]);

        assertThatIOException()
                .isThrownBy(() -> contents.copy(digest, OutputStream.nullOutputStream()))
                .withMessageContaining("the file is truncated");
    }
}
