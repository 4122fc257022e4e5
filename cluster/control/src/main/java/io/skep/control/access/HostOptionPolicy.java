package io.skep.control.access;

import static io.skep.control.model.HostOptionLabel.DEVICES;
import static io.skep.control.model.HostOptionLabel.GPUS;
import static io.skep.control.model.HostOptionLabel.GROUP_ADD;
import static io.skep.control.model.HostOptionLabel.IPC;
import static io.skep.control.model.HostOptionLabel.PID;
import static io.skep.control.model.HostOptionLabel.SECURITY_OPT;
import static io.skep.control.model.HostOptionLabel.SHM_SIZE;

import io.skep.common.container.CdiNames;
import io.skep.control.model.HostOptionLabel;
import io.skep.wire.HostOptions;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Requires a grant for each of a service's {@link HostOptions}, and validates those grants. */
final class HostOptionPolicy {
    static final String PRIVILEGED = HostOptionLabel.PRIVILEGED.grant();

    /** The options with a kind of grant of their own, by that kind. */
    static final Map<String, HostOptionLabel> KINDS = Stream.of(
                    DEVICES, GPUS, GROUP_ADD, IPC, PID, SECURITY_OPT, SHM_SIZE)
            .collect(Collectors.toUnmodifiableMap(HostOptionLabel::grant, option -> option));

    private HostOptionPolicy() {}

    /** Returns the first option that the caller may not use, or null. */
    static @Nullable String denial(CallerPermissions rights, HostOptions options) {
        if (options.getPrivileged() && !rights.hasPermission(PRIVILEGED)) {
            return "it runs privileged containers, which control their node; an administrator can grant it with"
                    + " --allow " + PRIVILEGED;
        }
        for (HostOptions.Device device : options.getDevicesList()) {
            if (!allowsDevice(rights, device.getName())) {
                return "it uses the device " + device.getName() + Grants.hint(DEVICES.grant(), device.getName());
            }
        }
        int gpus = options.getGpus();
        if (gpus != 0 && !anyGrant(rights, GPUS, granted -> covers(granted.getGpus(), gpus))) {
            return "it uses GPUs"
                    + Grants.hint(GPUS.grant(), gpus == HostOptionLabel.ALL_GPUS ? "all" : Integer.toString(gpus));
        }
        long shm = options.getShmSize();
        if (shm != 0 && !anyGrant(rights, SHM_SIZE, granted -> granted.getShmSize() >= shm)) {
            return "it sets the size of /dev/shm"
                    + Grants.hint(SHM_SIZE.grant(), shm % (1 << 20) == 0 ? (shm >> 20) + "m" : Long.toString(shm));
        }
        for (String option : options.getSecurityOptList()) {
            if (!rights.allows(SECURITY_OPT.grant(), option)) {
                return "it sets the security option " + option + Grants.hint(SECURITY_OPT.grant(), option);
            }
        }
        for (String group : options.getGroupAddList()) {
            if (!rights.allowsMatching(GROUP_ADD.grant(), group)) {
                return "it adds the group " + group + Grants.hint(GROUP_ADD.grant(), group);
            }
        }
        if (!options.getPid().isEmpty() && !rights.allows(PID.grant(), options.getPid())) {
            return "it sets the PID namespace to " + options.getPid() + Grants.hint(PID.grant(), options.getPid());
        }
        if (!options.getIpc().isEmpty() && !rights.allows(IPC.grant(), options.getIpc())) {
            return "it sets the IPC namespace to " + options.getIpc() + Grants.hint(IPC.grant(), options.getIpc());
        }
        return null;
    }

    /** A grant for a directory covers the devices in it. */
    private static boolean allowsDevice(CallerPermissions rights, String name) {
        return rights.allowsMatching(DEVICES.grant(), name)
                || rights.granted(DEVICES.grant()).anyMatch(directory -> name.startsWith(directory + "/"));
    }

    private static boolean covers(int grantedGpus, int gpus) {
        return grantedGpus == HostOptionLabel.ALL_GPUS || (gpus != HostOptionLabel.ALL_GPUS && gpus <= grantedGpus);
    }

    private static boolean anyGrant(CallerPermissions rights, HostOptionLabel label, Predicate<HostOptions> suffices) {
        return rights.granted(label.grant()).map(label::parse).anyMatch(suffices);
    }

    /**
     * Returns the stored form of a grant's value, for one of {@link #KINDS}.
     *
     * @throws IllegalArgumentException with the expected syntax
     */
    static String validated(HostOptionLabel option, String name) {
        if (name.contains(",") || name.isBlank()) {
            throw new IllegalArgumentException("expected one value; repeat --allow for several");
        }
        // A wildcard must be able to match something valid.
        String example = name.replace("*", "x");
        return switch (option) {
            case DEVICES -> {
                if (name.equals("*") || CdiNames.isValid(example)) {
                    yield name;
                }
                String path = name.replaceAll("/+$", "");
                if (!name.startsWith("/dev")
                        || !option.parse(example).getDevices(0).getName().equals(path.replace("*", "x"))) {
                    throw new IllegalArgumentException("expected a host path such as host-device:/dev/ttyUSB*, or a"
                            + " CDI name such as host-device:vendor.com/class=*");
                }
                yield path;
            }
            case GPUS, SHM_SIZE -> checked(option, name, name);
            case GROUP_ADD -> checked(option, example, name);
            case SECURITY_OPT -> option.parse(name).getSecurityOpt(0);
            case PID -> option.parse(name).getPid();
            case IPC -> option.parse(name).getIpc();
            default -> throw new IllegalStateException("no grant of its own: " + option);
        };
    }

    private static String checked(HostOptionLabel label, String example, String name) {
        if (label.parse(example).equals(HostOptions.getDefaultInstance())) {
            throw new IllegalArgumentException("expected a value above 0");
        }
        return name.strip();
    }
}
