package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.adopt.AdoptionRequest;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The plan for the containers of one Compose host. */
record ComposeHostPlan(DockerSnapshot docker, List<Finding> findings) {
    /** From the stop of the last container to the start of the first, on a small server. */
    private static final int SWITCH_SECONDS = 20;

    private static final int DEFAULT_STOP_SECONDS = 10;

    /** Plans what Docker runs now. {@code manager} is null if there is no cluster yet. */
    static ComposeHostPlan make(ComposeHost host, @Nullable ApiClient manager) throws IOException {
        DockerSnapshot docker = DockerSnapshot.query(host.docker().api());
        List<Finding> findings = new ArrayList<>(KeptProjects.review(host.shell(), docker, manager));
        findings.addAll(OwnerToolReview.findings(
                docker, host.shell().run(OwnerToolReview.SCRIPT, Map.of(), Duration.ofMinutes(1))));
        findings.add(
                AdoptionFindings.note(
                        FindingCode.ADOPTION_HOST_DIFFERS,
                        "the cluster listens on TCP ports 2376, 2377 and 7946, and UDP ports 4789 and 7946; the host's firewall keeps its rules, also those in DOCKER-USER"));
        findings.addAll(downtime(docker));
        findings.addAll(tunnels(docker, host.clientAddress()));
        return new ComposeHostPlan(docker, findings);
    }

    /** Returns the input of the host's steps. */
    Map<String, Object> request() {
        return new AdoptionRequest(docker.containers().stream()
                        .map(container -> container.text("Id"))
                        .toList())
                .json();
    }

    /** No app starts before the slowest container of the host has stopped. */
    static List<Finding> downtime(DockerSnapshot docker) {
        List<Finding> findings = new ArrayList<>();
        docker.projects().forEach((name, containers) -> {
            if (containers.stream().anyMatch(DockerSnapshot::isRunning)) {
                findings.add(AdoptionFindings.ofProject(
                        name,
                        AdoptionFindings.note(
                                FindingCode.ADOPTION_DOWNTIME,
                                "expected downtime: its own restart and about " + SWITCH_SECONDS + " s")));
            }
        });
        for (JsonView container : docker.containers()) {
            long seconds = container.number("Config", "StopTimeout");
            if (DockerSnapshot.isRunning(container) && seconds > DEFAULT_STOP_SECONDS) {
                findings.add(AdoptionFindings.note(
                        FindingCode.ADOPTION_DOWNTIME,
                        DockerSnapshot.name(container) + " may take up to " + seconds
                                + " s to stop, and all apps wait for that"));
            }
        }
        return findings;
    }

    /** Finds the containers that may carry the ssh connection, which would end in the middle of the downtime. */
    static List<Finding> tunnels(DockerSnapshot docker, String clientAddress) {
        List<Finding> findings = new ArrayList<>();
        String fix =
                ", which has to stop; run the command on the host itself, where it continues without the connection";
        for (JsonView container : docker.containers()) {
            String name = DockerSnapshot.name(container);
            if (clientAddress.isEmpty() || !DockerSnapshot.isRunning(container)) {
                continue;
            }
            if (container.members("NetworkSettings", "Networks").values().stream()
                    .anyMatch(network -> network.text("IPAddress").equals(clientAddress)
                            || network.text("GlobalIPv6Address").equals(clientAddress))) {
                findings.add(AdoptionFindings.blocker(
                        FindingCode.ADOPTION_HOST_UNSUPPORTED,
                        "ssh reaches the host through the container " + name + fix));
            } else if (container.text("HostConfig", "NetworkMode").equals("host")
                    && container.strings("HostConfig", "CapAdd").stream()
                            .anyMatch(added -> added.matches("(?i)(CAP_)?NET_ADMIN"))) {
                findings.add(AdoptionFindings.warning(
                        FindingCode.ADOPTION_HOST_DIFFERS,
                        "ssh may reach the host through a VPN in the container " + name + fix));
            }
        }
        return findings;
    }
}
