package io.skep.control.access;

import com.google.protobuf.Descriptors.FieldDescriptor;
import io.skep.wire.Driver;
import io.skep.wire.NetworkSpec;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** What an operator may ask of a network: an overlay of its own, and none of the boards' links. */
final class NetworkLimits {
    private static final Set<String> PARTS =
            Set.of("annotations", "driver_config", "ipv6_enabled", "internal", "ipam", "attachable");

    /** Others choose what the network shares with further ones, such as its number on the wire. */
    private static final Set<String> OPTIONS = Set.of("encrypted", "com.docker.network.driver.mtu");

    private NetworkLimits() {}

    static @Nullable String refusal(NetworkSpec spec) {
        for (FieldDescriptor field : spec.getAllFields().keySet()) {
            if (!PARTS.contains(field.getName())) {
                return "it asks for " + field.getName() + ": leave it out";
            }
        }
        Driver driver = spec.getDriverConfig();
        if (!driver.getName().isEmpty() && !driver.getName().equals("overlay")) {
            return "its driver " + driver.getName() + " reaches the boards' own networks: use overlay";
        }
        for (String option : driver.getOptionsMap().keySet()) {
            if (!OPTIONS.contains(option)) {
                return "it has the option " + option + ": leave it out";
            }
        }
        Driver addresses = spec.getIpam().getDriver();
        return addresses.getOptionsMap().isEmpty()
                        && (addresses.getName().isEmpty() || addresses.getName().equals("default"))
                ? null
                : "it has a way of its own to give out addresses: leave that out";
    }
}
