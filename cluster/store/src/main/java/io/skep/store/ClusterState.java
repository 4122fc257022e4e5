package io.skep.store;

import com.google.protobuf.Message;
import io.skep.wire.Cluster;
import io.skep.wire.CommandResult;
import io.skep.wire.Config;
import io.skep.wire.DashboardLogin;
import io.skep.wire.FollowedStack;
import io.skep.wire.ImageWatch;
import io.skep.wire.Network;
import io.skep.wire.Node;
import io.skep.wire.NotificationChannel;
import io.skep.wire.ProxyCertificate;
import io.skep.wire.RegistryImage;
import io.skep.wire.Secret;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import java.util.AbstractCollection;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An immutable snapshot of the whole cluster state at one version.
 *
 * <p>The version counts the transactions since the cluster was created, so all managers that have applied the same log
 * have the same state and version. Each object carries the version of the transaction that last wrote it, and a user's
 * update must specify that version.
 */
public final class ClusterState {
    private static final ClusterState EMPTY = new ClusterState(
            0,
            ObjectTable.empty(Kind.CLUSTER),
            ObjectTable.empty(Kind.NODE),
            ObjectTable.empty(Kind.SERVICE),
            ObjectTable.empty(Kind.TASK),
            ObjectTable.empty(Kind.NETWORK),
            ObjectTable.empty(Kind.SECRET),
            ObjectTable.empty(Kind.CONFIG),
            ObjectTable.empty(Kind.REGISTRY_IMAGE),
            ObjectTable.empty(Kind.VOLUME),
            ObjectTable.empty(Kind.PROXY_CERTIFICATE),
            ObjectTable.empty(Kind.DASHBOARD_LOGIN),
            ObjectTable.empty(Kind.NOTIFICATION_CHANNEL),
            ObjectTable.empty(Kind.STACK_UPDATE),
            ObjectTable.empty(Kind.IMAGE_WATCH),
            ObjectTable.empty(Kind.FOLLOWED_STACK),
            HashTrie.empty(),
            HashTrie.empty(),
            HashTrie.empty(),
            HashTrie.empty(),
            CommandResultCache.empty());

    private final long version;
    private final ObjectTable<Cluster> clusters;
    private final ObjectTable<Node> nodes;
    private final ObjectTable<Service> services;
    private final ObjectTable<Task> tasks;
    private final ObjectTable<Network> networks;
    private final ObjectTable<Secret> secrets;
    private final ObjectTable<Config> configs;
    private final ObjectTable<RegistryImage> registryImages;
    private final ObjectTable<VolumeRecord> volumes;
    private final ObjectTable<ProxyCertificate> proxyCertificates;
    private final ObjectTable<DashboardLogin> dashboardLogins;
    private final ObjectTable<NotificationChannel> notificationChannels;
    private final ObjectTable<StackUpdate> stackUpdates;
    private final ObjectTable<ImageWatch> imageWatches;
    private final ObjectTable<FollowedStack> followedStacks;
    /** The task IDs of each service. It holds IDs because a task changes more often than its service or node. */
    private final HashTrie<HashTrie<String>> tasksByService;

    private final HashTrie<HashTrie<String>> tasksByNode;
    private final HashTrie<HashTrie<String>> tasksByVolume;
    /** The IDs of the services that join each service's network namespace, by its name in lower case. */
    private final HashTrie<HashTrie<String>> companionsByName;

    private final CommandResultCache outcomes;

