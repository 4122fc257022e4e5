package io.skep.build;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests emulator detection with the binfmt_misc entries of Debian's packages on Linux 6.1. */
class EmulationTest {
    @Test
    void anEmulatorCountsWhileItIsEnabled(@TempDir Path handlers) throws Exception {
        String text = """
                interpreter /usr/libexec/qemu-binfmt/aarch64-binfmt-P
                flags: POCF
                offset 0
                magic 7f454c460201010000000000000000000200b700
                mask ffffffffffffff00fffffffffffffffffeffffff
                """;
        Files.writeString(handlers.resolve("status"), "enabled\n");
        assertThat(Emulation.emulated(handlers)).isEmpty();
        Files.writeString(handlers.resolve("any-name"), "enabled\n" + text);
        assertThat(Emulation.emulated(handlers)).containsExactly("arm64");
        Files.writeString(handlers.resolve("any-name"), "disabled\n" + text);
        assertThat(Emulation.emulated(handlers)).isEmpty();
        assertThat(Emulation.emulated(handlers.resolve("none"))).isEmpty();
    }
}
