package io.skep.compose.adopt;

import static io.skep.compose.adopt.ComposeDocuments.setUnlessEmpty;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.http.DockerSnapshot;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Describes a container's networks with the keys of a Compose service. */
final class ContainerNetworkKeys {
    private ContainerNetworkKeys() {}

    static Map<String, ?> derive(ObservedService observed, ProjectObjects objects, ProjectReport report) {
        String mode = observed.hostConfig().text("NetworkMode");
        if (mode.startsWith("container:")) {
            return joined(observed, observed.docker().container(mode.substring("container:".length())), report);
        }
        Map<String, JsonView> endpoints = observed.container().members("NetworkSettings", "Networks");
        String only = endpoints.isEmpty() ? "none" : String.join(",", endpoints.keySet());
        if (only.matches("host|bridge|none")) {
            return Map.of("network_mode", only);
        }
        Map<String, Object> networks = new TreeMap<>();
        Set<String> links = new TreeSet<>();
        endpoints.forEach((name, endpoint) -> {
            Map<String, @Nullable Object> attachment = new LinkedHashMap<>();
            setUnlessEmpty(attachment, "aliases", ownAliases(observed, endpoint.strings("Aliases")));
            setUnlessEmpty(attachment, "ipv4_address", endpoint.text("IPAMConfig", "IPv4Address"));
            setUnlessEmpty(attachment, "ipv6_address", endpoint.text("IPAMConfig", "IPv6Address"));
            JsonView network = observed.docker().network(name);
            networks.put(objects.network(network.has() ? network.text("Name") : name), attachment);
            for (String link : endpoint.strings("Links")) {
                JsonView other = observed.docker().container(link.replaceFirst(":.*", ""));
                String alias = link.replaceFirst(".*:", "");
                if (DockerSnapshot.project(other).equals(observed.project())
                        && !DockerSnapshot.service(other).equals(observed.key())
                        && !DockerSnapshot.name(other).equals(alias)
                        && !alias.matches(".*" + Pattern.quote(DockerSnapshot.service(other)) + "[-_][0-9]+")) {
                    links.add(DockerSnapshot.service(other) + ":" + alias);
                }
            }
        });
        return Map.of("networks", networks, "links", links);
    }

    /** Leaves out the aliases that Docker and Compose add. */
    static Set<String> ownAliases(ObservedService observed, List<String> aliases) {
        List<String> implied = List.of(
                observed.key(),
                DockerSnapshot.name(observed.container()),
                observed.config().text("Hostname"));
        return aliases.stream()
                .filter(alias ->
                        !implied.contains(alias) && !alias.matches("[0-9a-f]{12}") && !observed.isGeneratedName(alias))
                .collect(Collectors.toCollection(TreeSet::new));
    }

    private static Map<String, ?> joined(ObservedService observed, JsonView provider, ProjectReport report) {
        String project = DockerSnapshot.project(provider);
        if (project.equals(observed.project())) {
            return Map.of("network_mode", "service:" + DockerSnapshot.service(provider));
        } else if (project.isEmpty()) {
            report.blocker("service " + observed.key() + " uses the network of "
                    + (provider.has()
                            ? "the plain container " + DockerSnapshot.name(provider)
                                    + ", which a service cannot; make that a service of the project"
                            : "a container that no longer exists; recreate the service with Docker Compose"));
            return Map.of("network_mode", "none");
        }
        String mode = "service:" + ObservedService.nameOf(provider);
        report.differs("service " + observed.key()
                + " keeps the network of another project's service; before the next skep compose up, replace its network_mode with "
                + SkepLabel.NETWORK_MODE.key() + "=" + mode + " under deploy.labels");
        return Map.of("deploy", Map.of("labels", Map.of(SkepLabel.NETWORK_MODE.key(), mode)));
    }
}
