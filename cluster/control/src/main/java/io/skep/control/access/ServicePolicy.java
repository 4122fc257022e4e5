package io.skep.control.access;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.skep.common.container.Capabilities;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.HostOptionResolver;
import io.skep.control.model.HostOptionSupport;
import io.skep.control.model.ObjectLabels;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.Config;
import io.skep.wire.ConfigReference;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Driver;
import io.skep.wire.GenericResource;
import io.skep.wire.HostOptions;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.PortConfig;
import io.skep.wire.Privileges;
import io.skep.wire.ResourceRequirements;
import io.skep.wire.Secret;
import io.skep.wire.SecretReference;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Restricts an operator's service spec to settings that cannot escape the container.
 *
 * <p>Spec fields are allowlisted, so a field added in a later version is denied until it has been reviewed. Each denial
 * names the setting and the fix.
 */
final class ServicePolicy {
    private static final Set<String> SERVICE_FIELDS = Set.of(
            "annotations",
            "task",
            "replicated",
            "global",
            "replicated_job",
            "global_job",
            "update",
            "networks",
            "endpoint",
            "rollback",
            "proxy");
    private static final Set<String> TASK_FIELDS = Set.of(
            "container",
            "resources",
            "restart",
            "placement",
            "log_driver",
            "networks",
            "force_update",
            "proxy_port",
            "proxy_extra_ports",
            "proxy_needs_skep");
    private static final Set<String> CONTAINER_FIELDS = Set.of(
            "image",
            "labels",
            "command",
            "args",
            "env",
            "dir",
            "user",
            "mounts",
            "stop_grace_period",
            "pull_options",
            "groups",
            "secrets",
            "tty",
            "hostname",
            "dns_config",
            "healthcheck",
            "hosts",
            "open_stdin",
            "read_only",
            "stop_signal",
            "configs",
            "privileges",
            "init",
            "isolation",
            "pidsLimit",
            "capability_add",
            "capability_drop",
            "sysctls",
            "ulimits",
            "oom_score_adj",
            "host_options");
    private static final Set<String> PRIVILEGE_FIELDS =
            Set.of("credential_spec", "selinux_context", "seccomp", "apparmor", "no_new_privileges");
    private static final Map<String, String> FIELD_DESCRIPTIONS = Map.of(
            "attachment", "a network attachment runtime",
            "generic", "a plugin runtime",
            "resource_references", "resource references");

    /** Drivers that keep logs on the node; the others can send them to any address. */
    private static final Set<String> LOG_DRIVERS = Set.of("", "json-file", "local", "journald", "none");

    /** Options that are safe for a node's default log driver, which may be a remote one. */
    private static final Set<String> LOG_OPTIONS = Set.of(
            "max-size",
            "max-file",
            "compress",
            "labels",
            "labels-regex",
            "env",
            "env-regex",
            "tag",
            "mode",
            "max-buffer-size");

    private static final int OPEN_PORTS_FROM = 1024;
    private static final Set<Integer> CLUSTER_PORTS = Set.of(2375, 2376, 2377, 4789, 7946);
    private static final int DASHBOARD_PORT = 2378;

    private final ClusterState state;
    private final CallerPermissions rights;
    private final MountPolicy volumes;
    private final ImagePolicy images;
    private final LanNamePolicy names;
    private final NetworkModePolicy networkModes;

    ServicePolicy(ClusterState state, CallerPermissions rights) {
        this.state = state;
        this.rights = rights;
        this.volumes = new MountPolicy(state, rights);
        this.images = new ImagePolicy(state, rights);
        this.names = new LanNamePolicy(state, rights);
        this.networkModes = new NetworkModePolicy(state, rights, this);
    }

