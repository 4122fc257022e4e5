package io.skep.daemon.metrics;

import io.skep.common.Times;
import io.skep.control.network.certificate.CertificateNeed;
import io.skep.control.network.certificate.CertificateSources;
import io.skep.control.network.certificate.KeyHolders;
import io.skep.control.network.proxy.RouteTable;
import io.skep.proxy.RouteCounters;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ProxyRoute;
import io.skep.wire.Service;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/**
 * Writes the metrics of the proxy's routes and certificates. Unless {@link MetricSources#exposesNames}, those of one
 * service form one series.
 */
final class ProxyMetrics {
    private final Exposition out;
    private final MetricSources sources;

    ProxyMetrics(Exposition out, MetricSources sources) {
        this.out = out;
        this.sources = sources;
    }

    private MetricLabels labels(String serviceId, String service, String host, String path) {
        MetricLabels id = MetricLabels.NONE.andUnlessEmpty("service_id", serviceId);
        return sources.exposesNames()
                ? id.andUnlessEmpty("service", service).and("host", host).andUnlessEmpty("path", path)
                : id;
    }

    void writeRequests() {
        out.counter("skep_proxy_requests_total", "Requests to a route through this node");
        sums(RouteCounters.Counts::requests).forEach(out::add);
        out.counter("skep_proxy_errors_total", "Responses of a route with an error status, including the proxy's own");
        sums(RouteCounters.Counts::clientErrors).forEach((labels, sum) -> out.add(labels.and("code", "4xx"), sum));
        sums(RouteCounters.Counts::serverErrors).forEach((labels, sum) -> out.add(labels.and("code", "5xx"), sum));
    }

    private Map<MetricLabels, Double> sums(ToLongFunction<RouteCounters.Counts> counter) {
        Map<MetricLabels, Double> sums = new LinkedHashMap<>();
        for (ProxyRoute route : sources.routes().routes()) {
            sums.merge(
                    labels(route.getServiceId(), route.getServiceName(), route.getHost(), route.getPath()),
                    (double) counter.applyAsLong(sources.routes().total(route)),
                    Double::sum);
        }
        return sums;
    }

    void writeCertificates(ClusterState state) {
        RouteTable routes = RouteTable.of(state);
        CertificateSources certificates = new CertificateSources(state, routes);
        Map<String, List<Service>> holders = KeyHolders.byName(state);
        Map<MetricLabels, Double> expiries = new LinkedHashMap<>();
        Map<MetricLabels, Boolean> failing = new LinkedHashMap<>();
        for (String host : certificates.names()) {
            CertificateNeed need = certificates.need(host);
            Stream.concat(
                            routes.routesOf(host).stream()
                                    .map(route -> labels(route.getServiceId(), route.getServiceName(), host, "")),
                            holders.getOrDefault(host, List.of()).stream()
                                    .map(service ->
                                            labels(service.getId(), DisplayFormat.serviceName(service), host, "")))
                    .forEach(labels -> {
                        certificates
                                .served(host)
                                .ifPresent(served -> expiries.merge(
                                        labels,
                                        (double) Times.of(served.getIssued().getNotAfter())
                                                .getEpochSecond(),
                                        Math::min));
                        failing.merge(
                                labels,
                                need.attempt(certificates.record(need.name())).hasFailure(),
                                Boolean::logicalOr);
                    });
        }
        out.gauge("skep_proxy_certificate_expiry_timestamp_seconds", "Expiry of a name's certificate");
        expiries.forEach(out::add);
        out.gauge("skep_proxy_certificate_failing", "Whether the last attempt to get a name's certificate failed");
        failing.forEach(out::add);
    }
}
