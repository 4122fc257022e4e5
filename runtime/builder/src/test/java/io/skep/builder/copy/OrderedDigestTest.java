package io.skep.builder.copy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.Digests;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.Random;
import org.junit.jupiter.api.Test;

final class OrderedDigestTest {
    @Test
    void equalsTheDigestOfThePartsInTheirOrder() throws IOException {
        byte[] all = new byte[10_000];
        new Random(1).nextBytes(all);
        try (OrderedDigest digest = new OrderedDigest()) {
            for (byte part : all) {
                if (part % 5 == 4) {
                    digest.addInBackground(() -> new byte[] {part});
                } else {
                    digest.add(new byte[] {part});
                }
            }
            assertThat(digest.finish()).isEqualTo(Digests.sha256().digest(all));
        }
    }

    @Test
    void reportsTheFailureOfABackgroundPart() throws IOException {
        IOException missing = new NoSuchFileException("data");
        try (OrderedDigest digest = new OrderedDigest()) {
            digest.addInBackground(() -> {
                throw missing;
            });
            assertThatThrownBy(digest::finish).isSameAs(missing);
        }
    }
}
