package io.skep.control.network.proxy;

import io.skep.common.container.ProjectMember;
import io.skep.common.label.SkepLabel;
import io.skep.control.project.Project;
import io.skep.wire.PortConfig;
import io.skep.wire.ProjectContainer;
import io.skep.wire.ProjectNames;
import io.skep.wire.ProxySpec;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/** A service of a project, as the proxy sees it. Its labels are read by the rules for the services of a stack. */
public record ProjectService(Project project, String name, List<ProjectContainer> containers) {
    public static List<ProjectService> of(Project project) {
        return project.services().entrySet().stream()
                .map(each -> new ProjectService(project, each.getKey(), each.getValue()))
                .toList();
    }

    /** Returns the container that gets the requests, or else the first one. */
    public ProjectContainer container() {
        return containers.stream().filter(Project::isUp).findFirst().orElse(containers.getFirst());
    }

    public String qualifiedName() {
        return project.qualifiedName() + "/" + name;
    }

    /** Returns the labels that an administrator has stored in place of the container's. */
    public Optional<ProjectNames.StoredLabels> stored() {
        return project.node().getProjectNames().getStoredList().stream()
                .filter(each -> each.getProject().equals(project.name())
                        && each.getService().equals(name))
                .findFirst();
    }

    /** Returns the container's labels for the proxy. */
    public Map<String, String> ownLabels() {
        Map<String, String> labels = new TreeMap<>(container().getLabelsMap());
        labels.keySet().removeIf(key -> !key.startsWith(ProxyLabels.PREFIX));
        return labels;
    }

    /** Returns what stands for it where a service's ID is expected. */
    public String id() {
        return ProjectMember.serviceId(project.node().getId(), project.name(), name);
    }

    /** Returns the value of the label for probes. A stored one replaces the container's, unless Skep has chosen it. */
    public String probe() {
        String own = container().getLabelsOrDefault(SkepLabel.PROBE.key(), "");
        String stored = project.node().getProjectNames().getProbesOrDefault(project.name() + "/" + name, own);
        return !own.isBlank() && ProbeLabel.isAutomatic(stored) ? own : stored;
    }

    /** Returns whether it may have probes apart from those of its HTTPS names. */
    public boolean hasDirectProbes() {
        return !probe().isEmpty() || container().getPagesCount() > 0;
    }

    public boolean hasProbedRoute() {
        return claims().anyMatch(ProjectNames.Claim::hasProbe);
    }

    /** Returns a spec with the labels in effect and the published ports. It is never stored. */
    public ServiceSpec spec() {
        ServiceSpec.Builder spec = ServiceSpec.newBuilder();
        spec.getAnnotationsBuilder()
                .setName(qualifiedName())
                .putAllLabels(stored().map(this::withNewRestrictions).orElseGet(this::ownLabels))
                .putLabels(SkepLabel.PROBE.key(), probe());
        ports().forEach(port -> spec.getEndpointBuilder().addPorts(portConfig(port)));
        return spec.build();
    }

    /** A restriction that the container has gained since the labels were stored applies too. */
    private Map<String, String> withNewRestrictions(ProjectNames.StoredLabels stored) {
        Map<String, String> labels = new TreeMap<>(stored.getLabelsMap());
        Map<String, String> gained = ownLabels();
        gained.entrySet().removeAll(stored.getReplacedMap().entrySet());
        String key = SkepLabel.PROXY_LOGIN.key();
        String login = gained.getOrDefault(key, "none");
        if (!login.strip().equalsIgnoreCase("none")
                && labels.getOrDefault(key, "none").strip().matches("(?i)none|all")) {
            labels.put(key, login);
        }
        if ("lan".equals(gained.get(SkepLabel.PROXY_ACCESS.key()))) {
            labels.put(SkepLabel.PROXY_ACCESS.key(), "lan");
        }
        return labels;
    }

    /** Returns whether one of its names has a login that its labels no longer ask for. */
    public boolean keepsLogin() {
        return claims().anyMatch(ProjectNames.Claim::getKeepsLogin);
    }

    private Stream<ProjectNames.Claim> claims() {
        return project.node().getProjectNames().getClaimsList().stream()
                .filter(claim -> claim.getProject().equals(project.name())
                        && claim.getService().equals(name));
    }

    public List<ProjectContainer.Port> ports() {
        return containers.stream()
                .flatMap(each -> each.getPortsList().stream())
                .distinct()
                .toList();
    }

    public static PortConfig portConfig(ProjectContainer.Port port) {
        return PortConfig.newBuilder()
                .setPublishMode(PortConfig.PublishMode.HOST)
                .setPublishedPort(port.getPublished())
                .setTargetPort(port.getTarget())
                .setProtocol(
                        switch (port.getProtocol()) {
                            case "udp" -> PortConfig.Protocol.UDP;
                            case "sctp" -> PortConfig.Protocol.SCTP;
                            default -> PortConfig.Protocol.TCP;
                        })
                .build();
    }

    public boolean wantsRoute() {
        return spec().getAnnotations().containsLabels(SkepLabel.PROXY_HOST.key());
    }

    boolean isOnHost() {
        return container().getLanNetwork().equals("host");
    }

    /**
     * Returns the spec with the routes of its labels.
     *
     * @throws CommandException if they cannot be served
     */
    public ServiceSpec routed() {
        ServiceSpec spec = spec();
        ProxySpec proxy = ProxyLabels.parse(spec);
        if (proxy == null) {
            return spec;
        }
        if (!isOnHost() && !container().getBridged()) {
            throw ProxyCommands.invalid(
                    "the proxy cannot reach it; add a bridge network, such as the project's default one");
        }
        int port = ProxyLabels.port(spec);
        LoginLabels.checkNoBypass(
                spec,
                proxy,
                port,
                containers.stream()
                        .map(ProjectContainer::getLanNetwork)
                        .filter(network -> !network.isEmpty())
                        .toList());
        if (ProxyRules.of(proxy).stream().anyMatch(rule -> rule.getOptions().hasLogin())
                && containers.stream().anyMatch(ProjectContainer::getMorePorts)) {
            throw ProxyCommands.invalid(
                    "it publishes too many ports to rule out that one bypasses its login; publish fewer, or use the app's own login");
        }
        PassedIdentity.check(proxy, port);
        return spec.toBuilder()
                .setProxy(proxy)
                .setTask(TaskSpec.newBuilder().setProxyPort(port))
                .build();
    }
}
