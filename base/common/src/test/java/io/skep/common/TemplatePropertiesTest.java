package io.skep.common;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Map;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;

@Tag("parser")
final class TemplatePropertiesTest {
    private static final Map<String, Object> DATA =
            Map.of("Node", Map.of("ID", "n1", "Empty", ""), "Labels", Map.of("a", "b", "c", "d"));

    /** Whole actions as well as pieces of them, so that many texts are almost right. */
    @Provide
    Arbitrary<String> templates() {
        Arbitrary<String> words = Arbitraries.of(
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
        Arbitrary<String> actions = words.list().ofMaxSize(6).map(pieces -> "{{" + String.join("", pieces) + "}}");
        Arbitrary<String> whole = Arbitraries.of(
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
        return Arbitraries.oneOf(actions, whole).list().ofMaxSize(8).map(parts -> String.join("", parts));
    }

    @Property(seed = "1")
    void expandsOrRejectsAnyText(@ForAll("templates") String text) {
        try {
            assertThat(Template.expand(text, DATA, Map.of())).isNotNull();
        } catch (EngineException e) {
            assertThat(e).hasMessageStartingWith("template: ");
        }
    }

    @Example
    void characterConstantHasOneCharacter() {
        assertThat(Template.expand("{{'a'}}", DATA, Map.of())).isEqualTo("97");
        for (String text : new String[] {"{{''}}", "{{'ab'}}"}) {
            assertThatThrownBy(() -> Template.expand(text, DATA, Map.of()))
                    .isInstanceOf(EngineException.class)
                    .hasMessageContaining("malformed character constant");
        }
    }

    @Example
    void trimsLongWhitespaceQuickly() {
        String blank = " ".repeat(500_000);
        assertThat(Template.expand(blank + "x" + blank + "{{- \"y\" -}}" + blank, DATA, Map.of()))
                .isEqualTo(blank + "xy");
    }
}
