package io.skep.common.label;

import java.util.Locale;

/** A type of object that has labels. */
public enum LabelTarget {
    SERVICE,
    CONTAINER,
    /** The volume of a service's mount. */
    VOLUME,
    NETWORK,
    SECRET,
    CONFIG,
    NODE,
    /** The engine in a node's description. */
    ENGINE,
    SWARM,
    IMAGE,
    BLOB,
    LEASE,
    SNAPSHOT;

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
