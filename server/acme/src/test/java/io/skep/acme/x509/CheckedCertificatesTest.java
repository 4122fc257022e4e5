package io.skep.acme.x509;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.wire.ServerCertificate;
import java.time.Instant;
import java.util.Collections;
import org.junit.jupiter.api.Test;

class CheckedCertificatesTest {
    @Test
    void rejectsAChainThatNodesCouldNotLoad() throws CredentialException {
        Instant now = Instant.now();
        ServerCertificate leaf =
                LanCertificateAuthority.issue(LanCertificateAuthority.create("home", now), "a.home", now);
        ByteString pem =
                ByteString.copyFrom(Collections.nCopies(30, leaf.getChain())).concat(leaf.getKey());

        assertThatThrownBy(() -> CheckedCertificates.parse("a.home", pem, now))
                .hasMessageContaining("larger than 15000 bytes");
    }
}
