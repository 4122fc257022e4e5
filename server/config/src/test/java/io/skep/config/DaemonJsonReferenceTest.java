package io.skep.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Generates the tables of keys in docs/reference/daemon-json.md, and fails if the committed page differs. */
class DaemonJsonReferenceTest {
    private static final Path PAGE = Path.of("../../docs/reference/daemon-json.md");

    @Test
    void committedPageIsUpToDate() throws IOException {
        String committed = Files.readString(PAGE);
        String page = committed.substring(0, committed.indexOf("## Keys\n"))
                + """
                ## Keys

                Every key of `/etc/skep/daemon.json`, with its `skepd` flag. `DaemonJsonReferenceTest` generates the rest of this page.

                The `reload` column says whether `systemctl reload skepd` applies a change. Other changes need a restart.

                %s

                ## Flags without a key

                %s

                ## Ignored dockerd keys

                These keys may have any value, so an existing `daemon.json` keeps working. `skepd --validate` lists those that are set.

                %s

                ## Rejected dockerd keys

                `skepd` does not start with these keys or flags, because a silently ignored setting would mislead. It accepts values that change
                nothing, such as an empty string, array or object, `false`, `null`, `storage-driver` with `overlay2`, and `exec-opts` with
                `native.cgroupdriver`. `0` is accepted too, except for `default-stop-timeout`.

                %s
                """.formatted(
                                table(
                                        "| key | flag | value | default | reload | description |",
                                        Arrays.stream(ConfigKey.values())
                                                .map(DaemonJsonReferenceTest::row)
                                                .toList()),
                                table("| flag | description |", flagsWithoutKey()),
                                table("| key | flag | reason |", foreign(true)),
                                table("| key | flag | alternative |", foreign(false)));
        Path generated = Files.createDirectories(Path.of("target")).resolve(PAGE.getFileName());
        Files.writeString(generated, page);

        assertThat(PAGE)
                .as(
                        "to update the page: cp %s %s",
                        generated.toAbsolutePath(), PAGE.toAbsolutePath().normalize())
                .hasSameTextualContentAs(generated);
    }

    private static List<String> flagsWithoutKey() {
        return DaemonFlag.ALL.stream()
                .filter(flag -> flag.key() == null)
                .map(flag -> "| `" + flag.label().strip() + "` | " + flag.description() + " |")
                .toList();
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

    private static String table(String header, List<String> rows) {
        return header + "\n" + header.replaceAll("[^|]+", "---") + "\n" + String.join("\n", rows);
    }
}
