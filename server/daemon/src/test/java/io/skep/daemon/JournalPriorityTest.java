package io.skep.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.tinylog.Level;

class JournalPriorityTest {
    @Test
    void everyLineOfAStackTraceHasThePriority() {
        assertThat(JournalPriority.prefixed(Level.ERROR, "failed\n\tat here\n")).isEqualTo("<3>failed\n<3>\tat here\n");
    }

    @Test
    void aRedirectedStreamIsNotTheJournal(@TempDir Path directory) throws Exception {
        Path journal = Files.createFile(directory.resolve("journal"));
        String variable = TestProcess.run("stat", "--format=%d:%i", journal.toString())
                .output()
                .strip();
        assertThat(JournalPriority.isJournal(variable, journal)).isTrue();
        assertThat(JournalPriority.isJournal(variable, Files.createFile(directory.resolve("log"))))
                .isFalse();
        assertThat(JournalPriority.isJournal(null, journal)).isFalse();
    }
}
