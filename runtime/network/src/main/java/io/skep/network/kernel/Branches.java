package io.skep.network.kernel;

import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;

/**
 * Links of containers that share one of the host's, and so are in the network which that leads to: those of the kinds
 * macvlan, with a hardware address of their own, and ipvlan, with that of the host's link. They end with the namespace
 * of their container. The host itself does not reach them by the shared link.
 */
public final class Branches {
    public static final String MACVLAN = "macvlan";
    public static final String IPVLAN = "ipvlan";

    private static final int MODE = 1;
    private static final int FLAGS = 2;

    private Branches() {}

    /**
     * A link of a container.
     *
     * @param parent name of the host's link
     * @param mode how containers at the same link reach each other, in the kernel's numbers
     * @param flags of ipvlan: whether they reach each other at all, in the kernel's numbers
     * @param link name in the container
     * @param hardware empty for that of the host's link
     * @param mtu 0 for that of the host's link
     */
    public record Branch(
            String parent,
            String kind,
            int mode,
            int flags,
            String link,
            String hardware,
            List<Subnet> addresses,
            int mtu) {
        public Branch {
            addresses = List.copyOf(addresses);
        }
    }

    /** Gives a container such a link. When it fails nothing is left. */
    public static void add(NetworkNamespace host, NetworkNamespace container, Branch branch) throws IOException {
        Path file = Objects.requireNonNull(container.path());
        host.run(() -> {
            int descriptor = LinuxFiles.open(file, LinuxFiles.O_RDONLY);
            try (Netlink netlink = Netlink.open()) {
                int parent = netlink.require(branch.parent()).index();
                netlink.up(parent);
                netlink.change(message(branch, parent, descriptor), "make the " + branch.kind() + " link");
            } catch (LinuxException e) {
                throw switch (e.number()) {
                    case LinuxException.EOPNOTSUPP ->
                        new IOException("the kernel of this machine has no links of the kind " + branch.kind(), e);
                    case LinuxException.EBUSY ->
                        new IOException(
                                "the link " + branch.parent() + " cannot be shared as " + branch.kind()
                                        + ": it is part of a bridge, or shared in another way",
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
            Bridges.setUp(container, branch.link(), branch.addresses());
            done = true;
        } finally {
            if (!done) {
                delete(container, branch.link());
            }
        }
    }

    static NetlinkMessage message(Branch branch, int parent, int namespace) throws LinuxException {
        NetlinkMessage message = new NetlinkMessage(
                        Netlink.NEW_LINK, Netlink.REQUEST | Netlink.ACKNOWLEDGE | Netlink.CREATE | Netlink.EXCLUSIVE)
                .link(0, 0, 0, 0)
                .attribute(Netlink.LINK_NAME, Netlink.checked(branch.link()))
                .attribute(Netlink.LINK_PARENT, parent)
                .attribute(Netlink.LINK_NAMESPACE, namespace);
        if (!branch.hardware().isEmpty()) {
            message.attribute(Netlink.LINK_ADDRESS, HexFormat.ofDelimiter(":").parseHex(branch.hardware()));
        }
        if (branch.mtu() > 0) {
            message.attribute(Netlink.LINK_MTU, branch.mtu());
        }
        int info = message.begin(Netlink.LINK_INFO);
        message.attribute(Netlink.INFO_KIND, branch.kind());
        int data = message.begin(Netlink.INFO_DATA);
        if (branch.kind().equals(MACVLAN)) {
            message.attribute(MODE, branch.mode());
        } else {
            message.attribute(MODE, Netlink.ofHost(branch.mode())).attribute(FLAGS, Netlink.ofHost(branch.flags()));
        }
        return message.end(data).end(info);
    }

    /** Takes such a link from a container. */
    public static void delete(NetworkNamespace container, String link) throws IOException {
        container.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                netlink.delete(link);
            }
            return true;
        });
    }
}
