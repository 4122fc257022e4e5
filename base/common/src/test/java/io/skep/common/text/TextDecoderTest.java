package io.skep.common.text;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.json.JsonView;
import java.io.IOException;
import java.nio.charset.Charset;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TextDecoderTest {
    private static final String TEXT = "{\r\n\"room\": \"Küche\"}\r\n";

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE"})
    void honoursTheByteOrderMark(String encoding) throws IOException {
        byte[] bytes = ("\uFEFF" + TEXT).getBytes(Charset.forName(encoding));

        assertThat(TextDecoder.decode("a.json", bytes)).isEqualTo(TEXT);
        assertThat(TextDecoder.searchable(bytes)).isEqualTo(TEXT);
        assertThat(JsonView.readEdited(bytes).text("room")).isEqualTo("Küche");
    }

    @Test
    void otherwiseTakesUtf8() throws IOException {
        assertThat(TextDecoder.decode("a.json", TEXT.getBytes(UTF_8))).isEqualTo(TEXT);
        assertThat(TextDecoder.decode("a.json", new byte[0])).isEmpty();
    }

    @Test
    void errorsNameTheFileAndTheCause() {
        assertThatThrownBy(() -> TextDecoder.decode("a.json", TEXT.getBytes(ISO_8859_1)))
                .hasMessage("a.json is not UTF-8 text: line 2 has an invalid byte; save it as UTF-8");
        assertThatThrownBy(() -> TextDecoder.decode("a.json", "{}".getBytes(UTF_16LE)))
                .hasMessage("a.json is binary, or UTF-16 without a byte order mark; save it as UTF-8");
        assertThatThrownBy(() -> TextDecoder.decode("a.json", Arrays.copyOf(TEXT.getBytes(UTF_16), 5)))
                .hasMessage("a.json is not UTF-16BE text: line 1 has an invalid byte; save it as UTF-8");
    }
}
