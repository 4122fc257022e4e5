package io.skep.daemon.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Checks that the tables in docs/configuration.md match the code, and writes the expected tables to target/. */
class ConfigurationDocumentTest {
    private static final Path DOCUMENT = Path.of("../../docs/configuration.md");

    @Test
    void keyTableMatchesCode() throws IOException {
        assertTable(
                "keys",
                "| key | flag | value | default | reload | description |",
                Arrays.stream(ConfigKey.values())
                        .map(ConfigurationDocumentTest::row)
                        .toList());
    }

    @Test
    void dockerdOnlyTablesMatchCode() throws IOException {
        assertTable("harmless", "| key | flag | reason |", foreign(true));
        assertTable("refused", "| key | flag | alternative |", foreign(false));
    }

    private static List<String> foreign(boolean harmless) {
        return DockerdOnlyOption.ALL.stream()
                .filter(foreign -> foreign.isAlwaysIgnored() == harmless)
                .map(foreign -> "| " + code(foreign.key() == null ? List.of() : List.of(foreign.key())) + " | "
                        + code(foreign.flags()) + " | " + foreign.hint() + " |")
                .sorted()
                .toList();
    }

    private static String row(ConfigKey key) {
        HostEnvironment linux = new HostEnvironment(Map.of(), false, Path.of("~"), false);
        ConfigurationResolver settings = new ConfigurationResolver(Map.of(), Map.of(), linux);
        settings.resolve();
        String standard = settings.rows().getOrDefault(key, List.of()).stream()
                .map(ConfigurationResolver.Row::value)
                .map(value -> value.replace(Path.of("~").toAbsolutePath().toString(), "~"))
                .collect(Collectors.joining(", "));
        String placeholder = key.placeholder.isEmpty() ? "" : ", `" + key.placeholder.replace("|", "\\|") + "`";
        return "| `" + key.key + "` | " + code(List.of(key.flags())) + " | " + kind(key) + placeholder + " | "
                + (standard.isEmpty() ? "" : "`" + standard + "`") + " | "
                + (ConfigKey.RELOADABLE.contains(key) ? "yes" : "no") + " | " + key.description + " |";
    }

    private static String kind(ConfigKey key) {
        return switch (key.type) {
            case STRING -> "string";
            case BOOLEAN -> "boolean";
            case INTEGER -> "integer";
            case STRINGS -> "array of strings";
            case OPTIONS -> "object of `OPTION: VALUE`";
            case OPTIONS_BY_DRIVER -> "object of `DRIVER: {OPTION: VALUE}`";
            case ULIMITS -> "object of `NAME: {\"Soft\": NUMBER, \"Hard\": NUMBER}`";
            case RUNTIMES -> "object of `NAME: {\"path\": FILE, \"runtimeArgs\": [ARGUMENT]}`";
            case BUILDER -> "object of `{\"gc\": {\"enabled\": BOOLEAN, \"defaultKeepStorage\": SIZE}}`";
            case POOLS -> "array of `{\"base\": CIDR, \"size\": BITS}`";
        };
    }

    private static String code(List<String> words) {
        return words.stream().map(word -> "`" + word + "`").collect(Collectors.joining(" "));
    }

    private static void assertTable(String name, String header, List<String> rows) throws IOException {
        String line = header.replaceAll("[^|]+", " --- ");
        String table = header + "\n" + line + "\n" + String.join("\n", rows) + "\n";
        Path expected = Path.of("target", "configuration-" + name + ".md");
        Files.createDirectories(Path.of("target"));
        Files.writeString(expected, table);
        assertThat(Files.readString(DOCUMENT)).as("the table in %s", expected).contains(table);
    }
}
