package io.skep.builder.dockerfile;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SourceTextTest {
    private static String latin1(String text) {
        return SourceText.decode("Dockerfile", text.getBytes(StandardCharsets.ISO_8859_1));
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE"})
    void honoursTheByteOrderMark(String encoding) {
        byte[] bytes = "\uFEFF.env\r\ncafé/🐝\r\n".getBytes(Charset.forName(encoding));
        assertThat(IgnoreFile.patterns(SourceText.decode(".dockerignore", bytes)))
                .containsExactly(".env", "café/🐝");
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE"})
    void doesNotGuessAnEncoding(String encoding) {
        String text = SourceText.decode("Dockerfile", "# base\r\nFROM bb\r\n".getBytes(Charset.forName(encoding)));
        assertThatThrownBy(() -> Dockerfile.parse(text)).hasMessageContaining("save it as UTF-8");
        assertThatThrownBy(() -> IgnoreFile.patterns(text)).hasMessageContaining("save it as UTF-8");
    }

    @ParameterizedTest
    @ValueSource(strings = {"RUN echo café", "ENV A=café", "RUN true \\\n café", "COPY <<END /a\n# café\nEND"})
    void latin1InAnInstructionIsRejectedWithItsLine(String instruction) {
        assertThatThrownBy(() -> Dockerfile.parse(latin1("FROM bb\n" + instruction + "\n")))
                .hasMessageContainingAll("line 2", "byte 0xE9 is not valid UTF-8", "Latin-1");
    }

    @Test
    void latin1InACommentIsHarmless() {
        assertThat(Dockerfile.parse(latin1("# café\nFROM bb\nRUN true \\\n# café\n x\n"))
                        .stages())
                .hasSize(1);
        assertThat(IgnoreFile.patterns(latin1("# café\n.env\n"))).containsExactly(".env");
    }

    @Test
    void patternsThatWouldMatchNothingAreRejected() {
        assertThatThrownBy(() -> IgnoreFile.patterns(latin1(".git\ncafé\n")))
                .hasMessageContainingAll("line 2", "Latin-1");
        assertThatThrownBy(() -> IgnoreFile.patterns(latin1(".git\n.\0e\0n\0v\0\n\0")))
                .hasMessageContainingAll("line 2", "UTF-16");
        assertThatThrownBy(() -> latin1("\u00ff\u00fea\0b")).hasMessageContaining("UTF-16LE");
    }
}
