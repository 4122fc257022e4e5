package io.skep.provision.adopt;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.http.DockerSnapshot;
import io.skep.provision.apply.NodeAdmission;
import io.skep.provision.inventory.InventoryHost.Role;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;

class ComposeHostPlanTest {
    private static final String HOST = """
        {"Info": {"SystemTime": "2026-05-01T14:00:10.5+02:00"}, "Containers": [
          {"Id": "a", "Name": "/proxy", "State": {"Status": "running", "Running": true},
           "HostConfig": {"PortBindings": {"443/tcp": [{"HostIp": "", "HostPort": "443"}], "53/udp": [{"HostPort": "53"}]}},
           "NetworkSettings": {"Networks": {"web": {"IPAddress": "172.18.0.2"}}}},
          {"Id": "b", "Name": "/photos-app-1", "State": {"Status": "running", "Running": true},
           "Config": {"Env": ["PASSWORD=hunter2"], "Labels": {"com.docker.compose.project": "photos", "com.docker.compose.oneoff": "False",
             "traefik.http.routers.app.rule": "Host(`a.test`, `b.test`) || HostRegexp(`.+`) && !Host(`c.test`)"}},
           "HostConfig": {"PortBindings": {"5432/tcp": [{"HostIp": "127.0.0.1", "HostPort": "15432"}],
             "80/tcp": [{"HostPort": ""}, {"HostPort": "8080"}]}}},
          {"Id": "c", "Name": "/crashing", "RestartCount": 7, "State": {"Status": "running", "StartedAt": "2026-05-01T12:00:09Z"},
           "HostConfig": {"PortBindings": {"80/tcp": [{"HostPort": "81"}]}}},
          {"Id": "d", "Name": "/home", "RestartCount": 1, "State": {"Status": "running", "StartedAt": "2026-04-01T12:00:00Z"},
           "HostConfig": {"NetworkMode": "host"}}]}
        """;

    private static DockerSnapshot host() throws IOException {
        return DockerSnapshot.parse(HOST.getBytes(StandardCharsets.UTF_8));
    }

    @Test
    void testsTheFixedPortsOfSteadyContainers() throws IOException {
        assertThat(AppPorts.of(host(), "192.0.2.7", "d 0.0.0.0:8123\nd [::]:8123\nd *:40111\ne *:22\n"))
                .map(probe -> probe.container() + " " + probe.protocol() + " " + probe.describe())
                .containsExactly(
                        "proxy https 192.0.2.7:443",
                        "photos-app-1 https a.test at 192.0.2.7:443",
                        "photos-app-1 https b.test at 192.0.2.7:443",
                        "photos-app-1 http 192.0.2.7:8080",
                        "photos-app-1 tcp 127.0.0.1:15432",
                        "home http 192.0.2.7:8123");
    }

    @Test
    void blocksAnSshConnectionThroughAContainer() throws IOException {
        assertThat(ComposeHostPlan.tunnels(host(), "192.0.2.9")).isEmpty();
        assertThat(ComposeHostPlan.tunnels(host(), "172.18.0.2"))
                .map(AdoptionFindings::line)
                .singleElement()
                .asString()
                .startsWith("blocker: ssh reaches the host through the container proxy");
    }

    @Test
    void journalKeepsSecretsOnlyUntilTheAdoptionIsAccepted() throws IOException {
        var ticket = new NodeAdmission.Ticket("cluster", "elm", "192.0.2.7", "10.0.0.0/8", List.of("oak"));
        List<AppProbe> ports = AppPorts.of(host(), "192.0.2.7", "");
        ComposeJournal journal = ComposeJournal.begin("lab", Role.MANAGER)
                .switching(new ComposeHostPlan(host(), List.of()), ticket, ports, List.of());
        assertThat(journal.ticket()).isEqualTo(ticket);
        assertThat(journal.stacks()).isNull();
        assertThat(journal.ports()).isEqualTo(ports);
        assertThat(journal.json().toString()).contains("hunter2");
        assertThat(journal.accepted().json().toString())
                .contains("lab", "manager")
                .doesNotContain("hunter2");
    }
}