    private ClusterState(
            long version,
            ObjectTable<Cluster> clusters,
            ObjectTable<Node> nodes,
            ObjectTable<Service> services,
            ObjectTable<Task> tasks,
            ObjectTable<Network> networks,
            ObjectTable<Secret> secrets,
            ObjectTable<Config> configs,
            ObjectTable<RegistryImage> registryImages,
            ObjectTable<VolumeRecord> volumes,
            ObjectTable<ProxyCertificate> proxyCertificates,
            ObjectTable<DashboardLogin> dashboardLogins,
            ObjectTable<NotificationChannel> notificationChannels,
            ObjectTable<StackUpdate> stackUpdates,
            ObjectTable<ImageWatch> imageWatches,
            ObjectTable<FollowedStack> followedStacks,
            HashTrie<HashTrie<String>> tasksByService,
            HashTrie<HashTrie<String>> tasksByNode,
            HashTrie<HashTrie<String>> tasksByVolume,
            HashTrie<HashTrie<String>> companionsByName,
            CommandResultCache outcomes) {
        this.version = version;
        this.clusters = clusters;
        this.nodes = nodes;
        this.services = services;
        this.tasks = tasks;
        this.networks = networks;
        this.secrets = secrets;
        this.configs = configs;
        this.registryImages = registryImages;
        this.volumes = volumes;
        this.proxyCertificates = proxyCertificates;
        this.dashboardLogins = dashboardLogins;
        this.notificationChannels = notificationChannels;
        this.stackUpdates = stackUpdates;
        this.imageWatches = imageWatches;
        this.followedStacks = followedStacks;
        this.tasksByService = tasksByService;
        this.tasksByNode = tasksByNode;
        this.tasksByVolume = tasksByVolume;
        this.companionsByName = companionsByName;
        this.outcomes = outcomes;
    }

    public static ClusterState empty() {
        return EMPTY;
    }

    /** Returns the number of transactions applied since the cluster was created. */
    public long version() {
        return version;
    }

    /** Returns the cluster object, or null before the cluster is initialized. */
    public @Nullable Cluster cluster() {
        return clusters.size() == 0 ? null : clusters.values().iterator().next();
    }

    public ObjectTable<Node> nodes() {
        return nodes;
    }

    public ObjectTable<Service> services() {
        return services;
    }

    public ObjectTable<Task> tasks() {
        return tasks;
    }

    public ObjectTable<Network> networks() {
        return networks;
    }

    public ObjectTable<Secret> secrets() {
        return secrets;
    }

    public ObjectTable<Config> configs() {
        return configs;
    }

    /** Returns the contents of the cluster registry: each tag, and each manifest by digest. */
    public ObjectTable<RegistryImage> registryImages() {
        return registryImages;
    }

    /** Returns the records of pinned and shared volumes, by volume name. */
    public ObjectTable<VolumeRecord> volumes() {
        return volumes;
    }

    public ObjectTable<ProxyCertificate> proxyCertificates() {
        return proxyCertificates;
    }

    public ObjectTable<DashboardLogin> dashboardLogins() {
        return dashboardLogins;
    }

    public ObjectTable<NotificationChannel> notificationChannels() {
        return notificationChannels;
    }

    public ObjectTable<StackUpdate> stackUpdates() {
        return stackUpdates;
    }

    public ObjectTable<ImageWatch> imageWatches() {
        return imageWatches;
    }

    public ObjectTable<FollowedStack> followedStacks() {
        return followedStacks;
    }

    /** Returns the tasks that have a claim on a volume, including terminated ones, in no particular order. */
    public Collection<Task> tasksOfVolume(String name) {
        return tasks(tasksByVolume.get(name));
    }

    /** Returns the tasks of a service, in no particular order. */
    public Collection<Task> tasksOfService(String serviceId) {
        return tasks(tasksByService.get(serviceId));
    }

    /** Returns the tasks with this node ID, in no particular order. */
    public Collection<Task> tasksOfNode(String nodeId) {
        return tasks(tasksByNode.get(nodeId));
    }

    /** Returns the services that join the network namespace of the named one, which need not exist, sorted by ID. */
    public List<Service> companionsOf(String serviceName) {
        HashTrie<String> ids =
                companionsByName.size() == 0 ? null : companionsByName.get(serviceName.toLowerCase(Locale.ROOT));
        return ids == null
                ? List.of()
                : ids.values().stream()
                        .sorted()
                        .map(services::get)
                        .filter(Objects::nonNull)
                        .toList();
    }

    private static String networkService(@Nullable Service service) {
        return service == null
                ? ""
                : service.getSpec()
                        .getTask()
                        .getContainer()
                        .getHostOptions()
                        .getNetworkService()
                        .toLowerCase(Locale.ROOT);
    }

