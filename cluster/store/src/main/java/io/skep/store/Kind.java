package io.skep.store;

import com.google.protobuf.Message;
import io.skep.wire.Annotations;
import io.skep.wire.Cluster;
import io.skep.wire.Config;
import io.skep.wire.DashboardLogin;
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
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.VersionInfo;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * A kind of object in the store, with accessors for the fields that all kinds share.
 *
 * @param <T> the message type of its objects
 */
public final class Kind<T extends Message> {
    public static final Kind<Node> NODE = new Kind<>(
            ObjectKind.OBJECT_KIND_NODE,
            "node",
            Node::getId,
            node -> "",
            Node::getMeta,
            (node, meta) -> node.toBuilder().setMeta(meta).build(),
            node -> LogChange.newBuilder().setNode(node.toBuilder().clearMeta()));
    public static final Kind<Service> SERVICE = new Kind<>(
            ObjectKind.OBJECT_KIND_SERVICE,
            "service",
            Service::getId,
            service -> service.getSpec().getAnnotations().getName(),
            Service::getMeta,
            (service, meta) -> service.toBuilder().setMeta(meta).build(),
            service -> LogChange.newBuilder().setService(service.toBuilder().clearMeta()));
    public static final Kind<Task> TASK = new Kind<>(
            ObjectKind.OBJECT_KIND_TASK,
            "task",
            Task::getId,
            task -> "",
            Task::getMeta,
            (task, meta) -> task.toBuilder().setMeta(meta).build(),
            task -> {
                throw new IllegalArgumentException("tasks are written by a TaskEncoder");
            });
    public static final Kind<Network> NETWORK = new Kind<>(
            ObjectKind.OBJECT_KIND_NETWORK,
            "network",
            Network::getId,
            network -> network.getSpec().getAnnotations().getName(),
            Network::getMeta,
            (network, meta) -> network.toBuilder().setMeta(meta).build(),
            network -> LogChange.newBuilder().setNetwork(network.toBuilder().clearMeta()));
    public static final Kind<Cluster> CLUSTER = new Kind<>(
            ObjectKind.OBJECT_KIND_CLUSTER,
            "cluster",
            Cluster::getId,
            cluster -> cluster.getSpec().getAnnotations().getName(),
            Cluster::getMeta,
            (cluster, meta) -> cluster.toBuilder().setMeta(meta).build(),
            cluster -> LogChange.newBuilder().setCluster(cluster.toBuilder().clearMeta()));
    public static final Kind<Secret> SECRET = new Kind<>(
            ObjectKind.OBJECT_KIND_SECRET,
            "secret",
            Secret::getId,
            secret -> versionName(secret.getSpec().getAnnotations(), secret.getVersionInfo()),
            Secret::getMeta,
            (secret, meta) -> secret.toBuilder().setMeta(meta).build(),
            secret -> LogChange.newBuilder().setSecret(secret.toBuilder().clearMeta()));
    public static final Kind<Config> CONFIG = new Kind<>(
            ObjectKind.OBJECT_KIND_CONFIG,
            "config",
            Config::getId,
            config -> versionName(config.getSpec().getAnnotations(), config.getVersionInfo()),
            Config::getMeta,
            (config, meta) -> config.toBuilder().setMeta(meta).build(),
            config -> LogChange.newBuilder().setConfig(config.toBuilder().clearMeta()));

    public static final Kind<RegistryImage> REGISTRY_IMAGE = new Kind<>(
            ObjectKind.OBJECT_KIND_REGISTRY_IMAGE,
            "image",
            RegistryImage::getId,
            image -> "",
            RegistryImage::getMeta,
            (image, meta) -> image.toBuilder().setMeta(meta).build(),
            image -> LogChange.newBuilder().setRegistryImage(image.toBuilder().clearMeta()));

    /** Keyed by name. The name index is not used, because it ignores case and volume names do not. */
    public static final Kind<VolumeRecord> VOLUME = new Kind<>(
            ObjectKind.OBJECT_KIND_VOLUME,
            "volume",
            VolumeRecord::getName,
            volume -> "",
            VolumeRecord::getMeta,
            (volume, meta) -> volume.toBuilder().setMeta(meta).build(),
            volume -> LogChange.newBuilder().setVolume(volume.toBuilder().clearMeta()));

