package io.skep.task.container;

import com.google.protobuf.Duration;
import io.avaje.json.JsonException;
import io.avaje.json.mapper.JsonMapper;
import io.skep.common.EngineException;
import io.skep.common.container.CdiNames;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.model.BoundPorts;
import io.skep.engine.record.BindOptions;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.Driver;
import io.skep.engine.record.EndpointIpamConfig;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HealthConfig;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.LogConfig;
import io.skep.engine.record.Mount;
import io.skep.engine.record.NetworkingConfig;
import io.skep.engine.record.PortBindings;
import io.skep.engine.record.Resources;
import io.skep.engine.record.StringList;
import io.skep.engine.record.TmpfsOptions;
import io.skep.engine.record.Ulimit;
import io.skep.engine.record.VolumeOptions;
import io.skep.network.LocalNetwork;
import io.skep.network.kernel.Ipsec;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.wire.ContainerSpec;
import io.skep.wire.GenericResource;
import io.skep.wire.HostOptions;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.PortConfig;
import io.skep.wire.PortStatus;
import io.skep.wire.Privileges;
import io.skep.wire.Task;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The container name and create request for a swarm task.
 *
 * <p>The translation is pure: the same task on the same node always gives the same container. Options that this node
 * never supports are rejected here, with an error that names them. Conditions that vary, such as a missing bind source,
 * are checked by the engine when it creates the container.
 *
 * @param name of the container
 * @param create the create request, without the task's secrets and configs
 */
public record TaskContainer(String name, CreateContainer create) {
    public static final String LABEL = "com.docker.swarm.";
    public static final String LABEL_TASK = LABEL + "task.id";

    private static final long NANOS_PER_CPU = 1_000_000_000;
    private static final long NANOS_PER_SECOND = 1_000_000_000;
    private static final Set<String> PREDEFINED_NETWORKS = Set.of("bridge", "host", "none");
    /** The network drivers that this node reports to the managers, by Docker's names. */
    public static final List<String> NETWORK_DRIVERS =
            List.of("bridge", "host", "ipvlan", "macvlan", "null", "overlay");

    private static final JsonMapper JSON = JsonMapper.builder().build();

    /**
     * Translates a task.
     *
     * @throws EngineException when this node can never run such a task, with the reason
     */
    public static TaskContainer of(Task task, TaskNode node) {
        if (!task.getSpec().hasContainer()) {
            throw EngineException.invalid("Skep nodes run only container tasks: unsupported task runtime "
                    + (task.getSpec().hasGeneric() ? task.getSpec().getGeneric().getKind() : "network attachment"));
        }
        TaskTemplates templates = new TaskTemplates(task, node);
        ContainerSpec spec = task.getSpec().getContainer();
        return new TaskContainer(
                TaskTemplates.name(task),
                CreateContainer.newBuilder()
                        .setConfig(config(task, spec, templates))
                        .setHostConfig(host(task, spec, templates))
                        .setNetworkingConfig(networking(task))
                        .build());
    }

    private static Config config(Task task, ContainerSpec spec, TaskTemplates templates) {
        Config.Builder config = Config.newBuilder()
                .setImage(spec.getImage())
                .addAllEntrypoint(spec.getCommandList())
                .addAllCmd(spec.getArgsList())
                .setWorkingDir(spec.getDir())
                .setUser(spec.getUser())
                .setHostname(templates.expand("hostname", spec.getHostname()))
                .setTty(spec.getTty())
                .setOpenStdin(spec.getOpenStdin())
                .setStdinOnce(task.hasOneOff())
                .setStopSignal(spec.getStopSignal())
                .putAllLabels(composeLabels(task))
                .putAllLabels(spec.getLabelsMap())
                .putAllLabels(labels(task));
        spec.getEnvList().forEach(each -> config.addEnv(templates.expandVariable(each)));
        config.addAllEnv(resourceVariables(task.getAssignedGenericResourcesList()));
        for (PortConfig port : hostPorts(task)) {
            config.addExposedPorts(containerPort(port));
        }
        task.getOneOff()
                .getBoundPortsList()
                .forEach(port -> config.addExposedPorts(containerPort(BoundPorts.portConfig(port))));
        config.addAllExposedPorts(composePorts(task));
        if (spec.hasHealthcheck()) {
            config.setHealthcheck(HealthConfig.newBuilder()
                    .addAllTest(spec.getHealthcheck().getTestList())
                    .setInterval(nanos(spec.getHealthcheck().getInterval()))
                    .setTimeout(nanos(spec.getHealthcheck().getTimeout()))
                    .setRetries(spec.getHealthcheck().getRetries())
                    .setStartPeriod(nanos(spec.getHealthcheck().getStartPeriod()))
                    .setStartInterval(nanos(spec.getHealthcheck().getStartInterval())));
        }
        return config.build();
    }

