package io.skep.common.text;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonTree;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ControlCharactersTest {
    private static final Set<Byte> DIRECTION_CONTROLS = Set.of(
            Character.DIRECTIONALITY_LEFT_TO_RIGHT_EMBEDDING,
            Character.DIRECTIONALITY_LEFT_TO_RIGHT_OVERRIDE,
            Character.DIRECTIONALITY_LEFT_TO_RIGHT_ISOLATE,
            Character.DIRECTIONALITY_RIGHT_TO_LEFT_EMBEDDING,
            Character.DIRECTIONALITY_RIGHT_TO_LEFT_OVERRIDE,
            Character.DIRECTIONALITY_RIGHT_TO_LEFT_ISOLATE,
            Character.DIRECTIONALITY_FIRST_STRONG_ISOLATE,
            Character.DIRECTIONALITY_POP_DIRECTIONAL_FORMAT,
            Character.DIRECTIONALITY_POP_DIRECTIONAL_ISOLATE);
    private static final Set<String> MARKS = Set.of("LEFT-TO-RIGHT MARK", "RIGHT-TO-LEFT MARK", "ARABIC LETTER MARK");

    @Test
    void escapesExactlyControlsSeparatorsAndBidiControls() {
        for (int c = 0; c <= Character.MAX_CODE_POINT; c++) {
            int type = Character.getType(c);
            boolean control = type == Character.CONTROL
                    || type == Character.LINE_SEPARATOR
                    || type == Character.PARAGRAPH_SEPARATOR
                    || DIRECTION_CONTROLS.contains(Character.getDirectionality(c))
                    || (type == Character.FORMAT && MARKS.contains(Character.getName(c)));
            String text = Character.toString(c);
            if (control == ControlCharacters.escape(text).equals(text)) {
                throw new AssertionError("wrong result for U+" + Integer.toHexString(c));
            }
        }
    }

    @Test
    void onlyFormattedOutputKeepsNewlinesAndTabs() {
        String text = "a\u009b\r\n\tü" + Character.toString(0x202e);
        assertThat(ControlCharacters.escape(text)).isEqualTo("a\\u009b\\u000d\\u000a\\u0009ü\\u202e");
        assertThat(ControlCharacters.escapeLines(text)).isEqualTo("a\\u009b\\u000d\n\tü\\u202e");
    }

    @Test
    void escapedJsonKeepsItsValue() throws IOException {
        String escaped = ControlCharacters.escape("[\"\\\\\u009b\"]");
        assertThat(JsonTree.read(escaped.getBytes(StandardCharsets.UTF_8))).isEqualTo(List.of("\\\u009b"));
    }
}
