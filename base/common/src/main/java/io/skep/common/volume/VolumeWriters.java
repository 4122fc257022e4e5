package io.skep.common.volume;

import io.skep.common.label.SkepLabel;
import java.util.Map;

/** The volume label that says how many tasks may write to a volume at a time. */
public final class VolumeWriters {

    public static final String ONE = "one";

    /** Allows a task to write to a volume that a database server also uses. */
    public static final String MANY = "many";

    /** The status suffix of a task that waits for its predecessor. */
    public static final String AWAITS_PREDECESSOR = "that task stops first, despite start-first";

    private VolumeWriters() {}

    public static boolean allowOne(Map<String, String> volumeLabels) {
        return ONE.equals(volumeLabels.get(SkepLabel.VOLUME_WRITERS.key()));
    }

    public static boolean allowMany(Map<String, String> volumeLabels) {
        return MANY.equals(volumeLabels.get(SkepLabel.VOLUME_WRITERS.key()));
    }
}