    public static final Kind<ProxyCertificate> PROXY_CERTIFICATE = new Kind<>(
            ObjectKind.OBJECT_KIND_PROXY_CERTIFICATE,
            "proxy certificate",
            ProxyCertificate::getId,
            certificate -> "",
            ProxyCertificate::getMeta,
            (certificate, meta) -> certificate.toBuilder().setMeta(meta).build(),
            certificate -> LogChange.newBuilder()
                    .setProxyCertificate(certificate.toBuilder().clearMeta()));

    public static final Kind<DashboardLogin> DASHBOARD_LOGIN = new Kind<>(
            ObjectKind.OBJECT_KIND_DASHBOARD_LOGIN,
            "dashboard login",
            DashboardLogin::getId,
            login -> "",
            DashboardLogin::getMeta,
            (login, meta) -> login.toBuilder().setMeta(meta).build(),
            login -> LogChange.newBuilder().setDashboardLogin(login.toBuilder().clearMeta()));

    public static final Kind<NotificationChannel> NOTIFICATION_CHANNEL = new Kind<>(
            ObjectKind.OBJECT_KIND_NOTIFICATION_CHANNEL,
            "notification channel",
            NotificationChannel::getId,
            channel -> "",
            NotificationChannel::getMeta,
            (channel, meta) -> channel.toBuilder().setMeta(meta).build(),
            channel -> LogChange.newBuilder()
                    .setNotificationChannel(channel.toBuilder().clearMeta()));

    public static final Kind<StackUpdate> STACK_UPDATE = new Kind<>(
            ObjectKind.OBJECT_KIND_STACK_UPDATE,
            "stack update",
            StackUpdate::getId,
            update -> update.hasFinishedAt() ? "" : update.getStack(),
            StackUpdate::getMeta,
            (update, meta) -> update.toBuilder().setMeta(meta).build(),
            update -> LogChange.newBuilder().setStackUpdate(update.toBuilder().clearMeta()));

    public static final Kind<ImageWatch> IMAGE_WATCH = new Kind<>(
            ObjectKind.OBJECT_KIND_IMAGE_WATCH,
            "image watch",
            ImageWatch::getId,
            watch -> "",
            ImageWatch::getMeta,
            (watch, meta) -> watch.toBuilder().setMeta(meta).build(),
            watch -> LogChange.newBuilder().setImageWatch(watch.toBuilder().clearMeta()));

    public static final Kind<FollowedStack> FOLLOWED_STACK = new Kind<>(
            ObjectKind.OBJECT_KIND_FOLLOWED_STACK,
            "followed stack",
            FollowedStack::getId,
            stack -> "",
            FollowedStack::getMeta,
            (stack, meta) -> stack.toBuilder().setMeta(meta).build(),
            stack -> LogChange.newBuilder().setFollowedStack(stack.toBuilder().clearMeta()));

    /** All kinds, in snapshot order: a referenced kind precedes the kinds that refer to it. */
    public static final List<Kind<?>> ALL = List.of(
            CLUSTER,
            NODE,
            NETWORK,
            SECRET,
            CONFIG,
            SERVICE,
            TASK,
            REGISTRY_IMAGE,
            VOLUME,
            PROXY_CERTIFICATE,
            DASHBOARD_LOGIN,
            NOTIFICATION_CHANNEL,
            STACK_UPDATE,
            IMAGE_WATCH,
            FOLLOWED_STACK);

    private final ObjectKind wire;
    private final String label;
    private final Function<T, String> id;
    private final Function<T, String> name;
    private final Function<T, Meta> meta;
    private final BiFunction<T, Meta, T> withMeta;
    private final Function<T, LogChange.Builder> change;

    private Kind(
            ObjectKind wire,
            String label,
            Function<T, String> id,
            Function<T, String> name,
            Function<T, Meta> meta,
            BiFunction<T, Meta, T> withMeta,
            Function<T, LogChange.Builder> change) {
        this.wire = wire;
        this.label = label;
        this.id = id;
        this.name = name;
        this.meta = meta;
        this.withMeta = withMeta;
        this.change = change;
    }

    /** Appends the number to the name of a superseded version. User-supplied names cannot contain {@code @}. */
    private static String versionName(Annotations annotations, VersionInfo info) {
        return info.getSuperseded() ? annotations.getName() + "@" + info.getNumber() : annotations.getName();
    }

    static Kind<?> of(ObjectKind wire) {
        for (Kind<?> kind : ALL) {
            if (kind.wire == wire) {
                return kind;
            }
        }
        throw new IllegalArgumentException("unknown object kind: " + wire);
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
        return change.apply(object);
    }

    ObjectKind wire() {
        return wire;
    }

    @Override
    public String toString() {
        return label;
    }
}