    private Collection<Task> tasks(@Nullable HashTrie<String> ids) {
        if (ids == null) {
            return List.of();
        }
        if (!tasks.isUnfiltered()) {
            return ids.values().stream()
                    .map(tasks::get)
                    .filter(Objects::nonNull)
                    .toList();
        }
        return new AbstractCollection<>() {
            @Override
            public int size() {
                return ids.size();
            }

            @Override
            public Iterator<Task> iterator() {
                Iterator<String> each = ids.values().iterator();
                return new Iterator<>() {
                    @Override
                    public boolean hasNext() {
                        return each.hasNext();
                    }

                    @Override
                    public Task next() {
                        return Objects.requireNonNull(tasks.get(each.next()));
                    }
                };
            }
        };
    }

    /** Returns the cached result of a recent request, or null. */
    public @Nullable CommandResult commandResult(String requestId) {
        return outcomes.get(requestId);
    }

    /** Returns the IDs of the requests with a cached result, oldest first. */
    List<String> requestIds() {
        return outcomes.requestIds();
    }

    @SuppressWarnings("unchecked")
    public <T extends Message> ObjectTable<T> table(Kind<T> kind) {
        return (ObjectTable<T>)
                switch (kind.wire()) {
                    case OBJECT_KIND_CLUSTER -> clusters;
                    case OBJECT_KIND_NODE -> nodes;
                    case OBJECT_KIND_SERVICE -> services;
                    case OBJECT_KIND_TASK -> tasks;
                    case OBJECT_KIND_NETWORK -> networks;
                    case OBJECT_KIND_SECRET -> secrets;
                    case OBJECT_KIND_CONFIG -> configs;
                    case OBJECT_KIND_REGISTRY_IMAGE -> registryImages;
                    case OBJECT_KIND_VOLUME -> volumes;
                    case OBJECT_KIND_PROXY_CERTIFICATE -> proxyCertificates;
                    case OBJECT_KIND_DASHBOARD_LOGIN -> dashboardLogins;
                    case OBJECT_KIND_NOTIFICATION_CHANNEL -> notificationChannels;
                    case OBJECT_KIND_STACK_UPDATE -> stackUpdates;
                    case OBJECT_KIND_IMAGE_WATCH -> imageWatches;
                    case OBJECT_KIND_FOLLOWED_STACK -> followedStacks;
                    case OBJECT_KIND_UNKNOWN, UNRECOGNIZED ->
                        throw new IllegalArgumentException("no table for kind " + kind);
                };
    }

    /** Filters or redacts objects for a caller with restricted access. */
    public interface View {
        /** Returns the object, a redacted copy with the same ID, or null to hide it from the caller. */
        <T extends Message> @Nullable T filter(Kind<T> kind, T object);
    }

    public ClusterState filteredBy(View view) {
        return new ClusterState(
                version,
                clusters.filteredBy(view),
                nodes.filteredBy(view),
                services.filteredBy(view),
                tasks.filteredBy(view),
                networks.filteredBy(view),
                secrets.filteredBy(view),
                configs.filteredBy(view),
                registryImages.filteredBy(view),
                volumes.filteredBy(view),
                proxyCertificates.filteredBy(view),
                dashboardLogins.filteredBy(view),
                notificationChannels.filteredBy(view),
                stackUpdates.filteredBy(view),
                imageWatches.filteredBy(view),
                followedStacks.filteredBy(view),
                tasksByService,
                tasksByNode,
                tasksByVolume,
                companionsByName,
                outcomes);
    }

