package io.skep.proxy;

import io.skep.common.network.ProxySyntax;
import io.skep.common.network.Subnet;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyTunnel;
import java.util.HashMap;
import java.util.Map;

/** Renders the listener for a tunnel or another proxy. */
final class TunnelRenderer {
    private static final String TEMPLATE = HaproxyDraft.resource("tunnel.cfg");

    /** Only root and HAProxy can reach these sockets. */
    private static final String LISTENERS = """
            bind unix@empty/tunnel-tls.sock name tunnel-tls mode 666 accept-proxy ssl crt-list certificates.list strict-sni alpn h2,http/1.1
            bind unix@empty/tunnel.sock name tunnel mode 666 accept-proxy
            acl tunnel so_name -m beg tunnel
            acl secure var(sess.tunnel_secure) -m found
            """;

    /** The other side has ended TLS, unless it passes on its port 80. */
    private static final String FROM_PROTOCOL = """
            tcp-request session set-var(sess.tunnel_secure) bool(1) if tunnel !{ dst_port 80 }
            http-request set-var(txn.client) src if tunnel
            http-request deny deny_status 400 if tunnel !{ var(txn.client) -m found }
            """;

    /** The tunnel has appended the last value; any others are the client's. */
    private static final String FROM_HEADER = """
            tcp-request session set-var(sess.tunnel_secure) bool(1) if tunnel
            http-request set-var(txn.client) req.hdr(@HEADER@,-1),ipmask(32,128) if tunnel
            http-request deny deny_status 400 content-type text/plain string "400 Bad Request: the tunnel sent no client address in @HEADER@\\n" if tunnel !{ var(txn.client) -m found }
            http-request del-header @HEADER@ unless tunnel
            """;

    private TunnelRenderer() {}

    static void addTo(HaproxyDraft draft, ProxyConfig config) {
        ProxyTunnel tunnel = config.getSettings().getTunnel();
        if (!ProxySyntax.isHeader(tunnel.getClientAddress())) {
            return;
        }
        boolean protocol = tunnel.getClientAddress().equals(ProxySyntax.PROXY_PROTOCOL);
        draft.add(
                HaproxyDraft.Section.LISTENERS,
                (LISTENERS + (protocol ? FROM_PROTOCOL : FROM_HEADER.replace("@HEADER@", tunnel.getClientAddress())))
                        .indent(2));
        draft.add(
                HaproxyDraft.Section.TCP,
                TEMPLATE.replace("@TUNNEL_PORT@", Integer.toString(tunnel.getPort()))
                        .replace("@ACCEPT_PROXY@", protocol ? " accept-proxy" : ""));
        Map<String, String> sources = new HashMap<>();
        tunnel.getSourcesList()
                .forEach(source -> sources.put(Subnet.parse(source).network().toString(), "tunnel"));
        draft.map(sourcesMap(tunnel), sources);
    }

    /** The name has the port, so that a running process shows which one it has bound. */
    static String sourcesMap(ProxyTunnel tunnel) {
        return "tunnel-" + tunnel.getPort() + ".map";
    }
}
