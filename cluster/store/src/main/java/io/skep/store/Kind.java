package io.skep.store;

import com.google.protobuf.Message;
import io.skep.wire.ActivityLease;
import io.skep.wire.Annotations;
import io.skep.wire.Cluster;
import io.skep.wire.Config;
import io.skep.wire.DashboardLogin;
import io.skep.wire.DataRecord;
import io.skep.wire.FollowedStack;
import io.skep.wire.ImageWatch;
import io.skep.wire.LogChange;
import io.skep.wire.Meta;
import io.skep.wire.Network;
import io.skep.wire.Node;
import io.skep.wire.NotificationChannel;
import io.skep.wire.ObjectKind;
import io.skep.wire.ProxyCertificate;
import io.skep.wire.RegistryImage;
import io.skep.wire.Secret;
import io.skep.wire.Service;
import io.skep.wire.StackSource;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.VersionInfo;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A kind of object in the store, with accessors for the fields that all kinds share.
 *
 * <p>Each constant registers one kind. That gives it a table in {@link ClusterState}, and puts its objects into
 * transactions, events, the log, snapshots and state backups.
 *
 * @param <T> the message type of its objects
 */
public final class Kind<T extends Message> {
    private static final List<Kind<?>> REGISTERED = new ArrayList<>();
    private static final Map<ObjectKind, Kind<?>> BY_WIRE = new EnumMap<>(ObjectKind.class);
    private static final Map<LogChange.KindCase, Kind<?>> BY_LOG_FIELD = new EnumMap<>(LogChange.KindCase.class);

    /**
     * All kinds, in the order of their declarations below. That is also their order in a snapshot, so a referenced kind
     * precedes the kinds that refer to it, and a new kind goes last.
     */
    public static final List<Kind<?>> ALL = Collections.unmodifiableList(REGISTERED);