    private static Map<String, String> labels(Task task) {
        Map<String, String> labels = new LinkedHashMap<>();
        labels.put(LABEL + "task", "");
        labels.put(LABEL_TASK, task.getId());
        labels.put(LABEL + "task.name", TaskTemplates.name(task));
        labels.put(LABEL + "node.id", task.getNodeId());
        labels.put(LABEL + "service.id", task.getServiceId());
        labels.put(LABEL + "service.name", task.getServiceAnnotations().getName());
        return labels;
    }

    /**
     * Traefik derives default rules and service names from these. Compose itself ignores a container without its other
     * labels.
     */
    private static Map<String, String> composeLabels(Task task) {
        Map<String, String> service =
                task.hasOneOff() ? Map.of() : task.getServiceAnnotations().getLabelsMap();
        Map<String, String> labels = new LinkedHashMap<>(service);
        labels.keySet().retainAll(Set.of(SkepLabel.CONTAINER_NAME.key()));
        String name = task.getServiceAnnotations().getName();
        String stack = service.getOrDefault(StackLabels.NAMESPACE, "");
        if (service.containsKey(SkepLabel.COMPOSE_EXPOSE.key()) && name.startsWith(stack + "_")) {
            labels.put("com.docker.compose.project", stack);
            labels.put("com.docker.compose.service", name.substring(stack.length() + 1));
        }
        return labels;
    }

    /** Without a label for the port, Traefik takes the lowest exposed one. */
    private static List<String> composePorts(Task task) {
        String exposed = task.getServiceAnnotations().getLabelsMap().get(SkepLabel.COMPOSE_EXPOSE.key());
        if (exposed == null) {
            return List.of();
        }
        return Stream.concat(
                        Stream.of(exposed.split(",", -1))
                                .filter(port -> port.matches("[1-9]\\d{0,4}(/(tcp|udp))?"))
                                .map(port -> port.contains("/") ? port : port + "/tcp"),
                        Stream.concat(
                                        task.getEndpoint().getPortsList().stream(),
                                        BoundPorts.of(task.getSpec()).stream().map(BoundPorts::portConfig))
                                .map(TaskContainer::containerPort))
                .toList();
    }

    private static List<String> resourceVariables(List<GenericResource> claimed) {
        Map<String, String> byKind = new LinkedHashMap<>();
        for (GenericResource each : claimed) {
            switch (each.getResourceCase()) {
                case NAMED_RESOURCE_SPEC ->
                    byKind.merge(
                            each.getNamedResourceSpec().getKind(),
                            each.getNamedResourceSpec().getValue(),
                            (one, other) -> one + "," + other);
                case DISCRETE_RESOURCE_SPEC ->
                    byKind.put(
                            each.getDiscreteResourceSpec().getKind(),
                            Long.toString(each.getDiscreteResourceSpec().getValue()));
                case RESOURCE_NOT_SET -> {
                    // No resource is set.
                }
            }
        }
        List<String> variables = new ArrayList<>();
        byKind.forEach(
                (kind, value) -> variables.add("DOCKER_RESOURCE_" + kind.toUpperCase(Locale.ROOT) + "=" + value));
        return variables;
    }