    /** Returns a copy with the same version in which one object is written, or removed if {@code object} is null. */
    <T extends Message> ClusterState with(Kind<T> kind, String id, @Nullable T object) {
        ObjectTable<T> table =
                object == null ? table(kind).without(id) : table(kind).with(object);
        HashTrie<HashTrie<String>> byService = tasksByService;
        HashTrie<HashTrie<String>> byNode = tasksByNode;
        HashTrie<HashTrie<String>> byVolume = tasksByVolume;
        if (kind == Kind.TASK) {
            Task before = tasks.get(id);
            Task after = (Task) object;
            byService = reindex(
                    byService,
                    id,
                    before == null ? "" : before.getServiceId(),
                    after == null ? "" : after.getServiceId());
            byNode = reindex(
                    byNode, id, before == null ? "" : before.getNodeId(), after == null ? "" : after.getNodeId());
            byVolume = reindexClaims(byVolume, id, claims(before), claims(after));
        }
        return new ClusterState(
                version,
                replaced(clusters, Kind.CLUSTER, kind, table),
                replaced(nodes, Kind.NODE, kind, table),
                replaced(services, Kind.SERVICE, kind, table),
                replaced(tasks, Kind.TASK, kind, table),
                replaced(networks, Kind.NETWORK, kind, table),
                replaced(secrets, Kind.SECRET, kind, table),
                replaced(configs, Kind.CONFIG, kind, table),
                replaced(registryImages, Kind.REGISTRY_IMAGE, kind, table),
                replaced(volumes, Kind.VOLUME, kind, table),
                replaced(proxyCertificates, Kind.PROXY_CERTIFICATE, kind, table),
                replaced(dashboardLogins, Kind.DASHBOARD_LOGIN, kind, table),
                replaced(notificationChannels, Kind.NOTIFICATION_CHANNEL, kind, table),
                replaced(stackUpdates, Kind.STACK_UPDATE, kind, table),
                replaced(imageWatches, Kind.IMAGE_WATCH, kind, table),
                replaced(followedStacks, Kind.FOLLOWED_STACK, kind, table),
                byService,
                byNode,
                byVolume,
                kind == Kind.SERVICE
                        ? reindex(companionsByName, id, networkService(services.get(id)), networkService((Service)
                                object))
                        : companionsByName,
                outcomes);
    }

    ClusterState withCommandResult(String requestId, CommandResult result) {
        return new ClusterState(
                version,
                clusters,
                nodes,
                services,
                tasks,
                networks,
                secrets,
                configs,
                registryImages,
                volumes,
                proxyCertificates,
                dashboardLogins,
                notificationChannels,
                stackUpdates,
                imageWatches,
                followedStacks,
                tasksByService,
                tasksByNode,
                tasksByVolume,
                companionsByName,
                outcomes.with(requestId, result));
    }

    ClusterState withVersion(long newVersion) {
        return new ClusterState(
                newVersion,
                clusters,
                nodes,
                services,
                tasks,
                networks,
                secrets,
                configs,
                registryImages,
                volumes,
                proxyCertificates,
                dashboardLogins,
                notificationChannels,
                stackUpdates,
                imageWatches,
                followedStacks,
                tasksByService,
                tasksByNode,
                tasksByVolume,
                companionsByName,
                outcomes);
    }

    @SuppressWarnings("unchecked")
    private static <T extends Message> ObjectTable<T> replaced(
            ObjectTable<T> current, Kind<T> kind, Kind<?> changed, ObjectTable<?> changedTable) {
        return kind == changed ? (ObjectTable<T>) changedTable : current;
    }

    private static List<VolumeClaim> claims(@Nullable Task task) {
        return task == null ? List.of() : task.getVolumeClaimsList();
    }

    private static HashTrie<HashTrie<String>> reindexClaims(
            HashTrie<HashTrie<String>> index, String id, List<VolumeClaim> before, List<VolumeClaim> after) {
        if ((before.isEmpty() && after.isEmpty()) || before.equals(after)) {
            return index;
        }
        HashTrie<HashTrie<String>> result = index;
        for (VolumeClaim claim : before) {
            result = reindex(result, id, claim.getName(), "");
        }
        for (VolumeClaim claim : after) {
            result = reindex(result, id, "", claim.getName());
        }
        return result;
    }

    private static HashTrie<HashTrie<String>> reindex(
            HashTrie<HashTrie<String>> index, String id, String oldKey, String newKey) {
        if (oldKey.equals(newKey)) {
            return index;
        }
        HashTrie<HashTrie<String>> result = index;
        HashTrie<String> left = oldKey.isEmpty() ? null : result.get(oldKey);
        if (left != null) {
            HashTrie<String> smaller = left.without(id);
            result = smaller.size() == 0 ? result.without(oldKey) : result.with(oldKey, smaller);
        }
        if (!newKey.isEmpty()) {
            HashTrie<String> joined = result.get(newKey);
            result = result.with(newKey, (joined == null ? HashTrie.<String>empty() : joined).with(id, id));
        }
        return result;
    }
}
