package io.skep.image.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("parser")
final class ReferencePropertiesTest {
    Generator<String> names() {
        return Generators.of(
                        "docker.io",
                        "index.docker.io",
                        "library",
                        "/",
                        ":",
                        "@",
                        "sha256:",
                        "ab".repeat(32),
                        "a",
                        "B",
                        "1",
                        ".",
                        "-",
                        "_",
                        "[",
                        "]",
                        "localhost",
                        "::1",
                        " ",
                        "\u00e9")
                .joined(0, 9);
    }

    @Property
    void roundTripsOrRejectsAnyText(@From("names") String text) {
        Reference reference;
        try {
            reference = Reference.parse(text);
        } catch (IllegalArgumentException e) {
            if (e.toString().endsWith("must not be more than 255 characters")) {
                assertThat("docker.io/library/" + text).hasSizeGreaterThan(255);
            } else {
                assertThat(e.getMessage()).startsWith("invalid re");
            }
            return;
        }
        assertThat(Reference.parse(reference.canonical()).canonical()).isEqualTo(reference.canonical());
        assertThat(Reference.parse(reference.familiar()).canonical()).isEqualTo(reference.canonical());
    }

    @Test
    void rejectsLongNameBeforeMatching() {
        for (String piece : new String[] {"a.", "a-", "a/", "a"}) {
            String text = piece.repeat(1_000_000) + "a";
            assertThatThrownBy(() -> Reference.parse(text))
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessage("repository name must not be more than 255 characters");
        }
    }
}
