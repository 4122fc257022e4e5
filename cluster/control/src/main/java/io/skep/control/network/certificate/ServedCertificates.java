package io.skep.control.network.certificate;

import io.skep.common.Digests;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.AcmeOrder;
import io.skep.wire.AcmeTokens;
import io.skep.wire.CertificateAttempt;
import io.skep.wire.ProxyCertificate;
import io.skep.wire.ProxyIssuers;
import io.skep.wire.ServedCertificate;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Selects the certificates that nodes serve. Each lists the routes' names, whatever else it is valid for. */
public final class ServedCertificates {
    private ServedCertificates() {}

    public static List<ServedCertificate> of(ClusterState state, RouteTable routes) {
        CertificateSources sources = new CertificateSources(state, routes);
        Map<String, ServedCertificate.Builder> served = new TreeMap<>();
        for (String host : sources.names()) {
            sources.served(host)
                    .ifPresent(record -> served.computeIfAbsent(record.getId(), _ -> withoutNames(record))
                            .addNames(host));
        }
        return served.values().stream().map(ServedCertificate.Builder::build).toList();
    }

    /** Returns a digest that tells whether two nodes serve the same certificates. It covers no key. */
    public static String digest(List<ServedCertificate> certificates) {
        return Digests.of(certificates.stream()
                .map(certificate -> certificate.getNamesList() + certificate.getChainPem())
                .collect(Collectors.joining())
                .getBytes(StandardCharsets.UTF_8));
    }

    private static ServedCertificate.Builder withoutNames(ProxyCertificate record) {
        return ServedCertificate.newBuilder()
                .setId(record.getId().replace('*', '_'))
                .setChainPemBytes(record.getIssued().getChain())
                .setKeyPemBytes(record.getIssued().getKey());
    }

    /**
     * Returns the tokens of the open orders; nothing if an earlier release has opened one without storing its token.
     */
    public static Optional<AcmeTokens> acmeTokens(ClusterState state) {
        List<AcmeOrder> orders = state.proxyCertificates().values().stream()
                .map(ProxyCertificate::getAttempt)
                .filter(CertificateAttempt::hasOrder)
                .map(CertificateAttempt::getOrder)
                .toList();
        List<String> tokens = orders.stream()
                .map(AcmeOrder::getHttpToken)
                .filter(token -> !token.isEmpty())
                .toList();
        return orders.stream().allMatch(AcmeOrder::hasHttpToken)
                ? Optional.of(AcmeTokens.newBuilder().addAllTokens(tokens).build())
                : Optional.empty();
    }

    public static String acmeThumbprint(ClusterState state) {
        ProxyIssuers issuers = CertificateSources.issuers(state);
        return issuers.hasAcme() ? issuers.getAccount().getThumbprint() : "";
    }
}
