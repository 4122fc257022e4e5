package io.skep.apitypes.cluster;

import java.util.List;

/**
 * Where a changed setting is not yet in effect.
 *
 * @param pending the nodes that have not confirmed it
 * @param certificates the names that still wait for a certificate, such as from an ACME order
 */
public record PendingChange(List<Node> pending, List<Certificate> certificates) {
    /**
     * A node that has not confirmed a setting.
     *
     * @param node its name
     * @param reason why it has not
     * @param code the same for programs
     */
    public record Node(String node, String reason, Code code) {}

    /**
     * A name without its certificate.
     *
     * @param name the host name
     * @param reason what it waits for
     * @param code the same for programs
     */
    public record Certificate(String name, String reason, Code code) {}

    /** Why a change is pending. */
    public enum Code {
        /** The node has not applied the setting yet. */
        APPLYING,
        /** The node failed to apply the setting, or the last attempt to get the certificate failed. */
        FAILED,
        /** The node is down. */
        NODE_DOWN,
        /** The node is not responding. */
        NODE_UNREACHABLE,
        /** The leader has not issued the certificate yet. */
        ISSUING,
        /** The certificate is being ordered from the ACME CA. */
        ORDERING,
        /** The peer sent no code, or one of a newer release. */
        UNKNOWN
    }
}
