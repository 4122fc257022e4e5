package io.skep.control.access;

import com.google.protobuf.Message;
import io.skep.common.NodeCondition;
import io.skep.common.container.CredentialMask;
import io.skep.control.model.DumpFailure;
import io.skep.control.project.ProjectPolicy;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.RegistryNames;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ActivityLease;
import io.skep.wire.Annotations;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterSpec;
import io.skep.wire.Config;
import io.skep.wire.ContainerSpec;
import io.skep.wire.DataRecord;
import io.skep.wire.Driver;
import io.skep.wire.FollowedStack;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.Node;
import io.skep.wire.NodeDescription;
import io.skep.wire.ProxySettings;
import io.skep.wire.RegistryImage;
import io.skep.wire.Secret;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackSource;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSettings;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Filters the cluster state for one caller. Hidden objects are absent from the state, so no list, search, name lookup
 * or error can reveal them.
 *
 * <p>Besides the objects in its scope, a caller sees the nodes that run its tasks and the networks that they are
 * attached to, because clients look up their names.
 */
public final class AuthorizedView implements ClusterState.View {
    private final ClusterState whole;
    private final CallerPermissions rights;

    /** Caches the role by service ID, because it is needed for each task. */
    private final Map<String, Role> roles = new ConcurrentHashMap<>();

    private @Nullable Set<String> networks;

    private AuthorizedView(ClusterState whole, CallerPermissions rights) {
        this.whole = whole;
        this.rights = rights;
    }

    /** Returns the part of a state that is visible with these permissions. */
    public static ClusterState of(ClusterState state, CallerPermissions rights) {
        return rights.isAdministrator() ? state : state.filteredBy(new AuthorizedView(state, rights));
    }

    /** Returns the networks of the services and tasks that the caller sees. */
    private synchronized Set<String> networks() {
        if (networks == null) {
            Set<String> found = new HashSet<>();
            for (Service service : whole.services().values()) {
                if (sees(service.getSpec().getAnnotations())) {
                    addNetworks(service, found);
                }
            }
            for (Task task : whole.tasks().values()) {
                if (task.getNetworksCount() > 0 && roleFor(task) != Role.NONE) {
                    task.getNetworksList()
                            .forEach(attached -> found.add(attached.getNetwork().getId()));
                }
            }
            networks = found;
        }
        return networks;
    }

    private Role roleFor(Task task) {
        return rights.hasNodeScope() || whole.services().get(task.getServiceId()) == null
                ? rights.roleFor(whole, task)
                : roles.computeIfAbsent(task.getServiceId(), _ -> rights.roleFor(whole, task));
    }

    private boolean seesNode(Node node) {
        return rights.roleFor(node) != Role.NONE
                || whole.tasksOfNode(node.getId()).stream().anyMatch(task -> roleFor(task) != Role.NONE);
    }

    private static void addNetworks(Service service, Set<String> networks) {
        service.getSpec().getNetworksList().stream()
                .map(NetworkAttachmentConfig::getTarget)
                .forEach(networks::add);
        service.getSpec().getTask().getNetworksList().stream()
                .map(NetworkAttachmentConfig::getTarget)
                .forEach(networks::add);
        service.getEndpoint().getVirtualIpsList().forEach(address -> networks.add(address.getNetworkId()));
    }

    private boolean sees(Annotations annotations) {
        return rights.roleFor(annotations) != Role.NONE;
    }

