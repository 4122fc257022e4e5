package io.skep.control.access;

import io.skep.common.CdiNames;
import io.skep.control.model.HostOptionLabel;
import io.skep.wire.HostOptions;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Requires a grant for each of a service's {@link HostOptions}, and validates those grants. */
final class HostOptionPolicy {
    static final String PRIVILEGED = "privileged";

    /** Not {@code device}: those grants name generic resources, and stored ones must not gain a meaning. */
    private static final String DEVICE = "host-device";

    static final List<String> KINDS = List.of(DEVICE, "gpus", "group-add", "ipc", "pid", "security-opt", "shm-size");

    private HostOptionPolicy() {}

    /** Returns the first option that the caller may not use, or null. */
    static @Nullable String denial(CallerPermissions rights, HostOptions options) {
        if (options.getPrivileged() && !rights.hasPermission(PRIVILEGED)) {
            return "it runs privileged containers, which control their node; an administrator can grant it with"
                    + " --allow " + PRIVILEGED;
        }
        for (HostOptions.Device device : options.getDevicesList()) {
            if (!allowsDevice(rights, device.getName())) {
                return "it uses the device " + device.getName() + Grants.hint(DEVICE, device.getName());
            }
        }
        int gpus = options.getGpus();
        if (gpus != 0 && !anyGrant(rights, "gpus", HostOptionLabel.GPUS, granted -> covers(granted.getGpus(), gpus))) {
            return "it uses GPUs"
                    + Grants.hint("gpus", gpus == HostOptionLabel.ALL_GPUS ? "all" : Integer.toString(gpus));
        }
        long shm = options.getShmSize();
        if (shm != 0
                && !anyGrant(rights, "shm-size", HostOptionLabel.SHM_SIZE, granted -> granted.getShmSize() >= shm)) {
            return "it sets the size of /dev/shm"
                    + Grants.hint("shm-size", shm % (1 << 20) == 0 ? (shm >> 20) + "m" : Long.toString(shm));
        }
        for (String option : options.getSecurityOptList()) {
            if (!rights.allows("security-opt", option)) {
                return "it sets the security option " + option + Grants.hint("security-opt", option);
            }
        }
        for (String group : options.getGroupAddList()) {
            if (!rights.allowsMatching("group-add", group)) {
                return "it adds the group " + group + Grants.hint("group-add", group);
            }
        }
        if (!options.getPid().isEmpty() && !rights.allows("pid", options.getPid())) {
            return "it sets the PID namespace to " + options.getPid() + Grants.hint("pid", options.getPid());
        }
        if (!options.getIpc().isEmpty() && !rights.allows("ipc", options.getIpc())) {
            return "it sets the IPC namespace to " + options.getIpc() + Grants.hint("ipc", options.getIpc());
        }
        return null;
    }

    /** A grant for a directory covers the devices in it. */
    private static boolean allowsDevice(CallerPermissions rights, String name) {
        return rights.allowsMatching(DEVICE, name)
                || rights.granted(DEVICE).anyMatch(directory -> name.startsWith(directory + "/"));
    }

    private static boolean covers(int grantedGpus, int gpus) {
        return grantedGpus == HostOptionLabel.ALL_GPUS || (gpus != HostOptionLabel.ALL_GPUS && gpus <= grantedGpus);
    }

    private static boolean anyGrant(
            CallerPermissions rights, String kind, HostOptionLabel label, Predicate<HostOptions> suffices) {
        return rights.granted(kind).map(label::parse).anyMatch(suffices);
    }

    /**
     * Returns the stored form of a grant's value, for one of {@link #KINDS}.
     *
     * @throws IllegalArgumentException with the expected syntax
     */
    static String validated(String kind, String name) {
        if (name.contains(",") || name.isBlank()) {
            throw new IllegalArgumentException("expected one value; repeat --allow for several");
        }
        // A wildcard must be able to match something valid.
        String example = name.replace("*", "x");
        return switch (kind) {
            case DEVICE -> {
                if (name.equals("*") || CdiNames.isValid(example)) {
                    yield name;
                }
                String path = name.replaceAll("/+$", "");
                if (!name.startsWith("/dev")
                        || !HostOptionLabel.DEVICES
                                .parse(example)
                                .getDevices(0)
                                .getName()
                                .equals(path.replace("*", "x"))) {
                    throw new IllegalArgumentException("expected a host path such as host-device:/dev/ttyUSB*, or a"
                            + " CDI name such as host-device:vendor.com/class=*");
                }
                yield path;
            }
            case "gpus" -> checked(HostOptionLabel.GPUS, name, name);
            case "shm-size" -> checked(HostOptionLabel.SHM_SIZE, name, name);
            case "group-add" -> checked(HostOptionLabel.GROUP_ADD, example, name);
            case "security-opt" -> HostOptionLabel.SECURITY_OPT.parse(name).getSecurityOpt(0);
            case "pid" -> HostOptionLabel.PID.parse(name).getPid();
            case "ipc" -> HostOptionLabel.IPC.parse(name).getIpc();
            default -> throw new IllegalStateException("not a grant for a container option: " + kind);
        };
    }

    private static String checked(HostOptionLabel label, String example, String name) {
        if (label.parse(example).equals(HostOptions.getDefaultInstance())) {
            throw new IllegalArgumentException("expected a value above 0");
        }
        return name.strip();
    }
}
