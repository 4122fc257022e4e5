package io.skep.common;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;
import org.jspecify.annotations.Nullable;

@Tag("parser")
class JsonTreeTest {
    private static final String SAMPLE =
            "{\"Image\": \"bb\", \"Env\": [\"A=\\u00e9\\n\", null], \"HostConfig\": {\"Memory\": -1.5e3, \"Init\": true}}";

    private static @Nullable Object read(String text) throws IOException {
        return JsonTree.read(text.getBytes(StandardCharsets.UTF_8));
    }

    @Example
    void parsesValues() throws IOException {
        assertThat(read(" {\"a\":[1e2,-0.5,true,false,null,{},[]],\"b\":\"\",\"b\":\"last\"}\r\n\t"))
                .isEqualTo(Map.of(
                        "a",
                        Arrays.asList(
                                new BigDecimal("1e2"), new BigDecimal("-0.5"), true, false, null, Map.of(), List.of()),
                        "b",
                        "last"));
    }

    @Example
    void parsesLongStrings() throws IOException {
        String plain = "a".repeat(3_000_000);
        assertThat(read("\"" + plain + "\"")).isEqualTo(plain);
        assertThat(read("\"\\n" + plain + "\\n\"")).isEqualTo("\n" + plain + "\n");
    }

    @Example
    void replacesInvalidUnicode() throws IOException {
        assertThat(read("\"\\ud83d\\udc1d\\b\\/\"")).isEqualTo("\ud83d\udc1d\b/");
        assertThat(read("\"\\ud83d\"")).isEqualTo("\ufffd");
        assertThat(read("\"\\ud83d\\n\\udc1d\"")).isEqualTo("\ufffd\n\ufffd");
        assertThat(read("\"\\ud83d\\u0041\"")).isEqualTo("\ufffdA");
        assertThat(JsonTree.read(new byte[] {'"', (byte) 0xfc, '"'})).isEqualTo("\ufffd");
    }

    @Example
    void reportsSyntaxErrors() {
        Map.ofEntries(
                        Map.entry("", "invalid JSON at byte 0: expected a value"),
                        Map.entry("nonsense", "invalid JSON at byte 1: expected a value"),
                        Map.entry("{'a':1}", "invalid JSON at byte 1: expected a field name"),
                        Map.entry("{\"a\" 1}", "invalid JSON at byte 5: expected ':'"),
                        Map.entry("{\"a\":1,}", "invalid JSON at byte 7: expected a field name"),
                        Map.entry("{\"a\":1", "invalid JSON at byte 6: expected ',' or '}'"),
                        Map.entry("[1 2]", "invalid JSON at byte 3: expected ',' or ']'"),
                        Map.entry("\"a\nb\"", "invalid JSON at byte 2: unterminated string"),
                        Map.entry("\"\\x\"", "invalid JSON at byte 2: invalid escape sequence"),
                        Map.entry("\"\\u12\"", "invalid JSON at byte 5: expected four hexadecimal digits"),
                        Map.entry("-", "invalid JSON at byte 1: expected a digit"),
                        Map.entry("1e99999999999", "invalid JSON at byte 13: exponent out of range"),
                        Map.entry("01", "unexpected content after JSON"),
                        Map.entry("{} {}", "unexpected content after JSON"))
                .forEach((text, message) -> assertThatThrownBy(() -> read(text))
                        .as(text)
                        .isInstanceOf(IOException.class)
                        .hasMessage(message));
        assertThatThrownBy(() -> read("[".repeat(1_000_000))).hasMessageContaining("nesting exceeds 64 levels");
        assertThatThrownBy(() -> read("1".repeat(1_000_000))).hasMessageContaining("longer than 1000 characters");
    }

    @Property(tries = 2000, seed = "1")
    void parsesOrRejectsCorruptedJson(@ForAll("damaged") String text) {
        readsOrRefuses(text.getBytes(StandardCharsets.UTF_8));
    }

    @Property(tries = 1000, seed = "1")
    void parsesOrRejectsArbitraryBytes(@ForAll byte[] bytes) {
        readsOrRefuses(bytes);
    }

    private static void readsOrRefuses(byte[] bytes) {
        try {
            JsonTree.read(bytes);
        } catch (IOException refusal) {
            assertThat(refusal).hasMessageContaining("JSON");
        }
    }

    /** Replaces a random part of the sample. */
    @Provide
    Arbitrary<String> damaged() {
        Arbitrary<Integer> places = Arbitraries.integers().between(0, SAMPLE.length());
        Arbitrary<String> pieces = Arbitraries.strings()
                .withChars("{}[]\",:\\u0123d89.eE+-truefalsn \n\u0000")
                .ofMaxLength(4);
        return Combinators.combine(places, places, pieces)
                .as((a, b, piece) -> SAMPLE.substring(0, Math.min(a, b)) + piece + SAMPLE.substring(Math.max(a, b)));
    }
}
