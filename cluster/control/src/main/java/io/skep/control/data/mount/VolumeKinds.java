package io.skep.control.data.mount;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.wire.Mount;

/** The values of the volume label {@link SkepLabel#VOLUME}. */
public final class VolumeKinds {

    public static final String PINNED = "pinned";
    public static final String REPLICATED = "replicated";
    public static final String EPHEMERAL = "ephemeral";

    private VolumeKinds() {}

    /** Returns whether a mount's label asks for a volume record, whatever the policy. */
    public static boolean asksForRecord(Mount mount) {
        return label(mount).equals(PINNED)
                || label(mount).equals(REPLICATED)
                || label(mount).equals(SharedVolumeTerms.SHARED);
    }

    public static String label(Mount mount) {
        return mount.getVolumeOptions().getLabelsOrDefault(SkepLabel.VOLUME.key(), "");
    }
}
