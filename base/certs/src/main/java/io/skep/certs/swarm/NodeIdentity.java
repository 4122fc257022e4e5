package io.skep.certs.swarm;

import io.skep.certs.CredentialException;
import io.skep.certs.x509.Certificates;
import io.skep.wire.NodeRole;
import java.security.cert.X509Certificate;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.ASN1String;
import org.bouncycastle.asn1.x500.AttributeTypeAndValue;
import org.bouncycastle.asn1.x500.RDN;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.style.BCStyle;

/**
 * The identity in a node certificate: the common name is the node ID, the organizational unit the role, and the
 * organization the cluster ID.
 */
public record NodeIdentity(String nodeId, NodeRole role, String clusterId) {
    /** The TLS server name that a joined node expects of any manager. */
    public static final String MANAGER_NAME = "swarm-manager";

    /** The TLS server name that a node without a certificate expects of a manager. */
    public static final String CA_NAME = "swarm-ca";

    private static final String WORKER_NAME = "swarm-worker";

    public NodeIdentity {
        if (nodeId.isEmpty() || clusterId.isEmpty()) {
            throw new IllegalArgumentException("a node identity requires a node ID and a cluster ID");
        }
        roleName(role);
    }

    /** Parses the subject, which must have all three attributes. Verification is left to the trust manager. */
    public static NodeIdentity of(X509Certificate certificate) throws CredentialException {
        String what = "certificate " + Certificates.name(certificate);
        X500Name subject;
        try {
            subject = X500Name.getInstance(certificate.getSubjectX500Principal().getEncoded());
        } catch (IllegalArgumentException e) {
            throw new CredentialException(what + " has a malformed subject", e);
        }
        String nodeId = attribute(subject, BCStyle.CN, "common name (node ID)", what);
        String unit = attribute(subject, BCStyle.OU, "organizational unit (role)", what);
        String clusterId = attribute(subject, BCStyle.O, "organization (cluster ID)", what);
        NodeRole role = switch (unit) {
            case MANAGER_NAME -> NodeRole.MANAGER;
            case WORKER_NAME -> NodeRole.WORKER;
            default -> throw new CredentialException(what + " has an unknown node role: " + unit);
        };
        return new NodeIdentity(nodeId, role, clusterId);
    }

    private static String attribute(X500Name subject, ASN1ObjectIdentifier type, String meaning, String what)
            throws CredentialException {
        RDN[] found = subject.getRDNs(type);
        if (found.length > 0) {
            for (AttributeTypeAndValue value : found[0].getTypesAndValues()) {
                if (value.getType().equals(type)
                        && value.getValue() instanceof ASN1String text
                        && !text.getString().isEmpty()) {
                    return text.getString();
                }
            }
        }
        throw new CredentialException(what + " is not a node certificate: it has no " + meaning);
    }

    /** Returns the role's name in certificates: {@code swarm-manager} or {@code swarm-worker}. */
    public String roleName() {
        return roleName(role);
    }

    private static String roleName(NodeRole role) {
        return switch (role) {
            case MANAGER -> MANAGER_NAME;
            case WORKER -> WORKER_NAME;
            case UNRECOGNIZED -> throw new IllegalArgumentException("invalid node role: expected manager or worker");
        };
    }

    public boolean isManager() {
        return role == NodeRole.MANAGER;
    }
}
