package io.skep.cli.engine;

import java.util.List;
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

    /** Returns the options with which the docker CLI uses this endpoint. */
    List<String> dockerOptions() {
        return context.isEmpty() ? List.of("--host", host) : List.of("--context", context);
    }
}
