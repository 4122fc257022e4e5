package io.skep.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.provision.host.ReplicationFacts;
import io.skep.provision.host.ReplicationFacts.Drawback;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ReplicationFindingsTest {
    @ParameterizedTest
    @CsvSource({"false, NOTICE", "true, WARNING"})
    void warnsOnlyOnAHostWithAReplica(boolean hasReplicas, Severity level) {
        List<Finding> findings =
                ReplicationFindings.of(new ReplicationFacts(List.of(Drawback.NO_MODULE, Drawback.WIFI), hasReplicas));

        assertThat(findings).map(Finding::severity).containsExactly(level, level);
        assertThat(findings.getFirst())
                .extracting(DoctorFindings::line)
                .asString()
                .contains("DRBD 8.4, which the kernel lacks", "linux-modules-extra");
        assertThat(findings.getLast())
                .extracting(DoctorFindings::line)
                .asString()
                .contains("Wi-Fi");
        assertThat(ReplicationFindings.of(new ReplicationFacts(List.of(), hasReplicas)))
                .map(Finding::severity)
                .containsExactly(Severity.NOTICE);
    }
}
