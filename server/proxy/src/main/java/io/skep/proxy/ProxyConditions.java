package io.skep.proxy;

import io.skep.common.NodeCondition;
import io.skep.network.kernel.PortUserLookup;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** The node conditions of the proxy. */
final class ProxyConditions {
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");
    private static final InetAddress ANY = InetAddress.ofLiteral("0.0.0.0");
    private static final int CONNECT_MILLIS = 500;

    private ProxyConditions() {}

    static NodeCondition notInstalled() {
        return new NodeCondition(
                NodeCondition.Type.PROXY,
                "",
                "failed to run the proxy: haproxy is not installed",
                "install HAProxy 2.4 or later, and disable its own service:\n"
                        + "apt-get install haproxy\nsystemctl disable --now haproxy");
    }

    static NodeCondition failed(Exception cause, Path directory) {
        return new NodeCondition(
                NodeCondition.Type.PROXY,
                "",
                "failed to configure the proxy: " + cause.getMessage(),
                "check that HAProxy is 2.4 or later, and read " + directory.resolve(HaproxyProcess.LOG));
    }

    static NodeCondition frozen(long pid) {
        return new NodeCondition(
                NodeCondition.Type.PROXY,
                "",
                "failed to restart the proxy: HAProxy (pid " + pid + ") does not respond, and SIGKILL does not end it",
                "thaw its cgroup, or repair the disk that it waits for; otherwise reboot the node\nps -o stat,wchan,cgroup "
                        + pid);
    }

    static NodeCondition rejected(HaproxySetup.Certificate certificate, String reason) {
        String name = certificate.names().getFirst();
        return new NodeCondition(
                NodeCondition.Type.PROXY,
                name,
                "HAProxy rejected the certificate for " + name + ": " + reason,
                "replace it with one that has an ECDSA key, or an RSA key of at least 2048 bits");
    }

    static NodeCondition unusableTls(String host) {
        return new NodeCondition(
                NodeCondition.Type.PROXY,
                host + " tls",
                "HAProxy cannot load the certificates that verify the backend of " + host,
                "correct the route's setting tls; for public, install the package ca-certificates");
    }

    static NodeCondition noDevice(String host, String reason) {
        return new NodeCondition(
                NodeCondition.Type.PROXY,
                host + " url",
                "failed to route " + host + ": " + reason,
                "give the route the device's own address, with skep proxy route add");
    }

    static NodeCondition tunnelPortInUse(int port) {
        return new NodeCondition(
                NodeCondition.Type.PROXY,
                port + "/tcp",
                "failed to listen for the tunnel: port " + port + " is in use",
                "free the port, or choose another with skep proxy up --tunnel-port PORT");
    }

    /** Returns a condition for each of these ports that is in use. */
    static List<NodeCondition> portsInUse(List<Integer> ports) throws IOException {
        List<NodeCondition> conditions = new ArrayList<>();
        for (int port : ports) {
            if (isBound(port) || isForwarded(port)) {
                conditions.add(new NodeCondition(
                        NodeCondition.Type.PROXY,
                        port + "/tcp",
                        "failed to run the proxy: port " + port + " is in use"
                                + PortUserLookup.find("tcp", new InetSocketAddress(ANY, port))
                                        .map(user -> " by " + user)
                                        .orElse(""),
                        "free the port, and the proxy starts automatically; or choose other ports with"
                                + " skep proxy up --http-port PORT --https-port PORT"));
            }
        }
        return conditions;
    }

    private static boolean isBound(int port) throws IOException {
        try (ServerSocket _ = new ServerSocket(port)) {
            return false;
        } catch (BindException _) {
            return true;
        }
    }

    /** Just after a restart of the daemon, a published port has its NAT rule but no socket yet. */
    private static boolean isForwarded(int port) {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(LOOPBACK, port), CONNECT_MILLIS);
            return true;
        } catch (IOException _) {
            return false;
        }
    }
}
