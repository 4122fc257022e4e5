package io.skep.api.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.ApiException;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class FiltersTest {
    private static boolean matches(String pattern, String name) {
        return new Filters(Map.of("name", Set.of(pattern))).matchesPattern("name", name);
    }

    @Test
    void namesAreSearchedForPatterns() {
        assertThat(matches("eb", "web_1")).isTrue();
        assertThat(matches("^web_[0-9]+$", "web_1")).isTrue();
        assertThat(matches("^web_[0-9]+$", "web_1x")).isFalse();
        assertThat(matches("WEB", "web_1")).isFalse();
        assertThat(new Filters(Map.of()).matchesPattern("name", "web_1")).isTrue();
    }

    @Test
    void invalidPatternMatchesLiterally() {
        assertThat(matches("a[0-9", "a1")).isFalse();
        assertThat(matches("a[0-9", "a[0-9")).isTrue();
    }

    @Test
    void rejectsCatastrophicPattern() {
        assertThatThrownBy(() -> matches("x*".repeat(8) + "y", "x".repeat(60)))
                .isInstanceOf(ApiException.class)
                .hasMessageContaining("pattern is too expensive");
    }
}
