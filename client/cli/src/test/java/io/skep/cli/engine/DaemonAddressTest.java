package io.skep.cli.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DaemonAddressTest {
    @ParameterizedTest
    @CsvSource({"oak,oak,2375", ":1,localhost,1", "tcp://,localhost,2375", "tcp://a_b:1/,a_b,1", "tcp://[::1]:2,::1,2"})
    void tcp(String text, String host, int port) throws IOException {
        assertThat(DaemonAddress.parse(text)).isEqualTo(new DaemonAddress.Tcp(host, port));
    }

    @ParameterizedTest
    @CsvSource({
        "ssh://a_b,--|a_b|docker",
        "ssh://Ann%20Lee@[::1]:22/,-l|Ann Lee|-p|22|--|::1|docker",
        "ssh://a@b@oak/run/skep.sock,-l|a@b|--|oak|docker|--host|unix:///run/skep.sock",
        "ssh://oak/a $b,--|oak|docker|--host|'unix:///a $b'"
    })
    void ssh(String text, String arguments) throws IOException {
        assertThat(DaemonAddress.parse(text))
                .isEqualTo(new DaemonAddress.OverSsh(List.of((arguments + "|system|dial-stdio").split("\\|", -1))));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"http://a:1", "a:65536", "a:b", "/run/skep.sock", "ssh://", "ssh://a:secret@b", "ssh://%@b"})
    void invalid(String text) {
        assertThatThrownBy(() -> DaemonAddress.parse(text))
                .hasMessageStartingWith("invalid daemon address")
                .hasMessageNotContaining("secret");
    }
}