    /**
     * Returns why an operator may not use a spec, or null.
     *
     * @param current the service before the update, which may keep its published ports, image, ulimits and derived DNS
     *     names
     */
    @Nullable
    String denial(ServiceSpec spec, @Nullable Service current) {
        ServiceSpec before = current == null ? ServiceSpec.getDefaultInstance() : current.getSpec();
        ContainerSpec container = spec.getTask().getContainer();
        ContainerSpec had = before.getTask().getContainer();
        List<String> hadImages = current == null
                ? List.of()
                : List.of(
                        had.getImage(),
                        current.getPreviousSpec().getTask().getContainer().getImage());
        List<PortConfig> hadPorts = before.getEndpoint().getPortsList();
        HostOptions options = HostOptionResolver.requested(spec, current);
        List<HostOptions.BoundPort> hadBound = had.getHostOptions().getBoundPortsList();
        return first(
                unknown(spec, SERVICE_FIELDS),
                names.denial(spec.getAnnotations().getLabelsMap(), before),
                names.denial(container.getLabelsMap(), before),
                denial(spec.getTask(), spec.getAnnotations()),
                HostOptionPolicy.denial(rights, options),
                new ProxyNamePolicy(state, rights).keyDenial(options),
                images.denial(container.getImage(), hadImages),
                each(container.getUlimitsList(), limit -> UlimitPolicy.denial(rights, limit, had.getUlimitsList())),
                each(spec.getNetworksList(), this::network),
                each(spec.getEndpoint().getPortsList(), port -> hadPorts.contains(port) ? null : port(port)),
                each(
                        options.getBoundPortsList(),
                        port -> hadBound.contains(port) ? null : port(BoundPorts.portConfig(port))),
                DependencyPolicy.denial(state, rights, spec, current),
                networkModes.denial(spec, current),
                new PrivilegedVolumes(state, rights, this).denial(spec, before),
                names.takeoverDenial(spec, before),
                new ProxyNamePolicy(state, rights).denial(spec, current));
    }

    /** Returns the denial for a setting with which an exec process could escape the task's container, or null. */
    @Nullable
    String denial(Task task) {
        Service service = state.services().get(task.getServiceId());
        // The task may have networks that only its service's spec lists. The ingress network is exempt, because every
        // task with ingress ports is attached to it.
        List<NetworkAttachmentConfig> networks = task.getNetworksList().stream()
                .filter(attached -> !attached.getNetwork().getSpec().getIngress())
                .map(attached -> NetworkAttachmentConfig.newBuilder()
                        .setTarget(attached.getNetwork().getId())
                        .build())
                .toList();
        return first(
                denial(
                        task.getSpec(),
                        service == null
                                ? task.getServiceAnnotations()
                                : service.getSpec().getAnnotations()),
                each(networks, this::network),
                networkModes.denial(task));
    }

    /** Like {@link #denial(Task)}, for the running and the future tasks of a service. */
    @Nullable
    String execDenial(Service service) {
        ServiceSpec spec = service.getSpec();
        return first(
                denial(spec.getTask(), spec.getAnnotations()),
                each(spec.getNetworksList(), this::network),
                networkModes.denial(spec, service),
                each(
                        List.copyOf(state.tasksOfService(service.getId())),
                        task -> TaskStates.isTerminal(task) ? null : denial(task)));
    }

    /** An operator may deploy a file whose protection an administrator has deployed before. */
    private Annotations withoutAcceptedProtection(Annotations service) {
        String key = SkepLabel.PROTECT.key();
        String value = service.getLabelsMap().get(key);
        Service current = state.services().byName(service.getName());
        return value != null
                        && (value.equals(ProtectedMounts.choice(state, StackUpdates.stackOf(service))
                                        .getLabel())
                                || (current != null
                                        && value.equals(current.getSpec()
                                                .getAnnotations()
                                                .getLabelsMap()
                                                .get(key))))
                ? service.toBuilder().removeLabels(key).build()
                : service;
    }

