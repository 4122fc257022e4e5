package io.skep.compose.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.JsonView;
import io.skep.compose.deploy.StackChange.Field;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SpecDiffTest {
    @Test
    void listsChangedFieldsAndHidesCredentials() throws IOException {
        JsonView before = json("""
                {"TaskTemplate": {"ContainerSpec": {"Env": ["A=1", "DB_PASSWORD=old"], "Mounts": [{"Target": "/a"}]}}}""");
        JsonView after = json("""
                {"TaskTemplate": {"ContainerSpec": {"Env": ["A=2", "DB_PASSWORD=new", "URL=sql://me:word@db"],
                  "Mounts": [{"Target": "/a"}, {"Target": "/b"}], "StopGracePeriod": 90000000000}}}""");

        assertThat(SpecDiff.between(before, after))
                .containsExactly(
                        new Field("Env.A", "1", "2"),
                        new Field("Env.DB_PASSWORD", "(hidden)", "(hidden)"),
                        new Field("Env.URL", "", "(hidden)"),
                        new Field("Mounts", "", "{\"Target\":\"/b\"}"),
                        new Field("StopGracePeriod", "", "1m30s"));
    }

    @Test
    void theDeployedOrderOfPortsIsKept() throws IOException {
        Map<String, Object> tcp = Map.of("TargetPort", 53, "PublishedPort", 0, "Protocol", "tcp");
        Map<String, Object> udp = Map.of("TargetPort", 53, "PublishedPort", 53, "Protocol", "udp");
        JsonView deployed = json("""
                {"EndpointSpec": {"Ports": [{"TargetPort": 53, "PublishedPort": 53, "Protocol": "udp"},
                  {"TargetPort": 53, "Protocol": "tcp"}]}}""");

        assertThat(SpecEdits.inDeployedOrder(Map.of("EndpointSpec", Map.of("Ports", List.of(tcp, udp))), deployed))
                .isEqualTo(Map.of("EndpointSpec", Map.of("Ports", List.of(udp, tcp))));
    }

    private static JsonView json(String text) throws IOException {
        return JsonView.read(text.getBytes(UTF_8));
    }
}
