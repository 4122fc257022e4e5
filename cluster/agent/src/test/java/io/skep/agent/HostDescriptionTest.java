package io.skep.agent;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class HostDescriptionTest {
    private static final String ARCHITECTURE = "skep.architecture";

    @AfterEach
    void forget() {
        System.clearProperty(ARCHITECTURE);
    }

    @Test
    void reportsEmulatedArchitecture() {
        assertThat(architecture()).isEqualTo(System.getProperty("os.arch").replace("amd64", "x86_64"));
        System.setProperty(ARCHITECTURE, "aarch64");
        assertThat(architecture()).isEqualTo("aarch64");
    }

    private static String architecture() {
        return new HostDescription("", Map.of(), List.of(), List.of())
                .get()
                .getPlatform()
                .getArchitecture();
    }
}
