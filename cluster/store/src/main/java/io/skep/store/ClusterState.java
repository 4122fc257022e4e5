package io.skep.store;

import com.google.protobuf.Message;
import io.skep.wire.ActivityLease;
import io.skep.wire.Cluster;
import io.skep.wire.CommandResult;
import io.skep.wire.Config;
import io.skep.wire.DashboardLogin;
import io.skep.wire.DataRecord;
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
import java.util.Arrays;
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
            Kind.ALL.stream().map(ObjectTable::empty).toArray(ObjectTable<?>[]::new),
            HashTrie.empty(),
            HashTrie.empty(),
            HashTrie.empty(),
            HashTrie.empty(),
            CommandResultCache.empty());

    /** Stands for the service ID, which one-off tasks lack, in the index of tasks. No ID contains a slash. */
    private static final String ONE_OFF = "/one-off";

    private final long version;
    /** The table of each kind, at its index. Never modified, because states share it. */
    private final ObjectTable<?>[] tables;
    /** The task IDs of each service. It holds IDs because a task changes more often than its service or node. */
    private final HashTrie<HashTrie<String>> tasksByService;

    private final HashTrie<HashTrie<String>> tasksByNode;
    private final HashTrie<HashTrie<String>> tasksByVolume;
    /** The IDs of the services that join each service's network namespace, by its name in lower case. */
    private final HashTrie<HashTrie<String>> companionsByName;

    private final CommandResultCache outcomes;

    private ClusterState(
            long version,
            ObjectTable<?>[] tables,
            HashTrie<HashTrie<String>> tasksByService,
            HashTrie<HashTrie<String>> tasksByNode,
            HashTrie<HashTrie<String>> tasksByVolume,
            HashTrie<HashTrie<String>> companionsByName,
            CommandResultCache outcomes) {
        this.version = version;
        this.tables = tables;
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
        ObjectTable<Cluster> clusters = table(Kind.CLUSTER);
        return clusters.size() == 0 ? null : clusters.values().iterator().next();
    }

    public ObjectTable<Node> nodes() {
        return table(Kind.NODE);
    }

    public ObjectTable<Service> services() {
        return table(Kind.SERVICE);
    }

    public ObjectTable<Task> tasks() {
        return table(Kind.TASK);
    }

    public ObjectTable<Network> networks() {
        return table(Kind.NETWORK);
    }

    public ObjectTable<Secret> secrets() {
        return table(Kind.SECRET);
    }

    public ObjectTable<Config> configs() {
        return table(Kind.CONFIG);
    }

    /** Returns the contents of the cluster registry: each tag, and each manifest by digest. */
    public ObjectTable<RegistryImage> registryImages() {
        return table(Kind.REGISTRY_IMAGE);
    }

    /** Returns the records of pinned and shared volumes, by volume name. */
    public ObjectTable<VolumeRecord> volumes() {
        return table(Kind.VOLUME);
    }

    /** Returns the records of the data that stacks have used, by volume name or host path. */
    public ObjectTable<DataRecord> dataRecords() {
        return table(Kind.DATA);
    }

    public ObjectTable<ProxyCertificate> proxyCertificates() {
        return table(Kind.PROXY_CERTIFICATE);
    }

    public ObjectTable<DashboardLogin> dashboardLogins() {
        return table(Kind.DASHBOARD_LOGIN);
    }

    public ObjectTable<NotificationChannel> notificationChannels() {
        return table(Kind.NOTIFICATION_CHANNEL);
    }

    public ObjectTable<StackUpdate> stackUpdates() {
        return table(Kind.STACK_UPDATE);
    }

    public ObjectTable<ImageWatch> imageWatches() {
        return table(Kind.IMAGE_WATCH);
    }

    public ObjectTable<FollowedStack> followedStacks() {
        return table(Kind.FOLLOWED_STACK);
    }

    public ObjectTable<ActivityLease> activityLeases() {
        return table(Kind.ACTIVITY_LEASE);
    }

    /** Returns the one-off tasks, in no particular order. */
    public Collection<Task> oneOffTasks() {
        return tasks(tasksByService.get(ONE_OFF));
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
                        .map(services()::get)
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
        ObjectTable<Task> tasks = tasks();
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
        return (ObjectTable<T>) tables[kind.index];
    }

    /** Filters or redacts objects for a caller with restricted access. */
    public interface View {
        /** Returns the object, a redacted copy with the same ID, or null to hide it from the caller. */
        <T extends Message> @Nullable T filter(Kind<T> kind, T object);
    }

    public ClusterState filteredBy(View view) {
        return new ClusterState(
                version,
                Arrays.stream(tables).map(table -> table.filteredBy(view)).toArray(ObjectTable<?>[]::new),
                tasksByService,
                tasksByNode,
                tasksByVolume,
                companionsByName,
                outcomes);
    }

    /** Returns a copy with the same version in which one object is written, or removed if {@code object} is null. */
    <T extends Message> ClusterState with(Kind<T> kind, String id, @Nullable T object) {
        // Not clone(), which is a native call in code compiled by C1.
        ObjectTable<?>[] changed = new ObjectTable<?>[tables.length];
        System.arraycopy(tables, 0, changed, 0, tables.length);
        changed[kind.index] =
                object == null ? table(kind).without(id) : table(kind).with(object);
        HashTrie<HashTrie<String>> byService = tasksByService;
        HashTrie<HashTrie<String>> byNode = tasksByNode;
        HashTrie<HashTrie<String>> byVolume = tasksByVolume;
        if (kind == Kind.TASK) {
            Task before = tasks().get(id);
            Task after = (Task) object;
            byService = reindex(
                    byService, id, before == null ? "" : serviceKey(before), after == null ? "" : serviceKey(after));
            byNode = reindex(
                    byNode, id, before == null ? "" : before.getNodeId(), after == null ? "" : after.getNodeId());
            byVolume = reindexClaims(byVolume, id, claims(before), claims(after));
        }
        return new ClusterState(
                version,
                changed,
                byService,
                byNode,
                byVolume,
                kind == Kind.SERVICE
                        ? reindex(
                                companionsByName, id, networkService(services().get(id)), networkService((Service)
                                        object))
                        : companionsByName,
                outcomes);
    }

    ClusterState withCommandResult(String requestId, CommandResult result) {
        return new ClusterState(
                version,
                tables,
                tasksByService,
                tasksByNode,
                tasksByVolume,
                companionsByName,
                outcomes.with(requestId, result));
    }

    ClusterState withVersion(long newVersion) {
        return new ClusterState(
                newVersion, tables, tasksByService, tasksByNode, tasksByVolume, companionsByName, outcomes);
    }

    private static String serviceKey(Task task) {
        return task.hasOneOff() ? ONE_OFF : task.getServiceId();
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
