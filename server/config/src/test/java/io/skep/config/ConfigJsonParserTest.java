package io.skep.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.config.ConfigJson.Position;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("parser")
class ConfigJsonParserTest {
    private static final String SAMPLE =
            "{\"hosts\": [\"tcp://127.0.0.1:2375\"], \"labels\": [\"a=b\"], \"debug\": true, \"shutdown-timeout\": 3,"
                    + " \"default-address-pools\": [{\"base\": \"10.0.0.0/8\", \"size\": 24}]}";

    @Test
    void recordsValuePositions() throws Exception {
        ConfigJson json = parse("{\n  \"a\": [1e2, \"\\u00e9\\n\"],\r\n\t\"b\": null}");
        assertThat(json)
                .isEqualTo(new ConfigJson.Members(
                        new Position(1, 1),
                        List.of(
                                new ConfigJson.Member(
                                        new Position(2, 3),
                                        "a",
                                        new ConfigJson.Array(
                                                new Position(2, 8),
                                                List.of(
                                                        new ConfigJson.Numeral(new Position(2, 9), "1e2"),
                                                        new ConfigJson.Text(new Position(2, 14), "\u00e9\n")))),
                                new ConfigJson.Member(
                                        new Position(3, 2), "b", new ConfigJson.Null(new Position(3, 7))))));
    }

    @Test
    void errorColumnsCountCharactersNotBytes() {
        assertThatThrownBy(() -> parse("{\n \"gr\u00fc\u00df\": \u201cx\u201d}"))
                .isInstanceOfSatisfying(
                        ConfigJsonParser.SyntaxException.class,
                        error -> assertThat(error.position()).isEqualTo(new Position(2, 10)))
                .hasMessageContaining("text in double quotes");
    }

    @Test
    void positionsFollowLongStringsWithEscapes() throws Exception {
        String text = "\\\"[1, \\ud83d".repeat(100_000);

        assertThat(((ConfigJson.Array) parse("[\"" + text + "\",\n -0]"))
                        .elements()
                        .getLast())
                .isEqualTo(new ConfigJson.Numeral(new Position(2, 2), "-0"));
    }

    @Test
    void nestingIsBounded() {
        assertThatThrownBy(() -> parse("[".repeat(100_000)))
                .isInstanceOf(ConfigJsonParser.SyntaxException.class)
                .hasMessage("nesting exceeds 32 levels");
    }

    @Test
    void rejectsInvalidAddress() {
        assertThatThrownBy(() -> ListenHost.parse("tcp://0.:2376", true, Path.of("/run/skep.sock")))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessage("invalid IP address \"0.\"");
        readsOrRefuses("{\"hosts\": [\"tcp://0.:2376\"]}".getBytes(StandardCharsets.UTF_8));
    }

    @Property(tries = 2000)
    void parsesAnyBytesOrReportsOneLineErrors(byte[] bytes) {
        readsOrRefuses(bytes);
    }

    @Property(tries = 2000)
    void parsesCorruptFileOrReportsOneLineErrors(@From("damaged") String json) {
        readsOrRefuses(json.getBytes(StandardCharsets.UTF_8));
    }

    /** Generates the sample with a random range replaced by random text. */
    Generator<String> damaged() {
        return Generators.edits(SAMPLE, "{}[]\",:\\0123456789.eE+-truefalsn \n\u0000\u00e9");
    }

    private static void readsOrRefuses(byte[] bytes) {
        Path path = Path.of("/etc/skep/daemon.json");
        try {
            HostEnvironment hostEnvironment = new HostEnvironment(java.util.Map.of(), false, Path.of("/root"), false);
            new ConfigurationResolver(
                            ConfigurationFile.parse(path, bytes).settings(), java.util.Map.of(), hostEnvironment)
                    .resolve();
        } catch (ConfigurationException mistake) {
            assertThat(String.valueOf(mistake.getMessage()).split("\n", -1))
                    .allSatisfy(line -> assertThat(line).startsWith(path + ":").doesNotContain("\u0000"));
        }
    }

    private static ConfigJson parse(String text) throws ConfigJsonParser.SyntaxException {
        return ConfigJsonParser.parse(text);
    }
}
