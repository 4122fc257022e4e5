package io.skep.control.volume;

import io.skep.common.MountLabels;
import io.skep.common.label.SkepLabel;
import io.skep.wire.Driver;
import io.skep.wire.Mount;
import java.util.regex.Pattern;

/**
 * What kind of data a mount holds, by its spec alone. {@link NamedMount} adds the name under which the data can have a
 * volume record, and that record says whether it is pinned, replicated or shared.
 */
public sealed interface MountData {

    /** Classifies a mount. The scheduler calls this for each task, so paths are examined only on demand. */
    static MountData of(Mount mount) {
        return switch (mount.getType()) {
            case TMPFS -> new InMemory();
            case NPIPE -> new Pipe();
            case BIND -> new HostBind(mount.getSource(), !mount.getReadonly());
            case VOLUME -> {
                if (hasDriver(mount)) {
                    yield new External(driver(mount), !mount.getSource().isEmpty());
                }
                yield mount.getSource().isEmpty() ? new Anonymous(mount) : new Named();
            }
            case CLUSTER, UNRECOGNIZED -> new Unsupported(hasDriver(mount));
        };
    }

    /** Returns whether this is an anonymous volume in which a task can keep data of its own. */
    default boolean isKeepable() {
        return false;
    }

    /** Returns whether this is a host path that {@link SkepLabel#BACKUP_MOUNTS} can back up. */
    default boolean isDataBind() {
        return false;
    }

    /** A volume with a name, which may be a template, in the node's volume directory. */
    record Named() implements MountData {}

    /** A volume without a name in the node's volume directory. It ends with its task unless it is kept. */
    record Anonymous(Mount mount) implements MountData {
        @Override
        public boolean isKeepable() {
            return !mount.getReadonly()
                    && !mount.getTarget().contains("{{")
                    && driver(mount).getOptionsCount() == 0
                    && !mount.getVolumeOptions().containsLabels(SkepLabel.FILES.key());
        }

        public boolean isEphemeral() {
            return NamedMount.label(mount).equals(NamedMount.EPHEMERAL);
        }
    }

    /** A volume that a plugin or a device stores, such as an NFS export. */
    record External(Driver driver, boolean hasName) implements MountData {
        public boolean usesPlugin() {
            return isPlugin(driver);
        }

        /** Returns whether the device is a directory of the node. Only rebalancing and previews consider this. */
        public boolean isNodeDirectory() {
            return driver.getOptionsOrDefault("o", "").contains("bind");
        }

        /** Returns whether the device is memory. Only the rehearsal of a restore considers this. */
        public boolean isTmpfs() {
            return driver.getOptionsOrDefault("type", "").equals("tmpfs");
        }
    }

    /** A directory, file or socket of the host. */
    record HostBind(String source, boolean writable) implements MountData {
        private static final Pattern SYSTEM_FILE = Pattern.compile(".*\\.sock(et)?|/(dev|proc|sys|run|var/run)(/.*)?"
                + "|/etc/(localtime|timezone|hosts|hostname|resolv\\.conf|machine-id)");

        /** Disks that are mounted below the system directories. */
        private static final Pattern MOUNTED_DISK = Pattern.compile("(/var)?/run/(media|mnt)/.*");

        /** The system directories in which applications do keep data. */
        private static final Pattern DATA_IN_SYSTEM_PATH = Pattern.compile("/(etc|run|var/run)/.+");

        public String path() {
            return MountLabels.normalized(source);
        }

        /** Returns whether this is a socket, or a file of the host that holds no application data. */
        public boolean isSystemFile() {
            String path = path();
            return SYSTEM_FILE.matcher(path).matches()
                    && !MOUNTED_DISK.matcher(path).matches();
        }

        @Override
        public boolean isDataBind() {
            return writable
                    && source.startsWith("/")
                    && !source.contains("{{")
                    && !path().equals("/")
                    && !isSystemFile();
        }

        /**
         * Returns whether a stack remembers which node has this data. Unlike {@link #isDataBind}, this excludes
         * directories such as {@code /usr} and {@code /var/lib/docker}.
         */
        boolean isRemembered() {
            return isDataBind()
                    && (!MountLabels.isSystemPath(source)
                            || DATA_IN_SYSTEM_PATH.matcher(path()).matches());
        }
    }

    /** A tmpfs mount. */
    record InMemory() implements MountData {}

    /** A named pipe of Windows. */
    record Pipe() implements MountData {}

    /** One of Docker's cluster volumes, or a type that this version does not know. */
    record Unsupported(boolean hasDriver) implements MountData {}

    private static boolean hasDriver(Mount mount) {
        Driver driver = driver(mount);
        return isPlugin(driver) || driver.containsOptions("device");
    }

    private static boolean isPlugin(Driver driver) {
        return !driver.getName().isEmpty() && !driver.getName().equals("local");
    }

    private static Driver driver(Mount mount) {
        return mount.getVolumeOptions().getDriverConfig();
    }
}
