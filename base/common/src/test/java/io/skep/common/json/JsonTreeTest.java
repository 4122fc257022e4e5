package io.skep.common.json;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("parser")
class JsonTreeTest {
    private static final String SAMPLE =
            "{\"Image\": \"bb\", \"Env\": [\"A=\\u00e9\\n\", null], \"HostConfig\": {\"Memory\": -1.5e3, \"Init\": true}}";

    private static final String NO_VALUE = "expected a value or key, with text in double quotes and no comments";
    private static final String NO_ESCAPE = "invalid escape sequence; write a backslash as \\\\";

    private static @Nullable Object read(String text) throws IOException {
        return JsonTree.read(text.getBytes(StandardCharsets.UTF_8));
    }

    @Test
    void parsesValues() throws IOException {
        assertThat(read(" {\"a\":[1e2,-0.5,true,false,null,{},[]],\"b\":\"\",\"b\":\"last\"}\r\n\t"))
                .isEqualTo(Map.of(
                        "a",
                        Arrays.asList(
                                new BigDecimal("1e2"), new BigDecimal("-0.5"), true, false, null, Map.of(), List.of()),
                        "b",
                        "last"));
    }

    @Test
    void parsesLongStrings() throws IOException {
        String plain = "a".repeat(3_000_000);
        assertThat(read("\"" + plain + "\"")).isEqualTo(plain);
        assertThat(read("\"\\n" + plain + "\\n\"")).isEqualTo("\n" + plain + "\n");
    }

    @Test
    void replacesInvalidUnicode() throws IOException {
        assertThat(read("\"\\ud83d\\udc1d\\b\\/\"")).isEqualTo("\ud83d\udc1d\b/");
        assertThat(read("\"\\ud83d\"")).isEqualTo("\ufffd");
        assertThat(read("\"\\ud83d\\n\\udc1d\"")).isEqualTo("\ufffd\n\ufffd");
        assertThat(read("\"\\ud83d\\u0041\"")).isEqualTo("\ufffdA");
        assertThat(read("\"\\\\ud83d\\uDCFC\"")).isEqualTo("\\ud83d\ufffd");
        assertThat(JsonTree.read(new byte[] {'"', (byte) 0xfc, '"'})).isEqualTo("\ufffd");
    }

    @Test
    void reportsSyntaxErrors() {
        Map.ofEntries(
                        Map.entry("", "invalid JSON at character 1: the document is incomplete"),
                        Map.entry("nonsense", "invalid JSON at character 1: " + NO_VALUE),
                        Map.entry("TRUE", "invalid JSON at character 1: " + NO_VALUE),
                        Map.entry("{'a':1}", "invalid JSON at character 2: " + NO_VALUE),
                        Map.entry("[\n1, // one\n2]", "invalid JSON at character 6: " + NO_VALUE),
                        Map.entry("[1,]", "invalid JSON at character 4: " + NO_VALUE),
                        Map.entry("{\"a\" 1}", "invalid JSON at character 6: expected ':' after the key"),
                        Map.entry("{\"a\":1,}", "invalid JSON at character 8: expected a key in double quotes"),
                        Map.entry("{\"a\":1", "invalid JSON at character 7: the document is incomplete"),
                        Map.entry("{\"a\":1\n\"b\":2}", "invalid JSON at character 8: expected '}' or a comma"),
                        Map.entry("[1 2]", "invalid JSON at character 4: expected ']' or a comma"),
                        Map.entry("\"a\nb\"", "invalid JSON at character 1: unterminated string"),
                        Map.entry("\"\\x\"", "invalid JSON at character 3: " + NO_ESCAPE),
                        Map.entry("\"\\u12\"", "invalid JSON at character 3: " + NO_ESCAPE),
                        Map.entry("-", "invalid JSON at character 1: " + NO_VALUE),
                        Map.entry("01", "invalid JSON at character 1: " + NO_VALUE),
                        Map.entry("1e99999999999", "invalid JSON at character 13: the number is too large"),
                        Map.entry("0 1", "unexpected content after JSON"),
                        Map.entry("{} {}", "unexpected content after JSON"))
                .forEach((text, message) -> assertThatThrownBy(() -> read(text))
                        .as(text)
                        .isInstanceOf(IOException.class)
                        .hasMessage(message));
        assertThatThrownBy(() -> read("[".repeat(1_000_000))).hasMessageContaining("nesting exceeds 64 levels");
        assertThatThrownBy(() -> read("1".repeat(1001))).hasMessageContaining("the number is too large");
        assertThatThrownBy(() -> read("1".repeat(1_000_000))).isInstanceOf(InvalidJsonException.class);
    }

    @Property(tries = 2000)
    void parsesOrRejectsCorruptedJson(@From("damaged") String text) {
        readsOrRefuses(text.getBytes(StandardCharsets.UTF_8));
    }

    @Property(tries = 1000)
    void parsesOrRejectsArbitraryBytes(byte[] bytes) {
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
    Generator<String> damaged() {
        return Generators.edits(SAMPLE, "{}[]\",:\\u0123d89.eE+-truefalsn \n\u0000");
    }
}
