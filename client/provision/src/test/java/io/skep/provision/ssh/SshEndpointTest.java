package io.skep.provision.ssh;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SshEndpointTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            my_pi             | ''             | ssh://my_pi
            pi@oak:2222       | /run/skep.sock | ssh://pi@oak:2222/run/skep.sock
            fd00::1           | ''             | ssh://[fd00::1]
            [fd00::1]:22      | ''             | ssh://[fd00::1]:22
            CORP\\Ann Lee@oak | ''             | ssh://CORP%5CAnn%20Lee@oak
            ann@corp@oak      | ''             | ssh://ann%40corp@oak
            """)
    void formatsAndParses(String target, String socket, String url) {
        SshEndpoint endpoint = new SshEndpoint(SshTarget.parse(target), socket);

        assertThat(endpoint.url()).isEqualTo(url);
        assertThat(SshEndpoint.parse(url)).isEqualTo(endpoint);
    }

    @ParameterizedTest
    @ValueSource(strings = {"ssh://", "ssh://-v", "ssh://oak/a;b", "ssh://%@oak"})
    void rejectsInvalidUrls(String url) {
        assertThatIllegalArgumentException().isThrownBy(() -> SshEndpoint.parse(url));
    }
}
