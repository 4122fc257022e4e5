package io.skep.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that {@link SkepLabel} has exactly the labels that the main code and the dashboard use. */
class LabelTableTest {
    /** A name in Skep's namespace, with the operator that follows if it ends a string. */
    private static final Pattern NAME = Pattern.compile("io\\.skep[./][\\w./-]*([\"'] *\\+)?");

    private static final Pattern DECLARATION = Pattern.compile("(?m)^(import|package) .*");
    private static final Pattern CLASS_NAME = Pattern.compile("io\\.skep(\\.[a-z0-9]+)+\\.[A-Z].*");

    private static final List<String> KEYS =
            Stream.of(SkepLabel.values()).map(SkepLabel::key).toList();
    private static final Map<Path, String> SOURCES = sources();

    private static Map<Path, String> sources() {
        Map<Path, String> sources = new TreeMap<>();
        for (String module : Checkout.modules()) {
            for (String suffix : List.of(".java", ".js")) {
                for (Path file : Checkout.files(Checkout.ROOT.resolve(module).resolve("src/main"), suffix)) {
                    sources.put(Checkout.ROOT.relativize(file), Checkout.read(file));
                }
            }
        }
        sources.keySet().removeIf(file -> file.endsWith("SkepLabel.java"));
        return sources;
    }

    private static List<String> unknownLabels(String source) {
        return NAME.matcher(DECLARATION.matcher(source).replaceAll(""))
                .results()
                .filter(name -> !isKnown(name))
                .map(MatchResult::group)
                .toList();
    }

    private static boolean isKnown(MatchResult match) {
        String name = match.group().replaceFirst("[\"'] *\\+$", "");
        // The dot may end a sentence.
        String bare = name.replaceFirst("\\.$", "");
        if (match.group(1) != null && !bare.equals(name)) {
            // The rest of the key is computed, so it could be anything.
            return false;
        }
        return KEYS.contains(name)
                || KEYS.contains(bare)
                || CLASS_NAME.matcher(name).matches()
                || (!bare.equals(name) && isPrefix(name));
    }

    /** Returns whether a name that ends with a dot stands for several labels, or for the classes of a package. */
    private static boolean isPrefix(String name) {
        return KEYS.stream().anyMatch(key -> key.startsWith(name))
                || SOURCES.keySet().stream().anyMatch(file -> file.toString().contains(name.replace('.', '/')));
    }

    @Test
    void mainCodeSpellsOutOnlyLabelsOfTheTable() {
        assertThat(SOURCES.entrySet().stream()
                        .flatMap(source ->
                                unknownLabels(source.getValue()).stream().map(name -> source.getKey() + ": " + name)))
                .as("labels that need a row in SkepLabel")
                .isEmpty();
    }

    @Test
    void findsLabelsThatAreNotInTheTable() {
        assertThat(unknownLabels("""
                        import io.skep.common.label.*;
                        labels.get("io.skep.colour"); labels.get("io.skep.proxy"); labels.get("io.skep." + name);
                        hint("set io.skep.backup.comand=dump, or io.skep.backup=off, or io.skep.name.");
                        labels['io.skep/owner']; key.startsWith("io.skep.proxy."); start("io.skep.daemon.Main");
                        """))
                .containsExactly(
                        "io.skep.colour", "io.skep.proxy", "io.skep.\" +", "io.skep.backup.comand", "io.skep/owner");
    }

    @Test
    void everyRowIsUsed() {
        String code = String.join("\n", SOURCES.values());
        assertThat(KEYS).doesNotHaveDuplicates();
        assertThat(SkepLabel.values())
                .allMatch(label -> code.contains('"' + label.key() + '"')
                        || Pattern.compile("SkepLabel\\." + label.name() + "\\b")
                                .matcher(code)
                                .find());
    }
}
