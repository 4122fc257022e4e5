package io.skep.control.model;

import io.skep.wire.HostOptions.BoundPort;
import io.skep.wire.PortConfig;
import io.skep.wire.TaskSpec;
import java.util.List;

/**
 * Reads the ports that are published on one address only. The routing mesh carries them, so their tasks are on the
 * ingress network; but they are in no endpoint, because Docker Engines would open them on all addresses.
 */
public final class BoundPorts {
    private BoundPorts() {}

    public static List<BoundPort> of(TaskSpec spec) {
        return spec.getContainer().getHostOptions().getBoundPortsList();
    }

    /** Returns a port without its address. */
    public static PortConfig portConfig(BoundPort port) {
        return PortConfig.newBuilder()
                .setProtocol(port.getUdp() ? PortConfig.Protocol.UDP : PortConfig.Protocol.TCP)
                .setPublishedPort(port.getPublishedPort())
                .setTargetPort(port.getTargetPort())
                .build();
    }

    /** Returns the host's side of a port, such as {@code [::1]:53/udp}, as nodes name it in their conditions. */
    public static String hostSide(BoundPort port) {
        String address = port.getAddress();
        return (address.contains(":") ? "[" + address + "]" : address) + ":" + port.getPublishedPort()
                + (port.getUdp() ? "/udp" : "/tcp");
    }
}
