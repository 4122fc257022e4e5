package io.skep.provision.adopt;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;

final class OwnerToolReviewTest {
    private static final String HOST = """
            {"Containers": [
              {"Id": "a", "Name": "/agent", "State": {"Status": "running", "Running": true},
               "Config": {"Image": "portainer/agent:2.21", "Env": ["VARIABLE"]}, "Mounts": [{"Source": "/var/run/docker.sock"}]},
              {"Id": "b", "Name": "/updater", "State": {"Status": "running", "Running": true},
               "Config": {"Image": "containrrr/watchtower"}, "Mounts": [{"Source": "/var/run/docker.sock"}]},
              {"Id": "c", "Name": "/immich", "State": {"Status": "running", "Running": true},
               "Config": {"Labels": {"com.docker.compose.project": "photos", "com.docker.compose.service": "app", "com.docker.compose.oneoff": "False"}}}]}
            """;

    @Test
    void notesTheJobsAndToolsThatReachSkep() throws IOException {
        assertThat(plan("AGENT_CLUSTER_ADDR=localhost")).hasSize(2).allMatch(line -> line.startsWith("note: "));
    }

    @Test
    void blocksAnAgentThatWouldExit() throws IOException {
        assertThat(plan("TZ=UTC").getFirst())
                .startsWith("blocker: Portainer's agent")
                .contains("AGENT_CLUSTER_ADDR=localhost");
    }

    private static List<String> plan(String agentVariable) throws IOException {
        DockerSnapshot docker =
                DockerSnapshot.parse(HOST.replace("VARIABLE", agentVariable).getBytes(StandardCharsets.UTF_8));
        return OwnerToolReview.findings(docker, "/etc/cron.d/backup\n").stream()
                .map(AdoptionFindings::line)
                .toList();
    }
}
