package io.skep.common.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class HostAndPortTest {
    @ParameterizedTest
    @CsvSource({
        "oak, oak, oak:2377",
        "10.0.0.1:80, 10.0.0.1, 10.0.0.1:80",
        ":0, '', :0",
        "fd00::1:80, fd00::1:80, [fd00::1:80]:2377",
        "[fd00::1], fd00::1, [fd00::1]:2377",
        "[fd00::1]:65535, fd00::1, [fd00::1]:65535"
    })
    void parsesAndFormats(String text, String host, String formatted) {
        HostAndPort address = HostAndPort.parse(text, 2377);

        assertThat(address.host()).isEqualTo(host);
        assertThat(address).hasToString(formatted);
    }

    @ParameterizedTest
    @ValueSource(strings = {"oak:", "oak:http", "oak:-1", "[::1]:65536"})
    void rejectsInvalidPorts(String text) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> HostAndPort.parse(text, 2377))
                .withMessageContaining("\"" + text + "\": expected HOST:PORT");
    }
}
