package io.skep.control.status.explain;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.x509.Certificates;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The expiry of a certificate in the cluster state.
 *
 * @param warnFrom the time at which warnings start
 */
public record SwarmCertificate(Instant expiry, Instant warnFrom) {
    private static final Duration CA_WARNING = Duration.ofDays(30);

    /** Returns the root CA's certificate, or null if the state lacks it. */
    public static @Nullable SwarmCertificate ofRoot(ClusterState state) {
        Cluster cluster = state.cluster();
        X509Certificate root =
                cluster == null ? null : first(cluster.getRootCa().getCaCert());
        if (root == null) {
            return null;
        }
        Instant expiry = root.getNotAfter().toInstant();
        return new SwarmCertificate(expiry, expiry.minus(CA_WARNING));
    }

    /** Returns the certificate last issued to a node, or null. Nodes renew by 80% of its life, so 90% is overdue. */
    public static @Nullable SwarmCertificate of(Node node) {
        X509Certificate leaf = first(node.getCertificate().getCertificate());
        if (leaf == null) {
            return null;
        }
        Instant expiry = leaf.getNotAfter().toInstant();
        Duration life = Duration.between(leaf.getNotBefore().toInstant(), expiry);
        return new SwarmCertificate(expiry, expiry.minus(life.dividedBy(10)));
    }

    public boolean isExpiring(Instant now) {
        return now.isAfter(warnFrom);
    }

    private static @Nullable X509Certificate first(ByteString pem) {
        try {
            return pem.isEmpty()
                    ? null
                    : Certificates.parse(pem, "the cluster state").getFirst();
        } catch (CredentialException _) {
            return null;
        }
    }
}
