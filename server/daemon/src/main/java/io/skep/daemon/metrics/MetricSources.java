package io.skep.daemon.metrics;

import io.skep.api.ApiServer;
import io.skep.api.backend.EngineInfo;
import io.skep.engine.Engine;
import io.skep.node.SwarmNode;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The parts of the daemon that a scrape reads.
 *
 * @param engine null on a node that runs no containers
 * @param apiCertificates the API's server certificate, then its client CAs; none without TLS
 * @param exposesNames whether {@code metrics-containers} allows per-container metrics and names that users chose
 */
public record MetricSources(
        EngineInfo info,
        SwarmNode node,
        @Nullable Engine engine,
        ApiServer api,
        RouteSampler routes,
        Supplier<List<X509Certificate>> apiCertificates,
        boolean exposesNames) {}
