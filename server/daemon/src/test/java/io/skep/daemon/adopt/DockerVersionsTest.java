package io.skep.daemon.adopt;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.common.json.JsonView;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DockerVersionsTest {
    private static List<String> findings(String version, String firewall) {
        JsonView info = new JsonView(Map.of("ServerVersion", version, "FirewallBackend", Map.of("Driver", firewall)));
        return DockerHostCheck.checkEngine(info).stream()
                .map(AdoptionFindings::line)
                .toList();
    }

    @ParameterizedTest
    @ValueSource(strings = {"20.10.24+dfsg1", "28.5.2", "29.0.0-rc.1", "29.7.2"})
    void acceptsDocker20To29(String version) {
        assertThat(findings(version, "iptables+firewalld")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"19.03.15", "30.0.0", "dev"})
    void rejectsOtherVersions(String version) {
        assertThat(findings(version, ""))
                .containsExactly("blocker: Docker " + version + " is not supported: expected 20.10 to 29");
    }

    @ParameterizedTest
    @ValueSource(strings = {"nftables", "nftables+firewalld"})
    void rejectsTheNftablesBackend(String firewall) {
        assertThat(findings("29.7.2", firewall)).singleElement().asString().contains("blocker", "firewall-backend");
    }

    @ParameterizedTest
    @CsvSource({"1.12, 1.41, 1.41", "1.24, 1.51, 1.51", "1.44, 1.52, 1.51", "1.40, 1.55, 1.51", "1.52, 1.55, 1.52"})
    void requestsTheSupportedApiVersionNearestToThePinnedOne(String oldest, String newest, String expected)
            throws IOException {
        assertThat(DockerSnapshot.negotiate(new JsonView(Map.of("MinAPIVersion", oldest, "ApiVersion", newest))))
                .hasToString(expected);
    }

    @Test
    void rejectsAMinimumWithoutTheDiskUsageFields() {
        JsonView version = new JsonView(Map.of("MinAPIVersion", "1.53", "ApiVersion", "1.55"));
        assertThatThrownBy(() -> DockerSnapshot.negotiate(version)).hasMessageContaining("min-api-version");
    }
}
