package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.http.DockerSnapshot;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds the owner's jobs and tools that an adoption affects. */
final class OwnerToolReview {
    /** Prints the cron files that use the docker CLI. */
    static final String SCRIPT = """
            grep -lsE '^[^#]*docker' /etc/crontab /etc/cron.*/* /var/spool/cron/crontabs/* || true
            """;

    private static final Pattern UPDATER =
            Pattern.compile(".*(watchtower|ouroboros|diun|whats-up-docker|/wud|dockcheck).*");

    private OwnerToolReview() {}

    /** @param cronFiles the output of {@link #SCRIPT} */
    static List<Finding> findings(DockerSnapshot docker, String cronFiles, boolean keepsCompose) {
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
        String tools = names(onSocket.stream());
        if (keepsCompose || docker.projects().isEmpty()) {
            Stream.of(
                            jobs.isEmpty() ? "" : "the cron jobs in " + jobs,
                            tools.isEmpty() ? "" : "the tools on the socket, " + tools + ",")
                    .filter(subject -> !subject.isEmpty())
                    .forEach(subject -> findings.add(AdoptionFindings.note(
                            FindingCode.ADOPTION_HOST_CARRIED_OVER, subject + " reach Skep as they reached Docker")));
            return findings;
        }
        findings.add(
                warning(
                        "the projects become stacks: docker compose no longer controls them, and their containers get other names; to replace only the engine, add --keep-compose"));
        String named = names(docker.projects().values().stream()
                .flatMap(List::stream)
                .filter(container -> !DockerSnapshot.name(container)
                        .matches(".*" + Pattern.quote(DockerSnapshot.service(container)) + "[-_]\\d+")));
        if (!named.isEmpty()) {
            findings.add(warning("filters by name, --volumes-from and --network container: no longer find " + named));
        }
        if (!jobs.isEmpty()) {
            findings.add(warning(
                    "cron jobs use the docker CLI; change those that name a project or its containers, in " + jobs));
        }
        String updaters = names(onSocket.stream()
                .filter(container ->
                        UPDATER.matcher(container.text("Config", "Image")).matches()));
        if (!updaters.isEmpty()) {
            findings.add(warning(updaters + " will find no update for a stack; use the label " + SkepLabel.UPDATE.key()
                    + " instead"));
        }
        if (!tools.isEmpty()) {
            findings.add(warning("the tools on the socket see tasks in place of the projects' containers: " + tools));
        }
        return findings;
    }

    private static String names(Stream<JsonView> containers) {
        return containers.map(DockerSnapshot::name).sorted().collect(Collectors.joining(", "));
    }

    private static Finding warning(String text) {
        return AdoptionFindings.warning(FindingCode.ADOPTION_HOST_DIFFERS, text);
    }
}
