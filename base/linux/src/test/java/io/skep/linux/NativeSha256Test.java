package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

final class NativeSha256Test {
    @Test
    void equalsTheJdkForAnySplitOfTheInputAndAfterReuse() throws NoSuchAlgorithmException {
        Optional<MessageDigest> found = NativeSha256.find();
        assumeTrue(found.isPresent(), "libcrypto is not installed");
        MessageDigest digest = found.orElseThrow();
        Random random = new Random(1);
        for (int length : new int[] {0, 1, 55, 56, 63, 64, 65, 513, 100_000}) {
            byte[] bytes = new byte[length];
            random.nextBytes(bytes);
            for (int offset = 0; offset < length; ) {
                int piece = 1 + random.nextInt(length - offset);
                digest.update(bytes, offset, piece);
                offset += piece;
            }
            assertThat(digest.digest())
                    .isEqualTo(MessageDigest.getInstance("SHA-256").digest(bytes));
        }
        digest.update((byte) 1);
        digest.reset();
        assertThat(digest.digest())
                .isEqualTo(MessageDigest.getInstance("SHA-256").digest());
    }
}
