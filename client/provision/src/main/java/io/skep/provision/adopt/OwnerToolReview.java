package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.http.DockerSnapshot;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds the owner's jobs and tools that an adoption affects. */
final class OwnerToolReview {
    /** Prints the cron files that use the docker CLI. */
    static final String SCRIPT = """
            grep -lsE '^[^#]*docker' /etc/crontab /etc/cron.*/* /var/spool/cron/crontabs/* || true
            """;

    private OwnerToolReview() {}

    /** @param cronFiles the output of {@link #SCRIPT} */
    static List<Finding> findings(DockerSnapshot docker, String cronFiles) {
        List<Finding> findings = new ArrayList<>();
        List<JsonView> onSocket = docker.containers().stream()
                .filter(container -> DockerSnapshot.isRunning(container)
                        && container.list("Mounts").stream()
                                .anyMatch(mount -> mount.text("Source").endsWith("/docker.sock")))
                .toList();
        for (JsonView container : onSocket) {
            if (container.text("Config", "Image").matches(".*portainer/agent\\b.*")
                    && container.strings("Config", "Env").stream()
                            .noneMatch(variable -> variable.startsWith("AGENT_CLUSTER_ADDR="))) {
                findings.add(
                        AdoptionFindings.blocker(
                                FindingCode.ADOPTION_CONTAINER_UNSUPPORTED,
                                "Portainer's agent in " + DockerSnapshot.name(container)
                                        + " would take the node for a swarm, and exit; recreate it with the variable AGENT_CLUSTER_ADDR=localhost"));
            }
        }
        String jobs = String.join(", ", cronFiles.lines().toList());
        String tools = onSocket.stream().map(DockerSnapshot::name).sorted().collect(Collectors.joining(", "));

        Stream.of(
                        jobs.isEmpty() ? "" : "the cron jobs in " + jobs,
                        tools.isEmpty() ? "" : "the tools on the socket, " + tools + ",")
                .filter(subject -> !subject.isEmpty())
                .forEach(subject -> findings.add(AdoptionFindings.note(
                        FindingCode.ADOPTION_HOST_CARRIED_OVER, subject + " reach Skep as they reached Docker")));
        return findings;
    }
}
