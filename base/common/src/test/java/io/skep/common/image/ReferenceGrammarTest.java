package io.skep.common.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("parser")
class ReferenceGrammarTest {
    private static final String DIGEST = "sha256:" + "0a".repeat(32);

    @ParameterizedTest
    @ValueSource(
            strings = {
                "nginx",
                "nginx:1.27-alpine",
                "team/app",
                "a__b/c.d/e---f",
                "localhost/app",
                "localhost:5000/app:Tag_1",
                "registry.example.com/team/app",
                "Registry.Example.COM:443/app",
                "[2001:db8::1]:5000/app",
                "10.0.0.1:5000/app",
                "app:latest"
            })
    void acceptsValidReferences(String name) {
        assertThat(ReferenceGrammar.isValid(name)).isTrue();
        assertThat(ReferenceGrammar.isValid(name + "@" + DIGEST)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                " ",
                "App",
                "team/App",
                "a b",
                "app:",
                "app:-1",
                "app@sha256:abc",
                "app@",
                "/app",
                "app/",
                "a//b",
                "a___b",
                "-app",
                "http://host/app",
                "registry_with_underscore.com/App",
                "nginx:1:2"
            })
    void rejectsInvalidReferences(String name) {
        assertThat(ReferenceGrammar.isValid(name)).isFalse();
    }

    @Test
    void rejectsImageIds() {
        assertThat(ReferenceGrammar.isValid("0a".repeat(32))).isFalse();
    }

    @Test
    void handlesLongNamesQuickly() {
        assertTimeoutPreemptively(Duration.ofSeconds(60), () -> {
            assertThat(ReferenceGrammar.isValid("a".repeat(256))).isFalse();
            assertThat(ReferenceGrammar.isValid("a-".repeat(127) + "_")).isFalse();
            assertThat(ReferenceGrammar.isValid("a".repeat(1 << 20) + "!")).isFalse();
            assertThat(ReferenceGrammar.isValid("a@" + "a-".repeat(1 << 20))).isFalse();
            assertThat(ReferenceGrammar.isValid("a.".repeat(127) + "!/b")).isFalse();
        });
    }

    @Property
    void neverThrows(@From("names") String text) {
        boolean valid = ReferenceGrammar.isValid(text);
        if (text.indexOf('@') < 0) {
            assertThat(ReferenceGrammar.isValid(text + "@" + DIGEST)).isEqualTo(valid);
        }
        if (valid) {
            assertThat(text).matches("[\\w.:/@\\[\\]-]+").doesNotContain("//").doesNotEndWith("/");
        }
    }

    Generator<String> names() {
        return Generators.of("a", "B", "1", ".", "-", "_", "/", ":", "@", "[::1]", DIGEST, "localhost", " ", "\u00e9")
                .joined(0, 9);
    }
}
