package io.skep.control.explain;

import io.skep.control.explain.Explanation.Hint;
import io.skep.store.ClusterState;
import java.time.Instant;
import java.util.List;

/** Describes the certificates of the proxy's names. */
public final class CertificateFindings {
    /**
     * The certificate of one name.
     *
     * @param summary its issuer and expiry, or the progress of its order
     * @param problem why it needs attention, or empty
     */
    public record Report(String summary, String problem, List<Hint> hints) {}

    public CertificateFindings(ClusterState state, Instant now) {}

    public Report of(String host) {
        return new Report("none", "", List.of());
    }
}
