package io.skep.api;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.handler.ssl.SslProvider;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("privileged")
final class TlsHalfCloseTest {
    @ParameterizedTest
    @CsvSource({"OPENSSL", "JDK"})
    void inputAndOutputOfAProcessEndSeparately(SslProvider provider) throws Exception {
        try (EngineFixture served = new EngineFixture("/skep-half-close-test")) {
            served.importImage();
            TestCertificate certificate = new TestCertificate(served.directory, "IP:127.0.0.1");
            String run =
                    "docker -H 127.0.0.1:%d --tlsverify --tlscacert %s run --rm -i --network none --log-driver none bb"
                            .formatted(served.listen(certificate, provider).getPort(), certificate.certificateFile());
            DockerCli shell = new DockerCli("sh", Map.of());

            // Enough data for BulkTuner.
            assertThat(shell.ok("-c", "seq 1000000 | " + run + " cat | cksum"))
                    .isEqualTo(shell.ok("-c", "seq 1000000 | cksum"));
            assertThat(shell.ok("-c", run + " head -c 3000000 /dev/zero | wc -c"))
                    .isEqualTo("3000000\n");
            assertThat(shell.ok("-c", run + " head -c 3000000 </dev/zero | wc -c"))
                    .isEqualTo("3000000\n");
        }
    }
}
