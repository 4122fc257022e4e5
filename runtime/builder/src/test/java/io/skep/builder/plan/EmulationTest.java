package io.skep.builder.plan;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests emulator detection with the binfmt_misc entries of Debian's packages on Linux 6.1. */
class EmulationTest {
    @Test
    void detectsOnlyEnabledEmulators(@TempDir Path handlers) throws Exception {
        String text = """
                interpreter /usr/libexec/qemu-binfmt/aarch64-binfmt-P
                flags: POCF
                offset 0
                magic 7f454c460201010000000000000000000200b700
                mask ffffffffffffff00fffffffffffffffffeffffff
                """;
        Files.writeString(handlers.resolve("status"), "enabled\n");
        assertThat(Emulation.emulatedArchitectures(handlers)).isEmpty();
        Files.writeString(handlers.resolve("any-name"), "enabled\n" + text);
        assertThat(Emulation.emulatedArchitectures(handlers)).containsExactly("arm64");
        Files.writeString(handlers.resolve("any-name"), "disabled\n" + text);
        assertThat(Emulation.emulatedArchitectures(handlers)).isEmpty();
        assertThat(Emulation.emulatedArchitectures(handlers.resolve("none"))).isEmpty();
    }
}