    private @Nullable String denial(TaskSpec spec, Annotations service) {
        ContainerSpec container = spec.getContainer();
        return first(
                unknown(spec, TASK_FIELDS),
                unknown(container, CONTAINER_FIELDS),
                LabelPolicy.denial(ObjectLabels.of(
                        ServiceSpec.newBuilder()
                                .setAnnotations(withoutAcceptedProtection(service))
                                .setTask(spec)
                                .build(),
                        null)),
                each(container.getMountsList(), mount -> volumes.denial(mount, service)),
                volumes.denial(service),
                shippedFiles(spec, service),
                each(container.getCapabilityAddList(), this::capability),
                each(container.getSysctlsMap().keySet().stream().sorted().toList(), this::sysctl),
                privileges(container.getPrivileges()),
                HostOptionPolicy.denial(rights, container.getHostOptions()),
                new ProxyNamePolicy(state, rights).keyDenial(container.getHostOptions()),
                container.getOomScoreAdj() < 0
                        ? "it sets a negative --oom-score-adj, which requires the admin role; use 0 or higher"
                        : null,
                each(container.getSecretsList(), this::secret),
                each(container.getConfigsList(), this::config),
                devices(spec.getResources()),
                logDriver(spec.getLogDriver()),
                each(spec.getNetworksList(), this::network));
    }

    /** Shipped file trees belong to a stack, so a label-scoped role for one of its services is not enough. */
    private @Nullable String shippedFiles(TaskSpec spec, Annotations service) {
        String stack = service.getLabelsOrDefault(StackLabels.NAMESPACE, "");
        return HostOptionSupport.shipsFiles(spec) && rights.roleForStack(stack).getNumber() < Role.OPERATOR_VALUE
                ? "it mounts shipped files, which requires the operator role for the stack " + stack
                : null;
    }

    private static @Nullable String first(@Nullable String... reasons) {
        for (String reason : reasons) {
            if (reason != null) {
                return reason;
            }
        }
        return null;
    }

    private interface Check<T> {
        @Nullable
        String denial(T value);
    }

    private static <T> @Nullable String each(List<T> values, Check<T> check) {
        for (T value : values) {
            String reason = check.denial(value);
            if (reason != null) {
                return reason;
            }
        }
        return null;
    }

    private static @Nullable String unknown(Message message, Set<String> known) {
        for (FieldDescriptor field : message.getAllFields().keySet()) {
            if (!known.contains(field.getName())) {
                return "it uses " + FIELD_DESCRIPTIONS.getOrDefault(field.getName(), field.getName())
                        + ", which only administrators may use";
            }
        }
        return message.getUnknownFields().asMap().isEmpty()
                ? null
                : "it uses a field that this Skep version does not support; remove the field, or upgrade Skep";
    }

    /** Adding a default capability, as after {@code cap_drop: [ALL]}, gives nothing that a container does not have. */
    private @Nullable String capability(String name) {
        return Capabilities.DEFAULT.contains(Capabilities.canonical(name))
                        || rights.allows("capability", name)
                        || rights.allows("capability", Capabilities.ALL)
                ? null
                : "it adds the capability " + name + Grants.hint("capability", name);
    }

    private @Nullable String sysctl(String name) {
        return rights.allowsMatching("sysctl", name)
                ? null
                : "it sets the sysctl " + name + Grants.hint("sysctl", name);
    }

    private static @Nullable String privileges(Privileges privileges) {
        boolean plain = !privileges.hasCredentialSpec()
                && privileges.getSelinuxContext().equals(Privileges.SELinuxContext.getDefaultInstance())
                && privileges.getSeccomp().equals(Privileges.SeccompOpts.getDefaultInstance())
                && privileges.getApparmor().equals(Privileges.AppArmorOpts.getDefaultInstance());
        return plain
                ? unknown(privileges, PRIVILEGE_FIELDS)
                : "it sets seccomp, AppArmor, SELinux or credential spec options, which require the admin role;"
                        + " remove them";
    }

    private @Nullable String secret(SecretReference reference) {
        Secret secret = state.secrets().get(reference.getSecretId());
        Annotations annotations = secret == null ? null : secret.getSpec().getAnnotations();
        return annotations != null && isUsable(annotations, "secret")
                ? null
                : "secret " + reference.getSecretName() + " does not belong to one of your stacks"
                        + Grants.hint("secret", reference.getSecretName());
    }

