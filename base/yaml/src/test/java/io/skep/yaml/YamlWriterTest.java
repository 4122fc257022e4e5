package io.skep.yaml;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;

@Tag("parser")
final class YamlWriterTest {
    Generator<String> texts() {
        Generator<String> pieces = Generators.of(
                "a", "1", ".", "/", ":", " ", "#", "-", "null", "true", "~", "<<", "\"", "\\", "\n", "\t", "*", "!");
        return Generators.oneOf(pieces, Generators.characters().joined(0, 2)).joined(0, 4);
    }

    @Property(tries = 300)
    void theReaderReturnsWhatWasWritten(@From("texts") String key, @From("texts") String text) throws YamlException {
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