    @Override
    @SuppressWarnings("unchecked")
    public <T extends Message> @Nullable T filter(Kind<T> kind, T object) {
        // Any other kind of object is visible only to administrators.
        return (T)
                switch (object) {
                    case Cluster cluster -> withoutKeys(cluster);
                    case Service service -> shown(service);
                    case Task task -> shown(task);
                    case Node node -> seesNode(node) ? withVisibleProjects(shown(node)) : null;
                    case Network network -> seesNetwork(network) ? network : null;
                    case Secret secret -> shown(secret);
                    case Config config -> shown(config);
                    case FollowedStack stack -> FollowPolicy.shown(rights, stack);
                    case StackUpdate update -> StackUpdatePolicy.shown(whole, rights, update);
                    case StackSource source ->
                        StackUpdatePolicy.denial(whole, rights, source.getStack()) == null
                                        && (!source.hasRemoval()
                                                || rights.operatesAs(
                                                        source.getRemoval().getReadersList(), source.getStack()))
                                ? source
                                : null;
                    case RegistryImage image ->
                        rights.roleForRepository(RegistryNames.repository(image.getId()))
                                                .getNumber()
                                        < Role.OPERATOR_VALUE
                                ? null
                                : image;
                    case VolumeRecord volume -> seesVolume(volume) ? shown(volume) : null;
                    case DataRecord data -> shown(data);
                    case ActivityLease lease -> shown(lease);
                    default -> null;
                };
    }

    /** Devices belong to no stack, so only a role for the whole cluster covers them. */
    private boolean seesDevices() {
        return sees(Annotations.getDefaultInstance());
    }

    private Cluster withoutKeys(Cluster cluster) {
        return Cluster.newBuilder()
                .setId(cluster.getId())
                .setMeta(cluster.getMeta())
                .setRegistry(cluster.getRegistry())
                .setWatchesProjects(cluster.getWatchesProjects())
                .setProxy(ProxySettings.newBuilder()
                        .setEnabled(cluster.getProxy().getEnabled())
                        .addAllExternalRoutes(seesDevices() ? cluster.getProxy().getExternalRoutesList() : List.of()))
                .setVolumes(VolumeSettings.newBuilder()
                        .setPolicy(cluster.getVolumes().getPolicy()))
                .setSpec(ClusterSpec.newBuilder()
                        .setAnnotations(cluster.getSpec().getAnnotations())
                        .setOrchestration(cluster.getSpec().getOrchestration())
                        .setTaskDefaults(cluster.getSpec().getTaskDefaults()))
                .build();
    }

    private boolean seesVolume(VolumeRecord volume) {
        return rights.roleFor(volume) != Role.NONE
                || whole.tasksOfVolume(volume.getName()).stream().anyMatch(task -> roleFor(task) != Role.NONE);
    }

    private Node shown(Node node) {
        if (node.getDescription().getConditionsCount() == 0 || seesDevices()) {
            return node;
        }
        NodeDescription.Builder description = node.getDescription().toBuilder().clearConditions();
        node.getDescription().getConditionsList().stream()
                .filter(condition -> !condition.getType().equals(NodeCondition.Type.DEVICE_ROUTE.id()))
                .forEach(description::addConditions);
        return node.toBuilder().setDescription(description).build();
    }

    /** A role on a stack never covers a project, and an upgrade shows nobody the projects of a node. */
    private Node withVisibleProjects(Node node) {
        if (!node.getDescription().hasProjects()
                || (ProjectPolicy.of(whole, node) != ProjectPolicy.QUIET
                        && (seesDevices() || rights.roleFor(node) != Role.NONE))) {
            return node;
        }
        return node.toBuilder()
                .clearProjectNames()
                .setDescription(node.getDescription().toBuilder().clearProjects())
                .build();
    }

    /** Of a backup, the caller needs only the last error. */
    private VolumeRecord shown(VolumeRecord volume) {
        String error = volume.getBackupError();
        Service dumped = whole.services().byName(DumpFailure.serviceName(error));
        Annotations annotations = dumped == null ? null : dumped.getSpec().getAnnotations();
        boolean seesOutput = annotations != null && rights.canSeeEnvironment(rights.roleFor(annotations), annotations);
        VolumeRecord.Builder shown = volume.toBuilder()
                .clearOtherBackups()
                .setBackupError(seesOutput ? error : DumpFailure.withoutOutput(error));
        if (volume.hasJob()) {
            shown.getJobBuilder().clearDumps().clearOrigin().clearError();
        }
        if (volume.getReplication().hasPair()) {
            shown.getReplicationBuilder().getPairBuilder().clearSecret();
        }
        if (volume.getReplication().getRetiredCount() > 0) {
            shown.getReplicationBuilder()
                    .getRetiredBuilderList()
                    .forEach(replica -> replica.getPairBuilder().clearSecret());
        }
        return shown.build();
    }