    private static HostConfig host(Task task, ContainerSpec spec, TaskTemplates templates) {
        HostConfig.Builder host = HostConfig.newBuilder()
                .setResources(resources(task, spec))
                .addAllGroupAdd(spec.getGroupsList())
                .addAllConsoleSize(task.getOneOff().getConsoleSizeList())
                .setReadonlyRootfs(spec.getReadOnly())
                .putAllSysctls(spec.getSysctlsMap())
                .addAllCapAdd(spec.getCapabilityAddList())
                .addAllCapDrop(spec.getCapabilityDropList())
                .setOomScoreAdj(Math.toIntExact(spec.getOomScoreAdj()))
                .addAllDns(spec.getDnsConfig().getNameserversList())
                .addAllDnsSearch(spec.getDnsConfig().getSearchList())
                .addAllDnsOptions(spec.getDnsConfig().getOptionsList())
                .addAllSecurityOpt(securityOptions(spec.getPrivileges()))
                .setNetworkMode(networkMode(task));
        if (spec.hasHostOptions()) {
            addHostOptions(host, spec.getHostOptions());
        }
        if (spec.hasInit()) {
            host.setInit(spec.getInit().getValue());
        }
        switch (spec.getIsolation()) {
            case ISOLATION_DEFAULT -> {
                // Linux supports only the default isolation.
            }
            case ISOLATION_PROCESS, ISOLATION_HYPERV, UNRECOGNIZED ->
                throw EngineException.invalid("invalid isolation \""
                        + spec.getIsolation().name().replace("ISOLATION_", "").toLowerCase(Locale.ROOT)
                        + "\" on linux: only Windows has isolation technologies");
        }
        for (String entry : spec.getHostsList()) {
            String[] words = entry.strip().split("\\s+", -1);
            for (int i = 1; i < words.length; i++) {
                host.addExtraHosts(words[i] + ":" + words[0]);
            }
        }
        for (io.skep.wire.Mount mount : spec.getMountsList()) {
            host.addMounts(mount(mount, templates));
        }
        hostPorts(task).forEach(port -> bind(host, "", port));
        task.getOneOff()
                .getBoundPortsList()
                .forEach(port -> bind(host, port.getAddress(), BoundPorts.portConfig(port)));
        if (task.hasLogDriver()) {
            host.setLogConfig(LogConfig.newBuilder()
                    .setType(task.getLogDriver().getName())
                    .putAllConfig(task.getLogDriver().getOptionsMap()));
        }
        return host.build();
    }

    private static void bind(HostConfig.Builder host, String address, PortConfig port) {
        PortBindings.Builder bindings =
                host.getPortBindingsOrDefault(containerPort(port), PortBindings.getDefaultInstance()).toBuilder();
        bindings.addBindingsBuilder()
                .setHostIp(address)
                .setHostPort(port.getPublishedPort() == 0 ? "" : Integer.toString(port.getPublishedPort()));
        host.putPortBindings(containerPort(port), bindings.build());
    }

    private static void addHostOptions(HostConfig.Builder host, HostOptions options) {
        host.setPrivileged(options.getPrivileged())
                .setShmSize(options.getShmSize())
                .addAllSecurityOpt(options.getSecurityOptList())
                .addAllGroupAdd(options.getGroupAddList())
                .setPidMode(options.getPid())
                .setIpcMode(options.getIpc());
        Resources.Builder resources = host.getResourcesBuilder();
        for (HostOptions.Device device : options.getDevicesList()) {
            if (CdiNames.isValid(device.getName())) {
                resources.addDeviceRequestsBuilder().setDriver("cdi").addDeviceIds(device.getName());
            } else {
                resources
                        .addDevicesBuilder()
                        .setPathOnHost(device.getName())
                        .setPathInContainer(device.getPathInContainer())
                        .setCgroupPermissions(device.getPermissions());
            }
        }
        if (options.getGpus() != 0) {
            resources
                    .addDeviceRequestsBuilder()
                    .setCount(options.getGpus())
                    .addCapabilities(StringList.newBuilder().addValues("gpu"));
        }
    }