    private @Nullable String config(ConfigReference reference) {
        Config config = state.configs().get(reference.getConfigId());
        Annotations annotations = config == null ? null : config.getSpec().getAnnotations();
        return annotations != null && isUsable(annotations, "config")
                ? null
                : "config " + reference.getConfigName() + " does not belong to one of your stacks"
                        + Grants.hint("config", reference.getConfigName());
    }

    private boolean isUsable(Annotations annotations, String what) {
        return rights.roleFor(annotations).getNumber() >= Role.OPERATOR_VALUE
                || rights.allows(what, annotations.getName());
    }

    private @Nullable String devices(ResourceRequirements resources) {
        List<GenericResource> wanted =
                new ArrayList<>(resources.getReservations().getGenericList());
        wanted.addAll(resources.getLimits().getGenericList());
        return each(wanted, resource -> {
            String kind = resource.hasNamedResourceSpec()
                    ? resource.getNamedResourceSpec().getKind()
                    : resource.getDiscreteResourceSpec().getKind();
            return rights.allows("device", kind)
                    ? null
                    : "it requests the device (generic resource) " + kind + Grants.hint("device", kind);
        });
    }

    private @Nullable String logDriver(Driver driver) {
        String name = driver.getName();
        for (String option : driver.getOptionsMap().keySet()) {
            if (name.isEmpty() && !LOG_OPTIONS.contains(option)) {
                return "it sets the log option " + option
                        + " without a log driver; add --log-driver, or remove the option";
            }
        }
        return LOG_DRIVERS.contains(name) || rights.allows("log-driver", name)
                ? null
                : "it uses the log driver " + name + ", which can send logs off the node"
                        + Grants.hint("log-driver", name);
    }

    private @Nullable String network(NetworkAttachmentConfig attachment) {
        Network byId = state.networks().get(attachment.getTarget());
        Network network = byId == null ? state.networks().byName(attachment.getTarget()) : byId;
        if (network == null) {
            return "network " + attachment.getTarget() + " does not belong to one of your stacks";
        }
        if (!attachment.getDriverAttachmentOptsMap().isEmpty()) {
            return "it sets driver options on a network attachment, which requires the admin role; remove them";
        }
        Annotations annotations = network.getSpec().getAnnotations();
        // Built-in networks have no owner, so even an unscoped role does not cover them.
        boolean own = !StackNames.isBuiltInNetwork(network)
                && rights.roleFor(annotations).getNumber() >= Role.OPERATOR_VALUE;
        return own || rights.allowsNetwork(network)
                ? null
                : "network " + shownName(network, attachment.getTarget()) + " does not belong to one of your stacks"
                        + Grants.hint("network", shownName(network, attachment.getTarget()));
    }

    /** Returns the network's name if the caller may see it, or else the reference that the caller used. */
    private String shownName(Network network, String asked) {
        boolean known = StackNames.isBuiltInNetwork(network)
                || rights.roleFor(network.getSpec().getAnnotations()) != Role.NONE;
        return known ? network.getSpec().getAnnotations().getName() : asked;
    }

    private @Nullable String port(PortConfig port) {
        int number = port.getPublishedPort();
        boolean dashboard =
                number == DASHBOARD_PORT && RouteTable.settings(state).getEnabled();
        boolean open = number == 0 || (number >= OPEN_PORTS_FROM && !CLUSTER_PORTS.contains(number) && !dashboard);
        return open || PortGrant.allows(rights, port)
                ? null
                : "it publishes port " + number + ", which is reserved for the hosts (use another port, "
                        + OPEN_PORTS_FROM + " or higher)" + Grants.hint("port", Integer.toString(number));
    }

    /** Returns the allowlisted spec fields, for the test that checks every field of a spec. */
    static Set<String> knownFields() {
        return Set.copyOf(Stream.of(SERVICE_FIELDS, TASK_FIELDS, CONTAINER_FIELDS, PRIVILEGE_FIELDS)
                .flatMap(Set::stream)
                .toList());
    }
}
