package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;

/**
 * Creates macvlan and ipvlan interfaces, which put a container directly on the network of a parent interface. A macvlan
 * interface has its own MAC address; an ipvlan interface shares the parent's. Both disappear with the container's
 * namespace. The host cannot reach them through the parent interface.
 */
public final class SubInterfaces {
    public static final String MACVLAN = "macvlan";
    public static final String IPVLAN = "ipvlan";

    private static final int MODE = 1;
    private static final int FLAGS = 2;

    private SubInterfaces() {}

    /**
     * A macvlan or ipvlan interface of a container.
     *
     * @param parent name of the parent interface on the host
     * @param mode macvlan or ipvlan mode, as the kernel's constant
     * @param flags ipvlan flags (bridge, private or vepa), as the kernel's constant
     * @param link interface name in the container
     * @param macAddress MAC address; empty for the parent's
     * @param mtu 0 for the parent's
     */
    public record SubInterface(
            String parent,
            String kind,
            int mode,
            int flags,
            String link,
            String macAddress,
            List<Subnet> addresses,
            int mtu) {
        public SubInterface {
            addresses = List.copyOf(addresses);
        }
    }

    /** Creates a macvlan or ipvlan interface in a container, and rolls back on failure. */
    public static void add(NetworkNamespace host, NetworkNamespace container, SubInterface subInterface)
            throws IOException {
        Path file = Objects.requireNonNull(container.path());
        host.run(() -> {
            int descriptor = LinuxFiles.open(file, LinuxFiles.O_RDONLY);
            try (Netlink netlink = Netlink.open()) {
                int parent = netlink.require(subInterface.parent()).index();
                netlink.setUp(parent);
                netlink.execute(
                        message(subInterface, parent, descriptor), "create " + subInterface.kind() + " interface");
            } catch (LinuxException e) {
                throw switch (e.errno()) {
                    case LinuxException.EOPNOTSUPP ->
                        new IOException("the kernel has no " + subInterface.kind() + " support", e);
                    case LinuxException.EBUSY ->
                        new IOException(
                                "cannot use " + subInterface.parent() + " as " + subInterface.kind()
                                        + " parent: it is a bridge port, or in use by another driver",
                                e);
                    default -> e;
                };
            } finally {
                LinuxFiles.close(descriptor);
            }
            return true;
        });
        boolean done = false;
        try {
            Bridges.setUp(container, subInterface.link(), subInterface.addresses());
            done = true;
        } finally {
            if (!done) {
                delete(container, subInterface.link());
            }
        }
    }

    static NetlinkMessage message(SubInterface subInterface, int parent, int namespace) throws LinuxException {
        NetlinkMessage message = new NetlinkMessage(
                        Netlink.NEW_LINK, Netlink.REQUEST | Netlink.ACKNOWLEDGE | Netlink.CREATE | Netlink.EXCLUSIVE)
                .link(0, 0, 0, 0)
                .attribute(Netlink.LINK_NAME, Netlink.validLinkName(subInterface.link()))
                .attribute(Netlink.LINK_PARENT, parent)
                .attribute(Netlink.LINK_NAMESPACE, namespace);
        if (!subInterface.macAddress().isEmpty()) {
            message.attribute(Netlink.LINK_ADDRESS, HexFormat.ofDelimiter(":").parseHex(subInterface.macAddress()));
        }
        if (subInterface.mtu() > 0) {
            message.attribute(Netlink.LINK_MTU, subInterface.mtu());
        }
        int info = message.begin(Netlink.LINK_INFO);
        message.attribute(Netlink.INFO_KIND, subInterface.kind());
        int data = message.begin(Netlink.INFO_DATA);
        if (subInterface.kind().equals(MACVLAN)) {
            message.attribute(MODE, subInterface.mode());
        } else {
            message.attribute(MODE, Netlink.nativeShort(subInterface.mode()))
                    .attribute(FLAGS, Netlink.nativeShort(subInterface.flags()));
        }
        return message.end(data).end(info);
    }

    /** Deletes a macvlan or ipvlan interface of a container. */
    public static void delete(NetworkNamespace container, String link) throws IOException {
        container.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                netlink.delete(link);
            }
            return true;
        });
    }
}