    private @Nullable DataRecord shown(DataRecord data) {
        DataRecord.Builder shown = data.toBuilder().clearUses();
        data.getUsesList().stream()
                .filter(use -> rights.roleForStack(use.getStack()) != Role.NONE)
                .forEach(shown::addUses);
        return shown.getUsesCount() == 0 ? null : shown.build();
    }

    private @Nullable ActivityLease shown(ActivityLease lease) {
        ActivityLease.Builder shown = lease.toBuilder().clearData();
        for (String name : lease.getDataList()) {
            VolumeRecord volume = whole.volumes().get(name);
            if (volume != null && seesVolume(volume)) {
                shown.addData(name);
            }
        }
        if (rights.roleForStack(lease.getStack()) == Role.NONE) {
            shown.clearStack();
        }
        return shown.getDataCount() == 0 ? null : shown.build();
    }

    private boolean seesNetwork(Network network) {
        return sees(network.getSpec().getAnnotations())
                || StackNames.isBuiltInNetwork(network)
                || networks().contains(network.getId())
                || rights.allowsNetwork(network);
    }

    private @Nullable Service shown(Service service) {
        Annotations annotations = service.getSpec().getAnnotations();
        Role role = rights.roleFor(annotations);
        if (role == Role.NONE || rights.canSeeEnvironment(role, annotations)) {
            return role == Role.NONE ? null : service;
        }
        Service.Builder shown = service.toBuilder().setSpec(withoutValues(service.getSpec()));
        if (service.hasPreviousSpec()) {
            shown.setPreviousSpec(withoutValues(service.getPreviousSpec()));
        }
        return shown.build();
    }

    private static ServiceSpec withoutValues(ServiceSpec spec) {
        return spec.toBuilder().setTask(withoutValues(spec.getTask())).build();
    }

    private static TaskSpec withoutValues(TaskSpec spec) {
        TaskSpec.Builder shown = spec.toBuilder();
        spec.getLogDriver()
                .getOptionsMap()
                .forEach((name, value) ->
                        shown.getLogDriverBuilder().putOptions(name, CredentialMask.logOption(name, value)));
        if (spec.hasContainer()) {
            ContainerSpec.Builder container =
                    shown.getContainerBuilder().clearEnv().clearPullOptions();
            container.getMountsBuilderList().forEach(AuthorizedView::maskOptions);
        }
        return shown.build();
    }

    private static void maskOptions(Mount.Builder mount) {
        Driver driver = mount.getVolumeOptions().getDriverConfig();
        driver.getOptionsMap()
                .forEach((name, value) -> mount.getVolumeOptionsBuilder()
                        .getDriverConfigBuilder()
                        .putOptions(name, CredentialMask.volumeOption(driver.getName(), name, value)));
    }

    private @Nullable Task shown(Task task) {
        Role role = roleFor(task);
        if (role == Role.NONE || rights.canSeeEnvironment(role, task.getServiceAnnotations())) {
            return role == Role.NONE ? null : task;
        }
        return task.toBuilder().setSpec(withoutValues(task.getSpec())).build();
    }

    private @Nullable Secret shown(Secret secret) {
        if (!sees(secret.getSpec().getAnnotations())) {
            return rights.allows("secret", secret.getSpec().getAnnotations().getName()) ? withoutValue(secret) : null;
        }
        return withoutValue(secret);
    }

    private static Secret withoutValue(Secret secret) {
        return secret.toBuilder()
                .setSpec(secret.getSpec().toBuilder().clearData())
                .build();
    }

    private @Nullable Config shown(Config config) {
        Annotations annotations = config.getSpec().getAnnotations();
        Role role = rights.roleFor(annotations);
        if (role == Role.NONE && !rights.allows("config", annotations.getName())) {
            return null;
        }
        return rights.canSeeEnvironment(role, annotations)
                ? config
                : config.toBuilder()
                        .setSpec(config.getSpec().toBuilder().clearData())
                        .build();
    }
}
