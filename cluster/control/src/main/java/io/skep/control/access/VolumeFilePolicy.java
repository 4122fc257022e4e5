package io.skep.control.access;

import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.Mount;
import io.skep.wire.VolumeRecord;
import org.jspecify.annotations.Nullable;

/** Decides who may read and restore the files of a volume: its operators, if their own services could mount it. */
public final class VolumeFilePolicy {
    private VolumeFilePolicy() {}

    /** Returns why a caller is denied, or null. */
    public static @Nullable String denial(ClusterState state, CallerPermissions rights, VolumeRecord volume) {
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
                                .putLabels(CallerPermissions.STACK_LABEL, volume.getStack())
                                .build());
    }
}
