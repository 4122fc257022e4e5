package io.skep.provision.ssh;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ThisHostTest {
    @ParameterizedTest
    @CsvSource({
        "LocalHost, 22, none, true",
        "0:0::1, 22, none, true",
        "localhost, 2222, none, false",
        "localhost, 22, bastion, false",
        "203.0.113.77, 22, none, false",
        "other.invalid, 22, none, false"
    })
    void aForwardedPortLeadsToAnotherHost(String host, int port, String jump, boolean local) throws IOException {
        assertThat(ThisHost.isDestination(List.of("hostname " + host, "port " + port, "proxyjump " + jump)))
                .isEqualTo(local);
    }
}
