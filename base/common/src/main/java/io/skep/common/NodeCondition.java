package io.skep.common;

import java.util.Locale;

/**
 * A problem that keeps a node from doing its job.
 *
 * @param subject tells conditions of one type apart, such as a port, a directory or another node's address; may be
 *     empty
 * @param message what is wrong and why. It must not change while the problem stays the same, because each change is
 *     written to the Raft log
 * @param fix one line of advice for the operator, then one command per line
 */
public record NodeCondition(Type type, String subject, String message, String fix) {
    /** The kinds of problem. Their ids are part of the API. */
    public enum Type {
        ADDRESS,
        BACKGROUND_WORK,
        BACKUP,
        CERTIFICATE,
        CLOCK_SKEW,
        CPU_THROTTLED,
        DASHBOARD,
        DATA_PATH,
        DEVICE_ROUTE,
        DISK_FULL,
        DISK_PRESSURE,
        DISK_UNWRITABLE,
        DOCKER_API,
        DUPLICATE_IDENTITY,
        EMMC_WEAR,
        FILE_SYSTEM,
        GOSSIP,
        HOST_DNS,
        LAN_DNS,
        LOCAL_BACKUP,
        MANAGER_FAILED,
        PORT_CONFLICT,
        PROXY,
        RAID_DEGRADED,
        REPAIR_FAILED,
        REPLACED,
        ROUTING,
        RUNTIME_UNAVAILABLE,
        SHARED_STATE,
        SHARED_VOLUME_ROOT,
        SUBNET_COLLISION,
        UNDERVOLTAGE;

        public String id() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** The message and the fix as one text. */
    public String text() {
        return text(message, fix);
    }

    /** A message and its fix on one line. */
    public static String text(String message, String fix) {
        return fix.isEmpty()
                ? message
                : message + "; fix: " + fix.strip().replaceFirst(":?\n", ": ").replace("\n", "; ");
    }

    /** Returns whether a type of condition keeps new tasks off its node. */
    public static boolean isBlocking(String typeId) {
        return typeId.equals(Type.RUNTIME_UNAVAILABLE.id()) || typeId.equals(Type.DISK_UNWRITABLE.id());
    }
}
