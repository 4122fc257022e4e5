package io.skep.provision.ssh;

import io.skep.common.HostIdentity;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.util.List;
import java.util.Locale;

/** Recognizes the Linux host on which the command runs. */
public final class ThisHost {
    private ThisHost() {}

    /** Returns whether a name means another host on each computer. */
    public static boolean isLoopback(String host) {
        return CanonicalAddress.of(host).matches("(?i)localhost|127\\.0\\.0\\.1|::1");
    }

    /** Returns whether the command would end with a reboot of the host that has this boot ID. */
    public static boolean hasBootId(String bootId) {
        return !bootId.isEmpty() && HostIdentity.bootId().equals(bootId);
    }

    /**
     * Returns whether ssh would connect to this host's own sshd. Another port may be forwarded to a virtual machine.
     *
     * @param settings the lines of {@code ssh -G}
     */
    static boolean isDestination(List<String> settings) throws IOException {
        if (HostIdentity.bootId().isEmpty() || !settings.contains("port 22") || SshClient.hasProxy(settings)) {
            return false;
        }
        for (String line : settings) {
            if (line.startsWith("hostname ")) {
                return hasName(line.substring("hostname ".length()).toLowerCase(Locale.ROOT));
            }
        }
        return false;
    }

    /** Does not ask DNS, where a wildcard may give this host's address for any name. */
    private static boolean hasName(String host) throws IOException {
        String own = HostIdentity.hostname().toLowerCase(Locale.ROOT);
        if (isLoopback(host) || host.equals(own) || host.equals(own + ".local")) {
            return true;
        }
        try {
            return NetworkInterface.getByInetAddress(InetAddress.ofLiteral(host)) != null;
        } catch (IllegalArgumentException _) {
            return false;
        }
    }
}
