package io.skep.backup.restic;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** The causes are as restic 0.14.0 and 0.18.1 print them. */
final class ResticErrorsTest {
    private static ResticException failure(int exitCode, String output) {
        ResticErrors errors = new ResticErrors(List.of("hunter2"));
        output.lines().forEach(errors::add);
        return errors.failure(exitCode);
    }

    @Test
    void aLockIsFoundAmongOtherLines() {
        ResticException failure = failure(1, """
                subprocess ssh: Welcome
                subprocess ssh: Warning: this host is monitored
                unable to create lock in backend: repository is already locked exclusively by PID 7 on oak by root
                lock was created at 2026-03-01 04:59:59 (2.8s ago)
                storage ID f74567a0
                the `unlock` command can be used to remove stale locks
                subprocess ssh: Connection closed
                """);
        assertThat(failure.isLocked()).isTrue();
        assertThat(failure).hasMessageContaining("already locked");
    }

    @Test
    void exitCodesDecideWhateverTheText() {
        assertThat(failure(10, "").isRepositoryMissing()).isTrue();
        assertThat(failure(11, "").isLocked()).isTrue();
        assertThat(failure(12, "").isWrongPassword()).isTrue();
        assertThat(failure(3, "error: open _data/repository is already locked: permission denied")
                        .isLocked())
                .isFalse();
    }

    @Test
    void jsonIsShownAsText() {
        assertThat(failure(10, """
                {"message_type":"exit_error","code":10,"message":"Fatal: repository does not exist\\n/hunter2"}
                {not JSON
                """)).hasMessage("restic: repository does not exist /(hidden) {not JSON");
    }

    @Test
    void aBannerOrARetriedUploadIsNoErrorAboutAFile() {
        ResticErrors errors = new ResticErrors(List.of());
        errors.add("subprocess ssh: Welcome to the NAS");
        errors.add("Save(<data/0123456789>) returned error, retrying after 552ms: connection lost");
        errors.add("error: lstat /srv/app/file: no such file or directory");
        assertThat(errors.onlyVanishedFiles()).isTrue();
        errors.add("error: read /srv/app/other: input/output error");
        assertThat(errors.onlyVanishedFiles()).isFalse();
    }
}
