package io.skep.daemon.adopt;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.common.json.JsonView;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class HostLoginsTest {
    @Test
    void readsLoginsAndNamesABrokenOneWithoutItsSecret() throws Exception {
        List<Finding> findings = new ArrayList<>();
        String auth = Base64.getEncoder().encodeToString("ann:a:b".getBytes(StandardCharsets.UTF_8));

        Map<String, String> headers = new HostLogins(findings::add)
                .read(
                        "ann",
                        new JsonView(Map.of(
                                "auths",
                                Map.of(
                                        "https://registry.example/v2/", Map.of("auth", auth),
                                        "empty.example", Map.of(),
                                        "broken.example", Map.of("auth", "hunter2!")))));

        assertThat(headers).containsOnlyKeys("registry.example");
        assertThat(JsonView.read(Base64.getUrlDecoder().decode(headers.get("registry.example")))
                        .texts())
                .isEqualTo(Map.of("username", "ann", "password", "a:b", "serveraddress", "registry.example"));
        assertThat(findings)
                .singleElement()
                .satisfies(finding ->
                        assertThat(finding.message()).contains("broken.example").doesNotContain("hunter2"));
    }
}