    public static final Kind<Cluster> CLUSTER = register(
            ObjectKind.OBJECT_KIND_CLUSTER,
            "cluster",
            Cluster::getId,
            cluster -> cluster.getSpec().getAnnotations().getName(),
            Cluster::getMeta,
            (cluster, meta) -> cluster.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.CLUSTER,
                    LogChange::getCluster,
                    (change, cluster) -> change.setCluster(cluster.toBuilder().clearMeta())));

    public static final Kind<Node> NODE = register(
            ObjectKind.OBJECT_KIND_NODE,
            "node",
            Node::getId,
            node -> "",
            Node::getMeta,
            (node, meta) -> node.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.NODE,
                    LogChange::getNode,
                    (change, node) -> change.setNode(node.toBuilder().clearMeta())));

    public static final Kind<Network> NETWORK = register(
            ObjectKind.OBJECT_KIND_NETWORK,
            "network",
            Network::getId,
            network -> network.getSpec().getAnnotations().getName(),
            Network::getMeta,
            (network, meta) -> network.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.NETWORK,
                    LogChange::getNetwork,
                    (change, network) -> change.setNetwork(network.toBuilder().clearMeta())));

    public static final Kind<Secret> SECRET = register(
            ObjectKind.OBJECT_KIND_SECRET,
            "secret",
            Secret::getId,
            secret -> versionName(secret.getSpec().getAnnotations(), secret.getVersionInfo()),
            Secret::getMeta,
            (secret, meta) -> secret.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.SECRET,
                    LogChange::getSecret,
                    (change, secret) -> change.setSecret(secret.toBuilder().clearMeta())));

    public static final Kind<Config> CONFIG = register(
            ObjectKind.OBJECT_KIND_CONFIG,
            "config",
            Config::getId,
            config -> versionName(config.getSpec().getAnnotations(), config.getVersionInfo()),
            Config::getMeta,
            (config, meta) -> config.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.CONFIG,
                    LogChange::getConfig,
                    (change, config) -> change.setConfig(config.toBuilder().clearMeta())));

    public static final Kind<Service> SERVICE = register(
            ObjectKind.OBJECT_KIND_SERVICE,
            "service",
            Service::getId,
            service -> service.getSpec().getAnnotations().getName(),
            Service::getMeta,
            (service, meta) -> service.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.SERVICE,
                    LogChange::getService,
                    (change, service) -> change.setService(service.toBuilder().clearMeta())));

    /** Has no log field, because {@link TaskEncoder} writes tasks in batches. */
    public static final Kind<Task> TASK = register(
            ObjectKind.OBJECT_KIND_TASK,
            "task",
            Task::getId,
            task -> "",
            Task::getMeta,
            (task, meta) -> task.toBuilder().setMeta(meta).build(),
            null);

    public static final Kind<RegistryImage> REGISTRY_IMAGE = register(
            ObjectKind.OBJECT_KIND_REGISTRY_IMAGE,
            "image",
            RegistryImage::getId,
            image -> "",
            RegistryImage::getMeta,
            (image, meta) -> image.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.REGISTRY_IMAGE,
                    LogChange::getRegistryImage,
                    (change, image) -> change.setRegistryImage(image.toBuilder().clearMeta())));

    /** Keyed by name. The name index is not used, because it ignores case and volume names do not. */
    public static final Kind<VolumeRecord> VOLUME = register(
            ObjectKind.OBJECT_KIND_VOLUME,
            "volume",
            VolumeRecord::getName,
            volume -> "",
            VolumeRecord::getMeta,
            (volume, meta) -> volume.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.VOLUME,
                    LogChange::getVolume,
                    (change, volume) -> change.setVolume(volume.toBuilder().clearMeta())));

    public static final Kind<ProxyCertificate> PROXY_CERTIFICATE = register(
            ObjectKind.OBJECT_KIND_PROXY_CERTIFICATE,
            "proxy certificate",
            ProxyCertificate::getId,
            certificate -> "",
            ProxyCertificate::getMeta,
            (certificate, meta) -> certificate.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.PROXY_CERTIFICATE,
                    LogChange::getProxyCertificate,
                    (change, certificate) ->
                            change.setProxyCertificate(certificate.toBuilder().clearMeta())));

    public static final Kind<DashboardLogin> DASHBOARD_LOGIN = register(
            ObjectKind.OBJECT_KIND_DASHBOARD_LOGIN,
            "dashboard login",
            DashboardLogin::getId,
            login -> "",
            DashboardLogin::getMeta,
            (login, meta) -> login.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.DASHBOARD_LOGIN,
                    LogChange::getDashboardLogin,
                    (change, login) ->
                            change.setDashboardLogin(login.toBuilder().clearMeta())));

    public static final Kind<NotificationChannel> NOTIFICATION_CHANNEL = register(
            ObjectKind.OBJECT_KIND_NOTIFICATION_CHANNEL,
            "notification channel",
            NotificationChannel::getId,
            channel -> "",
            NotificationChannel::getMeta,
            (channel, meta) -> channel.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.NOTIFICATION_CHANNEL,
                    LogChange::getNotificationChannel,
                    (change, channel) ->
                            change.setNotificationChannel(channel.toBuilder().clearMeta())));

    public static final Kind<StackUpdate> STACK_UPDATE = register(
            ObjectKind.OBJECT_KIND_STACK_UPDATE,
            "stack update",
            StackUpdate::getId,
            update -> update.hasFinishedAt() ? "" : update.getStack(),
            StackUpdate::getMeta,
            (update, meta) -> update.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.STACK_UPDATE,
                    LogChange::getStackUpdate,
                    (change, update) -> change.setStackUpdate(update.toBuilder().clearMeta())));

    public static final Kind<ImageWatch> IMAGE_WATCH = register(
            ObjectKind.OBJECT_KIND_IMAGE_WATCH,
            "image watch",
            ImageWatch::getId,
            watch -> "",
            ImageWatch::getMeta,
            (watch, meta) -> watch.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.IMAGE_WATCH,
                    LogChange::getImageWatch,
                    (change, watch) -> change.setImageWatch(watch.toBuilder().clearMeta())));

    public static final Kind<FollowedStack> FOLLOWED_STACK = register(
            ObjectKind.OBJECT_KIND_FOLLOWED_STACK,
            "followed stack",
            FollowedStack::getId,
            stack -> "",
            FollowedStack::getMeta,
            (stack, meta) -> stack.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.FOLLOWED_STACK,
                    LogChange::getFollowedStack,
                    (change, stack) -> change.setFollowedStack(stack.toBuilder().clearMeta())));

    public static final Kind<DataRecord> DATA = register(
            ObjectKind.OBJECT_KIND_DATA,
            "data record",
            DataRecord::getSource,
            data -> "",
            DataRecord::getMeta,
            (data, meta) -> data.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.DATA,
                    LogChange::getData,
                    (change, data) -> change.setData(data.toBuilder().clearMeta())));

    public static final Kind<ActivityLease> ACTIVITY_LEASE = register(
            ObjectKind.OBJECT_KIND_ACTIVITY_LEASE,
            "activity",
            ActivityLease::getId,
            lease -> "",
            ActivityLease::getMeta,
            (lease, meta) -> lease.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.ACTIVITY_LEASE,
                    LogChange::getActivityLease,
                    (change, lease) -> change.setActivityLease(lease.toBuilder().clearMeta())));

    public static final Kind<StackSource> STACK_SOURCE = register(
            ObjectKind.OBJECT_KIND_STACK_SOURCE,
            "stack source",
            StackSource::getId,
            source -> "",
            StackSource::getMeta,
            (source, meta) -> source.toBuilder().setMeta(meta).build(),
            new LogField<>(
                    LogChange.KindCase.STACK_SOURCE,
                    LogChange::getStackSource,
                    (change, source) -> change.setStackSource(source.toBuilder().clearMeta())));

    /**
     * The field of {@link LogChange} that carries an object, in the log and in snapshots.
     *
     * @param setter omits the object's metadata
     */
    private record LogField<T>(
            LogChange.KindCase field,
            Function<LogChange, T> getter,
            BiFunction<LogChange.Builder, T, LogChange.Builder> setter) {}

    /** The position in {@link #ALL}. */
    final int index = REGISTERED.size();

    private final ObjectKind wire;
    private final String label;
    private final Function<T, String> id;
    private final Function<T, String> name;
    private final Function<T, Meta> meta;
    private final BiFunction<T, Meta, T> withMeta;
    private final @Nullable LogField<T> logField;

    private Kind(
            ObjectKind wire,
            String label,
            Function<T, String> id,
            Function<T, String> name,
            Function<T, Meta> meta,
            BiFunction<T, Meta, T> withMeta,
            @Nullable LogField<T> logField) {
        this.wire = wire;
        this.label = label;
        this.id = id;
        this.name = name;
        this.meta = meta;
        this.withMeta = withMeta;
        this.logField = logField;
    }

    private static <T extends Message> Kind<T> register(
            ObjectKind wire,
            String label,
            Function<T, String> id,
            Function<T, String> name,
            Function<T, Meta> meta,
            BiFunction<T, Meta, T> withMeta,
            @Nullable LogField<T> logField) {
        Kind<T> kind = new Kind<>(wire, label, id, name, meta, withMeta, logField);
        REGISTERED.add(kind);
        BY_WIRE.put(wire, kind);
        if (logField != null) {
            BY_LOG_FIELD.put(logField.field(), kind);
        }
        return kind;
    }

    /** Appends the number to the name of a superseded version. User-supplied names cannot contain {@code @}. */
    private static String versionName(Annotations annotations, VersionInfo info) {
        return info.getSuperseded() ? annotations.getName() + "@" + info.getNumber() : annotations.getName();
    }

    static Kind<?> of(ObjectKind wire) {
        Kind<?> kind = BY_WIRE.get(wire);
        if (kind == null) {
            throw new IllegalArgumentException("unknown object kind: " + wire);
        }
        return kind;
    }

    /** Returns the kind of the object that a log change writes. */
    static Kind<?> writtenBy(LogChange change) {
        Kind<?> kind = BY_LOG_FIELD.get(change.getKindCase());
        if (kind == null) {
            throw new IllegalArgumentException(
                    "no object kind is registered for the log change " + change.getKindCase());
        }
        return kind;
    }

    public String id(T object) {
        return id.apply(object);
    }

    /** Returns the unique name of the object, or the empty string for kinds that have none. */
    public String name(T object) {
        return name.apply(object);
    }

    public Meta meta(T object) {
        return meta.apply(object);
    }

    T withMeta(T object, Meta newMeta) {
        return withMeta.apply(object, newMeta);
    }

    /** Returns the log change that writes the object. It omits the metadata, which is set when it is applied. */
    LogChange.Builder change(T object) {
        return logField().setter().apply(LogChange.newBuilder(), object);
    }

    /** Returns the object that a log change of this kind writes, without metadata. */
    T object(LogChange change) {
        return logField().getter().apply(change);
    }

    private LogField<T> logField() {
        if (logField == null) {
            throw new IllegalArgumentException("tasks are written by a TaskEncoder");
        }
        return logField;
    }

    ObjectKind wire() {
        return wire;
    }

    @Override
    public String toString() {
        return label;
    }
}
