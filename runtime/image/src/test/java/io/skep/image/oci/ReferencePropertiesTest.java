package io.skep.image.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;

@Tag("parser")
final class ReferencePropertiesTest {
    @Provide
    Arbitrary<String> names() {
        return Arbitraries.of(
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
                .list()
                .ofMaxSize(9)
                .map(pieces -> String.join("", pieces));
    }

    @Property(seed = "1")
    void roundTripsOrRejectsAnyText(@ForAll("names") String text) {
        Reference reference;
        try {
            reference = Reference.parse(text);
        } catch (IllegalArgumentException e) {
            assertThat(e.getMessage()).startsWith("invalid re");
            return;
        }
        assertThat(Reference.parse(reference.canonical()).canonical()).isEqualTo(reference.canonical());
        assertThat(Reference.parse(reference.familiar()).canonical()).isEqualTo(reference.canonical());
    }

    @Example
    void rejectsLongNameBeforeMatching() {
        for (String piece : new String[] {"a.", "a-", "a/", "a"}) {
            String text = piece.repeat(1_000_000) + "a";
            assertThatThrownBy(() -> Reference.parse(text))
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessage("repository name must not be more than 255 characters");
        }
    }
}
