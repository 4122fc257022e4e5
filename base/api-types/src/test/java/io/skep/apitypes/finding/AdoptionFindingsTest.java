package io.skep.apitypes.finding;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class AdoptionFindingsTest {
    @Test
    void aCodeAppliesOnlyToTheNextFinding() {
        Finding fips = AdoptionFindings.blocker(FindingCode.ADOPTION_FIPS, "FIPS mode");

        assertThat(AdoptionFindings.encode(fips).lines())
                .as("the line that older clients read")
                .contains("blocker: FIPS mode");
        assertThat(AdoptionFindings.decode(
                        AdoptionFindings.encode(fips) + "\nnoise\nwarning: older\ncode: later\nnote: newer\n"))
                .containsExactly(
                        fips,
                        AdoptionFindings.warning(FindingCode.UNKNOWN, "older"),
                        AdoptionFindings.note(FindingCode.UNKNOWN, "newer"));
    }
}
