package io.skep.control.access;

import com.google.protobuf.Descriptors.FieldDescriptor;
import io.skep.wire.Driver;
import io.skep.wire.NetworkSpec;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Restricts operators to isolated overlay networks, without access to host interfaces. */
final class NetworkPolicy {
    private static final Set<String> FIELDS =
            Set.of("annotations", "driver_config", "ipv6_enabled", "internal", "ipam", "attachable");

    /** The allowed driver options. Others, such as the VXLAN ID, could make the network overlap with another. */
    private static final Set<String> OPTIONS = Set.of("encrypted", "com.docker.network.driver.mtu");

    private NetworkPolicy() {}

    static @Nullable String denial(NetworkSpec spec) {
        for (FieldDescriptor field : spec.getAllFields().keySet()) {
            if (!FIELDS.contains(field.getName())) {
                return "it sets " + field.getName() + ", which requires the admin role; remove the setting";
            }
        }
        Driver driver = spec.getDriverConfig();
        if (!driver.getName().isEmpty() && !driver.getName().equals("overlay")) {
            return "driver " + driver.getName() + " gives access to the hosts' networks; use the overlay driver";
        }
        for (String option : driver.getOptionsMap().keySet()) {
            if (!OPTIONS.contains(option)) {
                return "driver option " + option + " requires the admin role; remove the option";
            }
        }
        Driver addresses = spec.getIpam().getDriver();
        return addresses.getOptionsMap().isEmpty()
                        && (addresses.getName().isEmpty() || addresses.getName().equals("default"))
                ? null
                : "a custom IPAM driver or IPAM options require the admin role; remove them";
    }
}
