package io.skep.cli.engine;

import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A daemon's address with its TLS settings.
 *
 * @param context the docker context that defines it, or empty
 * @param cluster the cluster for which {@code skep cluster apply} wrote that context, or empty
 * @param tls null without TLS; applies only to TCP
 */
record DaemonEndpoint(
        String host,
        String context,
        String cluster,
        @Nullable DaemonTls tls) {
    static DaemonEndpoint of(String host, @Nullable DaemonTls tls) {
        return new DaemonEndpoint(host, "", "", tls);
    }

    /** Returns whether this is the context NAME of a cluster, as opposed to NAME-HOST. */
    boolean isWholeCluster() {
        return !cluster.isEmpty() && cluster.equals(context);
    }

    /** Returns whether connections go to an IP address, directly or by a name. */
    boolean leadsTo(String address) {
        try {
            String name = switch (DaemonAddress.parse(host)) {
                case DaemonAddress.Tcp tcp -> tcp.host();
                case DaemonAddress.OverSsh(List<String> arguments) -> arguments.get(arguments.indexOf("--") + 1);
                case DaemonAddress.UnixSocket _, DaemonAddress.NamedPipe _ -> "";
            };
            return !name.isEmpty()
                    && Stream.of(InetAddress.getAllByName(name))
                            .anyMatch(each -> each.getHostAddress().equals(address));
        } catch (IOException _) {
            return false;
        }
    }

    /** Returns the options with which the docker CLI uses this endpoint. */
    List<String> dockerOptions() {
        return context.isEmpty() ? List.of("--host", host) : List.of("--context", context);
    }
}