    private static Resources resources(Task task, ContainerSpec spec) {
        Resources.Builder resources = Resources.newBuilder();
        for (ContainerSpec.Ulimit limit : spec.getUlimitsList()) {
            resources.addUlimits(Ulimit.newBuilder()
                    .setName(limit.getName())
                    .setSoft(limit.getSoft())
                    .setHard(limit.getHard()));
        }
        if (spec.getPidsLimit() > 0) {
            resources.setPidsLimit(spec.getPidsLimit());
        }
        io.skep.wire.ResourceRequirements wanted = task.getSpec().getResources();
        long memory = wanted.getLimits().getMemoryBytes();
        if (memory > 0) {
            resources.setMemory(memory);
        }
        if (wanted.hasSwapBytes()) {
            long swap = wanted.getSwapBytes().getValue();
            resources.setMemorySwap(swap < 0 ? -1 : memory + swap);
        }
        if (wanted.hasMemorySwappiness()) {
            resources.setMemorySwappiness(wanted.getMemorySwappiness().getValue());
        }
        if (wanted.getLimits().getNanoCpus() > 0) {
            // The engine rejects a limit above its CPUs, but one service runs on small and large nodes alike.
            long allCpus = Runtime.getRuntime().availableProcessors() * NANOS_PER_CPU;
            resources.setNanoCpus(Math.min(wanted.getLimits().getNanoCpus(), allCpus));
        }
        return resources.build();
    }

    private static List<String> securityOptions(Privileges privileges) {
        List<String> options = new ArrayList<>();
        if (privileges.hasCredentialSpec()) {
            throw EngineException.invalid("credential specs are supported only on Windows nodes");
        }
        Privileges.SELinuxContext context = privileges.getSelinuxContext();
        if (context.getDisable()) {
            options.add("label=disable");
        }
        addLabel(options, "user", context.getUser());
        addLabel(options, "role", context.getRole());
        addLabel(options, "type", context.getType());
        addLabel(options, "level", context.getLevel());
        switch (privileges.getSeccomp().getMode()) {
            case DEFAULT -> {
                // The engine's own profile.
            }
            case UNCONFINED -> options.add("seccomp=unconfined");
            case CUSTOM ->
                options.add("seccomp=" + privileges.getSeccomp().getProfile().toString(StandardCharsets.UTF_8));
            case UNRECOGNIZED -> throw EngineException.invalid("unknown seccomp mode");
        }
        if (privileges.getApparmor().getMode() == Privileges.AppArmorOpts.AppArmorMode.DISABLED) {
            options.add("apparmor=unconfined");
        }
        if (privileges.getNoNewPrivileges()) {
            options.add("no-new-privileges=true");
        }
        return options;
    }

    private static void addLabel(List<String> options, String part, String value) {
        if (!value.isEmpty()) {
            options.add("label=" + part + ":" + value);
        }
    }

    /** Returns the container's primary network. */
    private static String networkMode(Task task) {
        return task.getNetworksList().isEmpty()
                ? LocalNetwork.BRIDGE
                : name(task.getNetworks(0).getNetwork());
    }

    /** Returns the task's endpoints in node-local and overlay networks. */
    private static NetworkingConfig networking(Task task) {
        NetworkingConfig.Builder networking = NetworkingConfig.newBuilder();
        for (NetworkAttachment attachment : task.getNetworksList()) {
            Network network = attachment.getNetwork();
            if (NetworkKinds.isNodeLocal(network)) {
                networking.putEndpointsConfig(
                        name(network),
                        EndpointSettings.newBuilder()
                                .setNetworkId(network.getId())
                                .addAllAliases(attachment.getAliasesList())
                                .build());
            } else if (network.getSpec().getIngress()) {
                networking.putEndpointsConfig(name(network), ingressSettings(task, attachment));
            } else if (NetworkKinds.isOverlay(network)) {
                networking.putEndpointsConfig(name(network), endpointSettings(attachment));
            } else if (!NetworkKinds.isPredefined(network) || !PREDEFINED_NETWORKS.contains(name(network))) {
                String driver = network.getDriverState().getName();
                throw EngineException.invalid(
                        "network \"" + name(network) + "\" (driver " + (driver.isEmpty() ? "overlay" : driver)
                                + ") is not supported: Skep nodes support the networks bridge, host and none,"
                                + " and the drivers bridge, macvlan, ipvlan and overlay;"
                                + " run the service on Docker Engine nodes, or without this network");
            }
        }
        return networking.build();
    }

