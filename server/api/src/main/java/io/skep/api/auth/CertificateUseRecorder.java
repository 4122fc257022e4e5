package io.skep.api.auth;

import io.skep.control.access.login.CertificateUses;
import io.skep.control.model.CommandException;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.wire.Command;
import io.skep.wire.UpdateAccess;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the last use of users' certificates in the background, so that no request waits for a quorum. It looks at each
 * of the last {@value #CERTIFICATES_MAX} certificates at most once a minute. Thread-safe.
 */
final class CertificateUseRecorder {
    private static final Logger LOG = LoggerFactory.getLogger(CertificateUseRecorder.class);
    private static final Duration CHECK_INTERVAL = Duration.ofMinutes(1);
    private static final int CERTIFICATES_MAX = 1000;

    private final SwarmNode node;
    private final Map<String, Long> checkedNanos = new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Long> eldest) {
            return size() > CERTIFICATES_MAX;
        }
    };

    CertificateUseRecorder(SwarmNode node) {
        this.node = node;
    }

    void used(String fingerprint) {
        ClusterAccess cluster = node.cluster();
        if (cluster != null && !fingerprint.isEmpty() && node.access().getIssuedCount() > 0 && isDue(fingerprint)) {
            Thread.ofVirtual().name("certificate-use").start(() -> store(cluster, fingerprint));
        }
    }

    private synchronized boolean isDue(String fingerprint) {
        long now = System.nanoTime();
        Long last = checkedNanos.get(fingerprint);
        if (last != null && now - last < CHECK_INTERVAL.toNanos()) {
            return false;
        }
        checkedNanos.put(fingerprint, now);
        return true;
    }

    private static void store(ClusterAccess cluster, String fingerprint) {
        try {
            if (CertificateUses.after(cluster.lastKnownState(), fingerprint, cluster.now())
                    .isPresent()) {
                var _ = cluster.execute(Command.newBuilder()
                        .setRequestId(UUID.randomUUID().toString())
                        .setUpdateAccess(UpdateAccess.newBuilder().setUsedCertificate(fingerprint))
                        .build());
            }
        } catch (CommandException e) {
            LOG.debug("api: failed to store the use of a certificate: {}", e.getMessage());
        }
    }
}
