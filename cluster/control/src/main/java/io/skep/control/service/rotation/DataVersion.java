package io.skep.control.service.rotation;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.skep.common.Digests;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Annotations;
import io.skep.wire.Config;
import io.skep.wire.ConfigSpec;
import io.skep.wire.Driver;
import io.skep.wire.Meta;
import io.skep.wire.Rotation;
import io.skep.wire.Secret;
import io.skep.wire.SecretSpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
import io.skep.wire.VersionInfo;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One version of a secret or config. All versions are objects of the same name, and one of them is current.
 *
 * @param templating the template driver, with an empty name if there is none
 */
public record DataVersion(
        DataKind kind,
        String id,
        Meta meta,
        Annotations annotations,
        ByteString data,
        Driver templating,
        VersionInfo info) {
    public static DataVersion of(Secret secret) {
        SecretSpec spec = secret.getSpec();
        return new DataVersion(
                DataKind.SECRET,
                secret.getId(),
                secret.getMeta(),
                spec.getAnnotations(),
                spec.getData(),
                spec.getTemplating(),
                secret.getVersionInfo());
    }

    public static DataVersion of(Config config) {
        ConfigSpec spec = config.getSpec();
        return new DataVersion(
                DataKind.CONFIG,
                config.getId(),
                config.getMeta(),
                spec.getAnnotations(),
                spec.getData(),
                spec.getTemplating(),
                config.getVersionInfo());
    }

    /** Returns a secret or config as a version, and null for any other object. */
    public static @Nullable DataVersion ofObject(@Nullable Message object) {
        return switch (object) {
            case Secret secret -> of(secret);
            case Config config -> of(config);
            case null, default -> null;
        };
    }

    public String name() {
        return annotations.getName();
    }

    public long number() {
        return Math.max(1, info.getNumber());
    }

    public boolean isCurrent() {
        return !info.getSuperseded();
    }

    public boolean isRolling() {
        return info.getRotation().getState() == Rotation.State.ROLLING;
    }

    /** Returns whether a rotation replaced the content that was deployed with this one. */
    public boolean isRotated() {
        return !info.getDeployedDigest().isEmpty();
    }

    /** Returns the digest of the content that this object was created or last deployed with. */
    ByteString deployedDigest() {
        return isRotated() ? info.getDeployedDigest() : digest(data);
    }

    static ByteString digest(ByteString content) {
        return ByteString.copyFrom(Digests.sha256().digest(content.toByteArray()));
    }

    /** Returns the current version of the same name. */
    public DataVersion current(ClusterState state) {
        return Objects.requireNonNullElse(
                DataVersion.ofObject(state.table(kind.table()).byName(name())), this);
    }

    /** Returns all versions of the same name, oldest first. */
    public List<DataVersion> versions(ClusterState state) {
        return info.getNumber() == 0
                ? List.of(this)
                : kind.all(state)
                        .filter(other -> other.name().equals(name()))
                        .sorted(Comparator.comparingLong(DataVersion::number))
                        .toList();
    }

    /** Returns the services whose spec names any version of the same name, sorted by name. */
    public List<Service> services(ClusterState state) {
        Set<String> ids = versions(state).stream().map(DataVersion::id).collect(Collectors.toSet());
        return state.services().values().stream()
                .filter(service -> kind.references(service.getSpec().getTask()).anyMatch(ids::contains))
                .sorted(Comparator.comparing(DisplayFormat::serviceName))
                .toList();
    }

    public boolean isUsedBy(TaskSpec spec) {
        return kind.references(spec).anyMatch(id::equals);
    }

    /** Returns another version of the same name that a spec uses, or null. */
    @Nullable
    DataVersion otherVersionIn(ClusterState state, TaskSpec spec) {
        return kind.references(spec)
                .filter(other -> !other.equals(id))
                .map(other -> kind.get(state, other))
                .filter(other -> other != null && other.name().equals(name()))
                .findFirst()
                .orElse(null);
    }

    /** Returns a spec that uses this version instead of any other of the same name, at the same paths. */
    ServiceSpec usedIn(ClusterState state, ServiceSpec spec) {
        return kind.withReferences(spec, referenced -> {
            DataVersion other = kind.get(state, referenced);
            return other != null && other.name().equals(name()) ? id : referenced;
        });
    }

    DataVersion with(VersionInfo.Builder changed) {
        return new DataVersion(kind, id, meta, annotations, data, templating, changed.build());
    }

    /** Writes this version to the state. */
    void put(Transaction transaction) {
        boolean templated = !templating.getName().isEmpty();
        switch (kind) {
            case SECRET -> {
                SecretSpec.Builder spec =
                        SecretSpec.newBuilder().setAnnotations(annotations).setData(data);
                transaction.put(
                        Kind.SECRET,
                        Secret.newBuilder()
                                .setId(id)
                                .setSpec(templated ? spec.setTemplating(templating) : spec)
                                .setVersionInfo(info)
                                .build());
            }
            case CONFIG -> {
                ConfigSpec.Builder spec =
                        ConfigSpec.newBuilder().setAnnotations(annotations).setData(data);
                transaction.put(
                        Kind.CONFIG,
                        Config.newBuilder()
                                .setId(id)
                                .setSpec(templated ? spec.setTemplating(templating) : spec)
                                .setVersionInfo(info)
                                .build());
            }
        }
    }

    /** Makes this version the current one in place of another, which may be the same. */
    void supersede(Transaction transaction, DataVersion current, Rotation rotation) {
        if (!current.id.equals(id)) {
            current.with(VersionInfo.newBuilder()
                            .setNumber(current.number())
                            .setDeployedDigest(current.info.getDeployedDigest())
                            .setSuperseded(true))
                    .put(transaction);
        }
        with(VersionInfo.newBuilder()
                        .setNumber(number())
                        .setDeployedDigest(info.getDeployedDigest())
                        .setLastNumber(Math.max(number(), current.lastNumber()))
                        .setRotation(rotation))
                .put(transaction);
    }

    public long lastNumber() {
        return Math.max(number(), info.getLastNumber());
    }

    /** Omits the data. */
    @Override
    public String toString() {
        return kind + " " + name();
    }
}
