package io.skep.control.cluster;

import io.skep.control.model.ProtoTimes;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import java.io.IOException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;

/** Computes when a node's certificate expires, after which it no longer needs to be blacklisted. */
public final class NodeCertificateExpiry {
    public static final Duration CERTIFICATE_EXPIRY_DEFAULT = Duration.ofDays(90);

    private NodeCertificateExpiry() {}

    /** Returns the expiry of the node's certificate, or the latest possible expiry if it cannot be parsed. */
    public static Instant of(Node node, Cluster cluster, Instant now) {
        if (!node.getCertificate().getCertificate().isEmpty()) {
            try (var in = node.getCertificate().getCertificate().newInput()) {
                X509Certificate leaf = (X509Certificate)
                        CertificateFactory.getInstance("X.509").generateCertificate(in);
                return leaf.getNotAfter().toInstant();
            } catch (CertificateException | IOException e) {
                return latest(cluster, now);
            }
        }
        return latest(cluster, now);
    }

    private static Instant latest(Cluster cluster, Instant now) {
        Duration expiry = ProtoTimes.duration(cluster.getSpec().getCaConfig().getNodeCertExpiry());
        return now.plus(expiry.isPositive() ? expiry : CERTIFICATE_EXPIRY_DEFAULT);
    }
}
