package io.skep.control.network.certificate;

import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.CertificateSource;
import io.skep.wire.ProxyCertificate;
import java.util.Map;
import java.util.TreeMap;

/** Why a name of the proxy does not have the certificate that it should have. */
public enum CertificateWait {
    /** Takes the leader only a moment: the source is the private CA or a secret. */
    ISSUING("the leader has not issued it yet"),
    ORDERING("it is being ordered from the ACME CA"),
    FAILED("the last attempt to get it failed");

    private final String reason;

    CertificateWait(String reason) {
        this.reason = reason;
    }

    public String reason() {
        return reason;
    }

    /** Returns the names that wait for a certificate, sorted. A name without a source waits for none. */
    public static Map<String, CertificateWait> byName(ClusterState state) {
        RouteTable routes = RouteTable.of(state);
        CertificateSources sources = new CertificateSources(state, routes);
        Map<String, CertificateWait> waits = new TreeMap<>();
        for (String host : sources.names()) {
            CertificateNeed need = sources.need(host);
            ProxyCertificate record = sources.record(need.name());
            CertificateSource.Type source = need.source().getType();
            if (source != CertificateSource.Type.NONE && !need.isMetBy(record)) {
                CertificateWait usual = source == CertificateSource.Type.ACME ? ORDERING : ISSUING;
                waits.put(host, need.attempt(record).hasFailure() ? FAILED : usual);
            }
        }
        return waits;
    }
}
