package io.skep.control.service.rotation;

import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.Rotation;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The versions of secrets and configs in a spec that a safe update restores. */
public final class SpecVersions {
    private SpecVersions() {}

    public static Stream<DataVersion> of(ClusterState state, ServiceSpec spec) {
        return Stream.of(DataKind.values())
                .flatMap(kind -> kind.references(spec.getTask()).map(id -> kind.get(state, id)))
                .filter(Objects::nonNull);
    }

    /** Returns a spec with the versions that rotations have made current since. Only deployments are undone. */
    public static ServiceSpec withRotations(ClusterState state, ServiceSpec spec) {
        ServiceSpec rotated = spec;
        for (DataVersion version : of(state, spec).toList()) {
            DataVersion current = version.current(state);
            rotated = current.isRotated() ? current.usedIn(state, rotated) : rotated;
        }
        return rotated;
    }

    /** Makes a spec's versions of its own stack's objects current, unless a service uses the current one. */
    public static void makeCurrent(Transaction transaction, ServiceSpec spec) {
        makeCurrent(transaction, spec, _ -> true);
    }

    /** Does the same, but only a matching service keeps a version current. */
    public static void makeCurrent(Transaction transaction, ServiceSpec spec, Predicate<Service> counts) {
        for (DataVersion version : of(transaction.state(), spec).toList()) {
            ClusterState state = transaction.state();
            DataVersion current = version.current(state);
            if (!current.id().equals(version.id())
                    && !current.isRolling()
                    && !current.isRotated()
                    && StackUpdates.stackOf(version.annotations()).equals(StackUpdates.stackOf(spec.getAnnotations()))
                    && current.services(state).stream()
                            .filter(counts)
                            .noneMatch(user -> current.isUsedBy(user.getSpec().getTask()))) {
                version.supersede(transaction, current, Rotation.getDefaultInstance());
            }
        }
    }
}