    /**
     * As in Docker, ingress ports give a task outside access although its networks are internal. The proxy and bound
     * ports do not.
     */
    private static EndpointSettings ingressSettings(Task task, NetworkAttachment attachment) {
        boolean bound = task.getSpec().getContainer().getHostOptions().getBoundPortsCount() > 0;
        boolean inboundOnly =
                task.getNetworksCount() > 1 && (bound || task.getSpec().getProxyPort() != 0);
        return endpointSettings(attachment).toBuilder()
                .setUnlisted(task.getNetworksCount() > 1
                        && (task.getServiceAnnotations().containsLabels(SkepLabel.COMPOSE_EXPOSE.key())
                                || !task.getServiceAnnotations()
                                        .getLabelsOrDefault(SkepLabel.NEAR.key(), "")
                                        .isBlank()))
                .setInboundOnly(inboundOnly)
                .setProxyOnly(inboundOnly && !bound && task.getEndpoint().getPortsCount() == 0)
                .build();
    }

    /** Returns the endpoint that the managers allocated to a task in an overlay network. */
    public static EndpointSettings endpointSettings(NetworkAttachment attachment) {
        Network network = attachment.getNetwork();
        if (OverlayRecords.of(network).containsOptions(LocalNetwork.OPTION_ENCRYPTED)
                && !Ipsec.isSupported(NetworkNamespace.ofProcess())) {
            throw EngineException.invalid("network \"" + name(network) + "\" is encrypted, and " + Ipsec.UNSUPPORTED
                    + ", run the service on other nodes, or create the network without the option "
                    + LocalNetwork.OPTION_ENCRYPTED);
        }
        EndpointIpamConfig.Builder addresses = EndpointIpamConfig.newBuilder();
        for (String each : attachment.getAddressesList()) {
            String address = each.contains("/") ? each.substring(0, each.indexOf('/')) : each;
            if (address.contains(":")) {
                addresses.setIpv6Address(address);
            } else {
                addresses.setIpv4Address(address);
            }
        }
        return EndpointSettings.newBuilder()
                .setNetworkId(network.getId())
                .setIpamConfig(addresses)
                .addAllAliases(attachment.getAliasesList())
                .putAllDriverOpts(attachment.getDriverAttachmentOptsMap())
                .build();
    }

    private static String name(Network network) {
        return network.getSpec().getAnnotations().getName();
    }

