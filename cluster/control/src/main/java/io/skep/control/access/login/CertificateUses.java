package io.skep.control.access.login;

import com.google.protobuf.Timestamp;
import io.skep.common.Times;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.wire.DashboardLogin;
import io.skep.wire.UserCertificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Decides when the use of a user's certificate is stored: at most once an hour. It goes into the user's record, because
 * a write to the cluster object would make the same client's {@code docker swarm update} fail as out of sequence.
 */
public final class CertificateUses {
    private static final Duration RESOLUTION = Duration.ofHours(1);

    private CertificateUses() {}

    /** Returns the user's record with this use; nothing if there is no need to store it. */
    public static Optional<DashboardLogin> after(ClusterState state, String fingerprint, Instant now) {
        List<UserCertificate> issued = Lookups.requireCluster(state).getAccess().getIssuedList();
        UserCertificate certificate = issued.stream()
                .filter(each -> each.getFingerprint().equals(fingerprint))
                .findAny()
                .orElse(null);
        if (certificate == null) {
            return Optional.empty();
        }
        DashboardLogin record = Person.record(state, certificate.getUser());
        Map<String, Timestamp> uses = new TreeMap<>(record.getCertificateUsesMap());
        Timestamp last = uses.put(UserCredential.idOf(certificate), Times.of(now));
        if (last != null && Duration.between(Times.of(last), now).abs().compareTo(RESOLUTION) < 0) {
            return Optional.empty();
        }
        uses.keySet().retainAll(issued.stream().map(UserCredential::idOf).collect(Collectors.toSet()));
        return Optional.of(record.toBuilder()
                .clearCertificateUses()
                .putAllCertificateUses(uses)
                .build());
    }
}
