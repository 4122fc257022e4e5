package io.skep.compose.file;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.compose.file.ComposeKey.Treatment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Generates the tables of docs/reference/compose.md from {@code keys.txt}, and fails if the committed page differs. */
class ComposeReferenceTest {
    private static final Path PAGE = Path.of("../../docs/reference/compose.md");
    private static final String FIRST_TABLE = "\n## Top level\n";

    @Test
    void committedPageIsUpToDate() throws IOException {
        String committed = Files.readString(PAGE);
        StringBuilder page = new StringBuilder(committed.substring(0, committed.indexOf(FIRST_TABLE)));
        table(page, "Top level", ComposeKey.ROOT);
        table(page, "Services", ComposeKey.ROOT.child("services").child("*"));
        table(page, "Jobs", ComposeKey.ROOT.child("jobs").child("*"));
        table(page, "Networks", ComposeKey.ROOT.child("networks").child("*"));
        table(page, "Volumes", ComposeKey.ROOT.child("volumes").child("*"));
        table(page, "Secrets", ComposeKey.ROOT.child("secrets").child("*"));
        table(page, "Configs", ComposeKey.ROOT.child("configs").child("*"));
        Path generated =
                Files.writeString(Files.createDirectories(Path.of("target")).resolve(PAGE.getFileName()), page);

        assertThat(PAGE)
                .as(
                        "to update the page: cp %s %s",
                        generated.toAbsolutePath(), PAGE.toAbsolutePath().normalize())
                .hasSameTextualContentAs(generated);
    }

    private static void table(StringBuilder page, String title, ComposeKey section) {
        StringBuilder rows = new StringBuilder();
        String plain = plainKeys(section);
        describe(rows, "", section);
        page.append("\n## ").append(title).append("\n\n");
        page.append(plain.isEmpty() ? "" : "Honoured as specified: " + plain + ".\n\n");
        page.append("| key | treatment | details |\n|---|---|---|\n").append(rows);
    }

    private static void describe(StringBuilder rows, String prefix, ComposeKey parent) {
        parent.children.forEach((name, key) -> {
            if (isSection(key) || isPlain(key)) {
                return;
            }
            ComposeKey item = key.children.getOrDefault("*", key);
            String path = prefix + name + (key.children.containsKey("*") ? ".NAME." : ".");
            String plain = plainKeys(item);
            String treatment = switch (key.treatment) {
                case YES -> "honoured";
                case NOTE -> "note";
                case ERROR -> "error";
            };
            String details = key.text
                    + (key.text.isEmpty() || plain.isEmpty() ? "" : "; ")
                    + (plain.isEmpty() ? "" : "with " + plain);
            rows.append("| `%s` | %s | %s |\n".formatted(prefix + name, treatment, details));
            describe(rows, path, item);
        });
    }

    private static String plainKeys(ComposeKey parent) {
        return parent.children.entrySet().stream()
                .filter(child -> isPlain(child.getValue()) && !isSection(child.getValue()))
                .map(child -> "`" + child.getKey() + "`")
                .collect(Collectors.joining(", "));
    }

    private static boolean isSection(ComposeKey key) {
        return key.type == ComposeKey.Type.MAP && !key.path.contains(".");
    }

    /** Whether a key and all keys below it are honoured without a remark. */
    private static boolean isPlain(ComposeKey key) {
        return key.treatment == Treatment.YES
                && key.text.isEmpty()
                && key.children.values().stream().allMatch(ComposeReferenceTest::isPlain);
    }
}
