package io.skep.compose.spec;

/** How to convert a bind mount whose source is relative to the Compose file, and therefore not on the nodes. */
public enum RelativeBinds {
    /** Files and directories are shipped to the nodes; see {@link ShippedMounts}. */
    SHIP,
    /** A file becomes a config, and a directory is an error. */
    CONFIG,
    /** A file becomes a config, and a directory a pinned volume. */
    VOLUME,
    /** Both are mounted from the same absolute path on the node, as by {@code docker stack deploy}. */
    HOST
}
