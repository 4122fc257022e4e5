package io.skep.provision.plan;

/** A kind of change to a host or its node. */
public enum HostStep {
    ROLL_BACK,
    FIREWALL,
    DEPENDENCIES,
    INSTALL,
    UPGRADE,
    REPLICATION_PACKAGES,
    CONFIGURE,
    INIT,
    JOIN,
    REJOIN,
    REPLACE,
    PROMOTE,
    DEMOTE,
    LABELS
}
