package io.skep.common.volume;

import java.time.Duration;

/** The names and times of shared volumes that managers and nodes of all versions must agree on. */
public final class SharedVolumeTerms {

    /** The value of the label {@code io.skep.volume} that puts a volume on the cluster file system. */
    public static final String SHARED = "shared";

    /** The plugin type under which a node reports the ID of its cluster file system, while that is mounted. */
    public static final String ROOT_PLUGIN_TYPE = "SharedVolumeRoot";

    /** How long a writer may run after its node sent the last lease request that was granted. */
    public static final Duration LEASE = Duration.ofSeconds(20);

    /** How long after its first grant a writer waits for a predecessor that may still run. Adds time to kill it. */
    public static final Duration TAKEOVER_DELAY = LEASE.plusSeconds(5);

    private SharedVolumeTerms() {}
}
