package io.skep.common.template;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.EngineException;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("parser")
final class TemplatePropertiesTest {
    private static final Map<String, Object> DATA =
            Map.of("Node", Map.of("ID", "n1", "Empty", ""), "Labels", Map.of("a", "b", "c", "d"));

    /** Whole actions as well as pieces of them, so that many texts are almost right. */
    Generator<String> templates() {
        Generator<String> words = Generators.of(
                "if ",
                "else ",
                "end",
                "range ",
                "with ",
                "define ",
                "template ",
                "block ",
                "break",
                "$x",
                ":=",
                "=",
                ",",
                "|",
                "(",
                ")",
                ".",
                ".Node",
                ".ID",
                ".Labels",
                "$",
                "\"a\"",
                "\"",
                "`",
                "'",
                "'a'",
                "''",
                "\\",
                "-",
                "- ",
                " -",
                "0",
                "3",
                "-7",
                "9223372036854775807",
                "index ",
                "slice ",
                "printf ",
                "\"%5s%d%q\"",
                "\"%\"",
                "len ",
                "join ",
                "eq ",
                "lt ",
                "not ",
                "html ",
                "and ",
                "or ",
                "true",
                "/*",
                "*/",
                " ",
                "\n");
        Generator<String> actions = words.lists(0, 6).map(pieces -> "{{" + String.join("", pieces) + "}}");
        Generator<String> whole = Generators.of(
                "{{end}}",
                "{{else}}",
                "{{if .Node}}",
                "{{range .Labels}}",
                "{{range 3}}",
                "{{define \"a\"}}",
                "{{template \"a\" .}}",
                "{{with .Node}}",
                "{{.}}",
                "{{",
                "}}",
                "text ",
                "{{- .Node.ID -}}");
        return Generators.oneOf(actions, whole).joined(0, 8);
    }

    @Property
    void expandsOrRejectsAnyText(@From("templates") String text) {
        try {
            assertThat(Template.expand(text, DATA, Map.of())).isNotNull();
        } catch (EngineException e) {
            assertThat(e).hasMessageStartingWith("template: ");
        }
    }

    @Test
    void characterConstantHasOneCharacter() {
        assertThat(Template.expand("{{'a'}}", DATA, Map.of())).isEqualTo("97");
        for (String text : new String[] {"{{''}}", "{{'ab'}}"}) {
            assertThatThrownBy(() -> Template.expand(text, DATA, Map.of()))
                    .isInstanceOf(EngineException.class)
                    .hasMessageContaining("malformed character constant");
        }
    }

    @Test
    void trimsLongWhitespaceQuickly() {
        String blank = " ".repeat(500_000);
        assertThat(Template.expand(blank + "x" + blank + "{{- \"y\" -}}" + blank, DATA, Map.of()))
                .isEqualTo(blank + "xy");
    }
}