    private static Mount mount(io.skep.wire.Mount mount, TaskTemplates templates) {
        Mount.Builder made = Mount.newBuilder()
                .setType(mount.getType().name().toLowerCase(Locale.ROOT))
                .setSource(templates.expand("mounts", mount.getSource()))
                .setTarget(templates.expand("mounts", mount.getTarget()))
                .setReadOnly(mount.getReadonly());
        if (mount.getConsistency() != io.skep.wire.Mount.Consistency.DEFAULT) {
            made.setConsistency(mount.getConsistency().name().toLowerCase(Locale.ROOT));
        }
        switch (mount.getType()) {
            case BIND -> {
                if (mount.hasBindOptions()) {
                    var options = mount.getBindOptions();
                    made.setBindOptions(BindOptions.newBuilder()
                            .setPropagation(options.getPropagation().name().toLowerCase(Locale.ROOT))
                            .setNonRecursive(options.getNonrecursive())
                            .setCreateMountpoint(options.getCreatemountpoint())
                            .setReadOnlyNonRecursive(options.getReadonlynonrecursive())
                            .setReadOnlyForceRecursive(options.getReadonlyforcerecursive()));
                }
            }
            case VOLUME -> {
                if (mount.hasVolumeOptions()) {
                    made.setVolumeOptions(volumeOptions(mount.getVolumeOptions(), templates));
                }
            }
            case TMPFS -> {
                if (mount.hasTmpfsOptions()) {
                    made.setTmpfsOptions(TmpfsOptions.newBuilder()
                            .setSizeBytes(mount.getTmpfsOptions().getSizeBytes())
                            .setMode(mount.getTmpfsOptions().getMode())
                            .addAllOptions(tmpfsOptions(mount.getTmpfsOptions().getOptions())));
                }
            }
            case NPIPE, CLUSTER, UNRECOGNIZED ->
                throw EngineException.invalid(
                        "invalid mount config for \"" + mount.getTarget() + "\": Skep nodes do not support"
                                + " mount type \"" + made.getType() + "\"; use bind, volume or tmpfs");
        }
        return made.build();
    }

    private static VolumeOptions volumeOptions(io.skep.wire.Mount.VolumeOptions requested, TaskTemplates templates) {
        VolumeOptions.Builder options =
                VolumeOptions.newBuilder().setNoCopy(requested.getNocopy()).setSubpath(requested.getSubpath());
        requested.getLabelsMap().forEach((name, value) -> options.putLabels(name, templates.expand("mounts", value)));
        if (requested.hasDriverConfig()) {
            Driver.Builder driver =
                    Driver.newBuilder().setName(requested.getDriverConfig().getName());
            requested
                    .getDriverConfig()
                    .getOptionsMap()
                    .forEach((name, value) -> driver.putOptions(name, templates.expand("mounts", value)));
            options.setDriverConfig(driver);
        }
        return options.build();
    }

    /** Parses tmpfs options, which are encoded as a JSON array of [name] or [name, value] arrays. */
    private static List<StringList> tmpfsOptions(String json) {
        List<StringList> options = new ArrayList<>();
        if (json.isEmpty()) {
            return options;
        }
        try {
            for (Object option : JSON.fromJsonArray(json)) {
                StringList.Builder words = StringList.newBuilder();
                ((List<?>) option).forEach(word -> words.addValues(String.valueOf(word)));
                options.add(words.build());
            }
        } catch (JsonException | ClassCastException e) {
            throw EngineException.invalid("invalid tmpfs options " + json + ": expected a JSON array of string arrays");
        }
        return options;
    }

    /** Returns the ports that are published on the node itself. */
    public static List<PortConfig> hostPorts(Task task) {
        return task.getEndpoint().getPortsList().stream()
                .filter(port -> port.getPublishMode() == PortConfig.PublishMode.HOST)
                .toList();
    }

    /** Returns the {@link #hostPorts} of a task as its running container has published them. */
    public static PortStatus portStatus(Task task, ContainerRecord container) {
        PortStatus.Builder ports = PortStatus.newBuilder();
        hostPorts(task)
                .forEach(port ->
                        ports.addPorts(published(port, container.getPortsMap().get(containerPort(port)))));
        return ports.build();
    }

    /** Fills in the host port that the engine allocated, if the spec has none. */
    private static PortConfig published(PortConfig port, @Nullable PortBindings bound) {
        if (port.getPublishedPort() != 0 || bound == null || bound.getBindingsCount() == 0) {
            return port;
        }
        return port.toBuilder()
                .setPublishedPort(Integer.parseInt(bound.getBindings(0).getHostPort()))
                .build();
    }

    static String containerPort(PortConfig port) {
        return port.getTargetPort() + "/" + port.getProtocol().name().toLowerCase(Locale.ROOT);
    }

    public static long nanos(Duration duration) {
        return duration.getSeconds() * NANOS_PER_SECOND + duration.getNanos();
    }
}
