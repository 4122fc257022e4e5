package io.skep.compose.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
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
    void masksThePasswordsOfDrivers() throws IOException {
        String spec = """
                {"TaskTemplate": {"LogDriver": {"Options": {"splunk-token": "WORD"}}, "ContainerSpec": {"Mounts":
                  [{"VolumeOptions": {"DriverConfig": {"Options": {"o": "username=u,password=WORD"}}}}]}}}""";
        String mount = "{\"VolumeOptions\":{\"DriverConfig\":{\"Options\":{\"o\":\"username=u,password=********\"}}}}";

        assertThat(SpecDiff.between(json(spec), json(spec.replace("WORD", "other"))))
                .containsExactly(
                        new Field("LogDriver.Options.splunk-token", "********", "********"),
                        new Field("Mounts", mount, ""),
                        new Field("Mounts", "", mount));
    }

    @Test
    void hidesBothSidesOfAFieldWithAVariablesValue() throws IOException {
        DiffRedactor redactor = new DiffRedactor(
                List.of(Map.of("DEBUG", "1", "API_TOKEN", "honey", "USER", "root"), Map.of("AUTH", "new \"wax\"")),
                Map.of("API_TOKEN", "honey", "USER", "root"));
        JsonView before = json("""
                {"TaskTemplate": {"ContainerSpec": {"Args": ["-a", "old"], "Command": ["su", "root", "10"]}}}""");
        JsonView after = json("""
                {"Labels": {"auth": "bee:honey"}, "TaskTemplate": {"ContainerSpec": {"Args": ["-a", "new", "wax"],
                  "Command": ["su", "root", "100"], "Env": ["DEBUG=1", "LOGIN=honey"],
                  "Healthcheck": {"Test": ["CMD-SHELL", "ping --password literal"]}}}}""");

        assertThat(SpecDiff.between(before, after).stream().map(redactor::redact))
                .containsExactlyInAnyOrder(
                        new Field("Args", "(hidden)", "(hidden)"),
                        new Field("Command", "[\"su\",\"root\",\"10\"]", "[\"su\",\"root\",\"100\"]"),
                        new Field("Env.DEBUG", "", "1"),
                        new Field("Env.LOGIN", "", "(hidden)"),
                        new Field("Healthcheck.Test", "", "(hidden)"),
                        new Field("Labels.auth", "", "(hidden)"));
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
