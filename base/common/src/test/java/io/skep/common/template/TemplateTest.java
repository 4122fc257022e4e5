package io.skep.common.template;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.EngineException;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class TemplateTest {
    private static final Map<String, Object> DATA = Map.of(
            "Node", Map.of("Hostname", "bee", "Platform", Map.of("OS", "linux")),
            "Service", Map.of("Name", "web", "Labels", Map.of("tier", "front", "a.b", "dotted")),
            "Empty", Map.of(),
            "Task", Map.of("Slot", "3", "ID", "abcdefgh"));

    private static String expand(String text) {
        return Template.expand(text, DATA, Map.of("env", arguments -> "<" + arguments.getFirst() + ">"));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '\'',
            value = {
                "plain|plain",
                "{{.Node.Hostname}}-{{.Task.Slot}}|bee-3",
                "{{ .Node.Platform.OS }}|linux",
                "'a  {{- \" x \" -}}  b'|'a x b'",
                "{{index .Service.Labels \"a.b\"}}|dotted",
                "{{.Service.Labels.tier}}|front",
                "[{{index .Service.Labels \"none\"}}]|[]",
                "{{join \"-\" .Service.Name .Task.Slot}}|web-3",
                "{{if eq .Task.Slot \"3\"}}three{{else}}other{{end}}|three",
                "{{if eq .Task.Slot \"4\"}}four{{else if eq .Task.Slot \"3\"}}three{{else}}other{{end}}|three",
                "{{if not (eq .Task.Slot \"3\")}}a{{if true}}b{{end}}{{else}}c{{if false}}d{{end}}e{{end}}|ce",
                "{{if and true (ne .Node.Hostname \"x\")}}y{{end}}|y",
                "{{if or \"\" false}}y{{else}}n{{end}}|n",
                "{{printf \"%s:%05d %q\" .Node.Hostname 42 \"a\"}}|'bee:00042 \"a\"'",
                "{{printf \"%.4s\" .Task.ID}}|abcd",
                "{{slice .Task.ID 2 4}}|cd",
                "'{{.Node.Hostname | printf \"%s.local\"}}'|bee.local",
                "{{env \"HOME\"}}|<HOME>",
                "{{/* nothing */}}x|x",
                "{{print \"}}\"}}|}}",
                "{{len .Node.Hostname}}|3",
                "{{range $name, $value := .Service.Labels}}{{$name}}={{$value}};{{end}}|a.b=dotted;tier=front;",
                "{{range .Service.Labels}}[{{.}}{{$.Task.Slot}}]{{else}}none{{end}}|[dotted3][front3]",
                "{{range .Empty}}x{{else}}none{{end}}|none",
                "{{range $i, $each := 5}}{{if eq $i 1}}{{continue}}{{end}}{{if eq $i 3}}{{break}}{{end}}{{$i}}{{end}}|02",
                "{{with .Node.Platform}}{{.OS}}{{end}}|linux",
                "{{with $x := index .Service.Labels \"none\"}}{{$x}}{{else}}{{.Task.Slot}}{{end}}|3",
                "{{$x := 1}}{{if true}}{{$x = 2}}{{$y := $x}}{{end}}{{$x}}|2",
                "{{$x := 1}}{{if true}}{{$x := 2}}{{end}}{{$x}}|1",
                "{{$n := .Node}}{{$n.Platform.OS}}{{(index .Node \"Platform\").OS}}|linuxlinux",
                "{{define \"line\"}}<{{.}}>{{end}}{{template \"line\" .Task.Slot}}|<3>",
                "{{block \"b\" .Node}}{{.Hostname}}{{end}}|bee",
                "{{if and .Service.Name (gt (len .Service.Name) 2)}}long{{end}}|long",
                "{{if or true (slice \"a\" 3)}}first decides{{end}}|first decides",
                "{{if le 1 2}}{{println 1 \"a\"}}{{end}}|'1 a\n'",
                "{{html \"<a>\"}}|&lt;a&gt;",
            })
    void expandsTemplates(String text, String expected) {
        assertThat(expand(text)).isEqualTo(expected.replace("\\n", "\n"));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '\'',
            value = {
                "{{.Node.Nmae}}|can't evaluate field Nmae",
                "{{.Service.Labels.none}}|can't evaluate field none",
                "{{nothing 1}}|function \"nothing\" not defined",
                "{{range .Service.Name}}x{{end}}|range can't iterate over web",
                "{{range .Service.Labels}}x|{{range}} without {{end}}",
                "{{template \"none\"}}|template \"none\" not defined",
                "{{$x}}|undefined variable",
                "{{.Node.Hostname|unclosed action",
                "{{if true}}x|{{if}} without {{end}}",
                "x{{end}}|unexpected {{end}}",
                "{{.Node.Hostname .Task.Slot}}|unexpected text",
                "{{$x = 1}}|undefined variable",
                "{{printf \"%x\" 1}}|printf: %x is not supported",
                "{{}}|missing value",
                "{{if}}x{{end}}|missing value",
                "{{(.Node.Hostname}}|unclosed left paren",
                "{{index}}|wrong number of args",
                "{{.}}|name a field",
                "{{slice .Task.ID 7 99}}|out of range",
            })
    void rejectsInvalidTemplates(String text, String reason) {
        assertThatThrownBy(() -> expand(text))
                .isInstanceOf(EngineException.class)
                .hasMessageContaining(reason);
    }

    @Test
    void abortsEndlessTemplate() {
        assertThatThrownBy(() -> expand("{{define \"a\"}}{{template \"a\"}}{{end}}{{template \"a\"}}"))
                .hasMessageContaining("maximum template depth");
        String many = "{{range 100000}}";
        assertThatThrownBy(() -> expand(many + many + "x{{end}}{{end}}"))
                .hasMessageContaining("execution step or output size limit");
        assertThatThrownBy(() -> expand(many + many + "{{end}}{{end}}"))
                .hasMessageContaining("execution step or output size limit");
        assertThatThrownBy(() -> expand("{{$x := `ab`}}{{range 100}}{{$x = print $x $x}}{{end}}"))
                .hasMessageContaining("execution step or output size limit");
    }

    @Test
    void rejectsExcessiveNesting() {
        String deep = "{{if true}}".repeat(5000) + "x" + "{{end}}".repeat(5000);
        assertThatThrownBy(() -> expand(deep)).hasMessageContaining("nested blocks");
        assertThatThrownBy(() -> expand("{{" + "(".repeat(5000) + "1" + ")".repeat(5000) + "}}"))
                .isInstanceOf(EngineException.class);
    }
}
