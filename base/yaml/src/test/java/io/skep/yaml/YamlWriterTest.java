package io.skep.yaml;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;

@Tag("parser")
final class YamlWriterTest {
    @Provide
    Arbitrary<String> texts() {
        Arbitrary<String> pieces = Arbitraries.of(
                "a", "1", ".", "/", ":", " ", "#", "-", "null", "true", "~", "<<", "\"", "\\", "\n", "\t", "*", "!");
        return Arbitraries.oneOf(pieces, Arbitraries.strings().ofMaxLength(2))
                .list()
                .ofMaxSize(4)
                .map(parts -> String.join("", parts));
    }

    @Property(tries = 300, seed = "1")
    void theReaderReturnsWhatWasWritten(@ForAll("texts") String key, @ForAll("texts") String text)
            throws YamlException {
        Map<String, Object> document = Map.of(
                key,
                List.of(
                        text,
                        Map.of("a", text, "b", List.of(true)),
                        List.of(new BigDecimal("0.5")),
                        Map.of(),
                        List.of()));
        assertThat(YamlReader.parse("f", YamlWriter.write(document).getBytes(UTF_8))
                        .toJson())
                .isEqualTo(document);
    }
}
