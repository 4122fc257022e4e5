package io.skep.control.access;

import io.skep.common.label.StackLabels;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.Mount;
import io.skep.wire.VolumeRecord;
import org.jspecify.annotations.Nullable;

/**
 * Decides who may read and restore the files of a volume: its operators, if their own services could mount it, and if
 * {@link PrivilegedVolumes} agrees.
 */
public final class VolumeFilePolicy {
    private VolumeFilePolicy() {}

    /** Returns why a caller is denied, or null. */
    public static @Nullable String denial(ClusterState state, CallerPermissions rights, VolumeRecord volume) {
        String denial = mountDenial(state, rights, volume);
        return denial != null || rights.isAdministrator()
                ? denial
                : new PrivilegedVolumes(state, rights, new ServicePolicy(state, rights)).denial(volume);
    }

    /** Returns why a volume is outside a caller's scope and grants, or null. */
    public static @Nullable String mountDenial(ClusterState state, CallerPermissions rights, VolumeRecord volume) {
        if (rights.isAdministrator()) {
            return null;
        }
        if (rights.roleFor(volume) != Role.OPERATOR) {
            return "that requires the operator role for its stack";
        }
        Mount.Builder mount = volume.getHostPath().isEmpty()
                ? Mount.newBuilder().setType(Mount.Type.VOLUME).setSource(volume.getName())
                : Mount.newBuilder().setType(Mount.Type.BIND).setSource(volume.getHostPath());
        return new MountPolicy(state, rights)
                .denial(
                        mount.build(),
                        Annotations.newBuilder()
                                .putLabels(StackLabels.NAMESPACE, volume.getStack())
                                .build());
    }
}
