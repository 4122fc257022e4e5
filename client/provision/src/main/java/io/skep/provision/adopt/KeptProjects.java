package io.skep.provision.adopt;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiClient;
import io.skep.http.DockerSnapshot;
import io.skep.provision.apply.HostTasks;
import io.skep.provision.ssh.RootShell;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Leaves the projects of a host to Docker Compose. The host's own switch carries all containers over, and starts them.
 */
final class KeptProjects {
    private static final Duration READ_TIMEOUT = Duration.ofMinutes(1);
    private static final int PROBED_PORTS_MAX = 4;

    private KeptProjects() {}

    /** Finds all that could be rejected later. {@code manager} is null if there is no cluster yet. */
    static List<Finding> review(RootShell shell, DockerSnapshot docker, @Nullable ApiClient manager)
            throws IOException {
        List<Finding> findings = new ArrayList<>(runningCommands(docker));
        docker.projects()
                .forEach((name, containers) -> findings.add(AdoptionFindings.ofProject(
                        name,
                        AdoptionFindings.note(
                                FindingCode.ADOPTION_PROJECT_CARRIED_OVER,
                                "stays with Docker Compose, with "
                                        + containers.stream()
                                                .map(DockerSnapshot::name)
                                                .sorted()
                                                .collect(Collectors.joining(", "))))));
        for (JsonView network : docker.localNetworks()) {
            if (!network.text("Driver").matches("bridge|macvlan|ipvlan|null")
                    || !network.text("IPAM", "Driver").matches("|default")) {
                findings.add(AdoptionFindings.blocker(
                        FindingCode.ADOPTION_NETWORK_UNSUPPORTED,
                        "network " + network.text("Name")
                                + " needs a plugin; replace it with a bridge, macvlan or ipvlan network"));
            }
        }
        findings.addAll(new FirewallReview(shell.run(FirewallReview.SCRIPT, Map.of(), READ_TIMEOUT))
                .ofContainers(docker.containers()));

        if (manager != null) {
            checkCluster(docker, manager, findings);
        }
        return findings;
    }

    private static List<Finding> runningCommands(DockerSnapshot docker) {
        return docker.plainContainers().stream()
                .filter(container -> DockerSnapshot.isOneOff(container) && DockerSnapshot.isRunning(container))
                .map(
                        container -> AdoptionFindings.blocker(
                                FindingCode.ADOPTION_CONTAINER_UNSUPPORTED,
                                "container " + DockerSnapshot.name(container)
                                        + " runs a one-off command of Compose, which can be neither interrupted nor repeated safely; wait for it, or stop it"))
                .toList();
    }

    private static void checkCluster(DockerSnapshot docker, ApiClient manager, List<Finding> findings)
            throws IOException {
        List<JsonView> services = manager.list("/services");
        services.stream()
                .map(service -> service.text("Spec", "Labels", StackLabels.NAMESPACE))
                .distinct()
                .filter(name -> docker.projects().containsKey(name))
                .forEach(
                        name -> findings.add(
                                AdoptionFindings.ofProject(
                                        name,
                                        AdoptionFindings.blocker(
                                                FindingCode.ADOPTION_PROJECT_UNSUPPORTED,
                                                "the cluster has a stack of this name, whose volumes could be taken for the project's; rename one of them"))));
        for (JsonView service : services) {
            for (JsonView port : service.list("Endpoint", "Ports")) {
                String published = port.number("PublishedPort") + "/" + port.text("Protocol");
                docker.containers().stream()
                        .filter(container -> port.text("PublishMode").equals("ingress")
                                && ports(container).contains(published))
                        .forEach(container -> findings.add(AdoptionFindings.blocker(
                                FindingCode.ADOPTION_NETWORK_UNSUPPORTED,
                                DockerSnapshot.name(container) + " publishes " + published + ", which service "
                                        + service.text("Spec", "Name") + " has on every node; change one of them")));
            }
        }
    }

    /** Returns the ports that a container publishes on all addresses, such as {@code 80/tcp}. */
    private static List<String> ports(JsonView container) {
        return container.members("HostConfig", "PortBindings").entrySet().stream()
                .flatMap(port -> port.getValue().list().stream()
                        .filter(binding -> binding.text("HostIp").matches("|0\\.0\\.0\\.0|::")
                                && binding.text("HostPort").matches("[1-9]\\d*"))
                        .map(binding -> port.getKey().replaceFirst("^\\d+", binding.text("HostPort"))))
                .toList();
    }

    /** Lets the cluster back up the projects of a node. */
    static void approve(ApiClient manager, String nodeId, Duration timeout) throws IOException {
        String path = "/nodes/" + nodeId;
        // The node changes while it reports its state.
        HostTasks.await(timeout, () -> {
            JsonView node = manager.get(path);
            Map<String, String> labels = node.texts("Spec", "Labels");
            labels.put(SkepLabel.PROJECTS.key(), "approved");
            Map<String, @Nullable Object> spec = node.fields("Spec");
            spec.put("Labels", labels);
            manager.post(path + "/update?version=" + node.number("Version", "Index"), spec);
            return "";
        });
    }

    /**
     * Has the ports probed that responded to HTTP under Docker. A service's own label for probes comes first.
     *
     * @param responding the requests that have just got the same responses under Skep
     */
    static void keepProbing(ApiClient manager, String nodeId, List<AppProbe> responding) throws IOException {
        for (ProjectSummary project : manager.call(AppRoutes.PROJECTS.at())) {
            for (ProjectSummary.Member container : project.containers()) {
                List<String> ports = responding.stream()
                        .filter(probe -> probe.container().equals(container.name()) && probe.servesHttp())
                        .map(probe -> Integer.toString(probe.port()))
                        .distinct()
                        .limit(PROBED_PORTS_MAX)
                        .toList();
                if (project.nodeId().equals(nodeId) && !ports.isEmpty()) {
                    manager.call(AppRoutes.SET_PROBE
                            .at(nodeId, project.name(), container.service())
                            .withQuery(new ProjectSummary.ProbeSetting(String.join(",", ports) + ",auto")));
                }
            }
        }
    }

    /** Returns the container among {@code running} that replaces one of Docker's, or an empty view. */
    static JsonView successor(JsonView container, List<JsonView> running) {
        JsonView named = AdoptionRollback.withSameName(container, running);
        // A service of systemd may have run it again, under a generated name.
        return named.has("Id") || !container.flag("HostConfig", "AutoRemove")
                ? named
                : running.stream()
                        .filter(other -> other.text("Image").equals(container.text("Config", "Image")))
                        .findFirst()
                        .orElse(JsonView.EMPTY);
    }
}
