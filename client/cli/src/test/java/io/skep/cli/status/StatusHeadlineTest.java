package io.skep.cli.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.StatusEntry;
import org.junit.jupiter.api.Test;

final class StatusHeadlineTest {
    @Test
    void aNoticeAboutTheClusterHasNoEmptySubject() {
        Finding notice = Finding.of(FindingCode.REBOOT_IN_PROGRESS, "a reboot of the hosts is in progress");
        assertThat(StatusCommand.headline(StatusEntry.of(notice)))
                .isEqualTo("NOTICE    a reboot of the hosts is in progress [reboot_in_progress]");
    }
}
