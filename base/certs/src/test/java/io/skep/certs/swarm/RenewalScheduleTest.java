package io.skep.certs.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.certs.x509.Certificates;
import io.skep.property.Between;
import io.skep.property.Property;
import io.skep.wire.NodeRole;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Random;

class RenewalScheduleTest {
    private static final Instant NOW = Instant.parse("2026-03-01T12:00:00Z");
    private static final RootCertificateAuthority AUTHORITY = RootCertificateAuthority.create(NOW);
    private static final CertificateRequest REQUEST = CertificateRequest.generate();

    @Property(tries = 100)
    void renewsBetweenHalfAndFourFifthsOfValidity(@Between(min = 3600, max = 20_000_000) long seconds, long seed)
            throws Exception {
        X509Certificate leaf = Certificates.parse(
                        AUTHORITY.sign(
                                REQUEST.pem(),
                                new NodeIdentity("n", NodeRole.WORKER, "c"),
                                Duration.ofSeconds(seconds),
                                NOW),
                        "test")
                .getFirst();
        Instant start = leaf.getNotBefore().toInstant();
        Duration life = Duration.between(start, leaf.getNotAfter().toInstant());

        Duration age = Duration.between(start, RenewalSchedule.next(leaf, new Random(seed)));

        assertThat(age)
                .isBetween(
                        life.dividedBy(2).minusSeconds(1), life.multipliedBy(4).dividedBy(5));
    }

    @Property
    void backsOffUpToOneHour(@Between(max = Integer.MAX_VALUE) int failures, long seed) {
        Duration delay = RenewalSchedule.retryDelay(failures, new Random(seed));

        assertThat(delay).isBetween(Duration.ZERO, Duration.ofHours(1));
        if (failures < 5) {
            assertThat(delay).isLessThan(Duration.ofSeconds(5 + 5L * (1 << failures)));
        }
    }
}
