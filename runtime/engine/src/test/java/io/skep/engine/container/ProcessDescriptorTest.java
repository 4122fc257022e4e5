package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.Test;

final class ProcessDescriptorTest {
    @Test
    void signalsOnlyTheOriginalProcess() throws Exception {
        Process sleeping = new ProcessBuilder("sleep", "1000000").start();
        int pid = Math.toIntExact(sleeping.pid());
        String group = Files.readAllLines(Path.of("/proc", Integer.toString(pid), "cgroup"))
                .getFirst();
        try (ProcessDescriptor process = Objects.requireNonNull(ProcessDescriptor.of(pid, group))) {
            assertThat(process.signal(SignalNames.TERM)).isTrue();
            assertThat(sleeping.waitFor()).isEqualTo(128 + SignalNames.TERM);
            assertThat(process.signal(SignalNames.TERM)).isFalse();
        }
        assertThat(ProcessDescriptor.of(pid, group)).isNull();
    }

    @Test
    void rejectsProcessOfAnotherContainer() throws Exception {
        Process sleeping = new ProcessBuilder("sleep", "1000000").start();
        try {
            assertThat(ProcessDescriptor.of(Math.toIntExact(sleeping.pid()), "0123456789abcdef"))
                    .isNull();
        } finally {
            sleeping.destroyForcibly();
        }
    }
}
