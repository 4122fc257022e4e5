package io.skep.api.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class OfflineStackCheckTest {
    private static final String SERVICE = """
            {"Spec": {"Name": "%s", "Mode": {"Replicated": {}},
              "Labels": {"io.skep.project.directory": "/srv/shop", "io.skep.project.node": "adopted"},
              "EndpointSpec": {"Ports": [{"TargetPort": 80, "PublishedPort": 8080}]},
              "TaskTemplate": {"ContainerSpec": {"Image": "web:1"}, "Networks": [{"Target": "shop_default"}]}}}
            """;

    @Test
    void rejectsOnlyWhatALeaderWould() throws IOException {
        String request = """
                {"Networks": [{"Name": "shop_default", "Driver": "overlay"}], "Services": [%s, %s]}
                """.formatted(SERVICE.formatted("shop_web"), SERVICE.formatted("shop_admin"));

        assertThat(OfflineStackCheck.run(JsonView.read(request.getBytes(StandardCharsets.UTF_8))))
                .map(AdoptionFindings::line)
                .singleElement()
                .asString()
                .startsWith("blocker: the cluster would reject service shop_admin: port '8080' is already in use");
    }
}
