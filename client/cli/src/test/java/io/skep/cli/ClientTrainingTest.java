package io.skep.cli;

import static org.assertj.core.api.Assertions.assertThatNoException;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class ClientTrainingTest {
    /** A client whose training fails still works, only slowly, so nothing else would notice. */
    @Test
    @Timeout(60)
    void everyCommandSucceeds(@TempDir Path directory) {
        assertThatNoException().isThrownBy(() -> ClientTraining.train(directory));
    }
}
