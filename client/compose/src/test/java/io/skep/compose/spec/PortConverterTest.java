package io.skep.compose.spec;

import static io.skep.compose.file.TestJson.assertJson;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Maps the short and long port syntax to published ports. */
class PortConverterTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            80 | 0:80/tcp ingress
            "65535:1" | 65535:1/tcp ingress
            "53:53/UDP" | 53:53/udp ingress
            "53:53", "53:53/udp" | 53:53/tcp ingress, 53:53/udp ingress
            "80-81" | 0:80/tcp ingress, 0:81/tcp ingress
            "8080-8081:80-81" | 8080:80/tcp ingress, 8081:81/tcp ingress
            "8080-8081:80" | 8080:80/tcp ingress, 8081:80/tcp ingress
            "443:1", "80:2" | 80:2/tcp ingress, 443:1/tcp ingress
            "0.0.0.0:80:80", "[::]:80:80" | 80:80/tcp ingress
            {target: 80, published: "8080", mode: host} | 8080:80/tcp host
            {target: 9, protocol: sctp} | 0:9/sctp ingress
            """)
    void published(String ports, String expected) throws Exception {
        JsonView spec = Conversion.service("ports: [" + ports + "]");

        assertThat(spec.list("EndpointSpec", "Ports"))
                .map(port -> "%s:%s/%s %s"
                        .formatted(
                                port.at("PublishedPort").value(),
                                port.at("TargetPort").value(),
                                port.text("Protocol"),
                                port.text("PublishMode")))
                .containsExactly(expected.split(", ", -1));
        assertThat(spec.texts("Labels")).doesNotContainKey("io.skep.ports");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            {host_ip: 192.0.2.1, published: 81, target: 80, mode: host} | 192.0.2.1:81:80/tcp
            {host_ip: "::1", published: 53, target: 53, protocol: udp} | [::1]:53:53/udp
            "0.0.0.0:81:80", "[::]:82:80" | 0.0.0.0:81:80/tcp,[::]:82:80/tcp
            "127.0.0.1:81:80", "192.0.2.1:81:80" | 127.0.0.1:81:80/tcp,192.0.2.1:81:80/tcp
            """)
    void aPortWithAnAddressStaysOffTheRoutingMesh(String ports, String label) throws Exception {
        JsonView spec = Conversion.service("ports: [" + ports + "]");

        assertThat(spec.text("Labels", "io.skep.ports")).isEqualTo(label);
        assertJson(spec.at("EndpointSpec"), "{}");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            ports: [http] | ports | invalid value "http": expected [[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL]
            ports: ["80-82:80-81"] | ports \
                | invalid value "80-82:80-81": expected two ranges of the same length
            ports: ["65536:80"] | ports \
                | invalid value "65536": expected a port up to 65535, or a range such as 8000-8010
            ports: [{target: 80, published: 9-8}] | ports.published \
                | invalid value "9-8": expected a port up to 65535, or a range such as 8000-8010
            ports: [{published: 80}] | ports.target | expected a port from 1 to 65535
            ports: [{target: 65536}] | ports.target | expected a port from 1 to 65535
            """)
    void errors(String keys, String key, String message) throws Exception {
        Conversion.assertError(keys, "", "services.web." + key, message);
    }
}
