package io.skep.compose.file;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.http.JsonText;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlReader;

/** Lets tables write JSON in YAML's flow style, which needs few quotes. */
public final class TestJson {
    private TestJson() {}

    public static JsonView parse(String yaml) throws YamlException {
        return new JsonView(YamlReader.parse("table", ("value: " + yaml).getBytes(UTF_8))
                        .toJson())
                .at("value");
    }

    /**
     * Compares a value as it is sent to the daemon. Types and the order of lists matter; the order of fields does not.
     */
    public static void assertJson(JsonView actual, String expected) throws Exception {
        Object value = actual.value();
        JsonView sent =
                value == null ? actual : JsonView.read(JsonText.compact(value).getBytes(UTF_8));
        assertThat(sent).isEqualTo(parse(expected));
    }
}
