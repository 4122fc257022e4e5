package io.skep.compose.commit;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class NodePlatformsTest {
    @Test
    void onlyReadySkepNodesBuild() {
        NodePlatforms platforms = NodePlatforms.of(List.of(
                node("linux", "x86_64", "ready", true),
                node("linux", "x86_64", "down", true),
                node("linux", "aarch64", "down", true),
                node("linux", "armv7l", "ready", false),
                node("windows", "x86_64", "ready", false),
                JsonView.EMPTY));
        assertThat(platforms.all()).containsExactly("linux/amd64", "linux/arm/v7", "linux/arm64");
        assertThat(platforms.buildable()).containsExactly("linux/amd64");
    }

    private static JsonView node(String os, String architecture, String state, boolean skep) {
        return new JsonView(Map.of(
                "Spec",
                Map.of("Availability", "active"),
                "Status",
                Map.of("State", state),
                "Description",
                Map.of(
                        "Platform",
                        Map.of("OS", os, "Architecture", architecture),
                        "Engine",
                        Map.of("Labels", skep ? Map.of("io.skep.version", "1") : Map.of()))));
    }
}
