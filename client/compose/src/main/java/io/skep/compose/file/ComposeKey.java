package io.skep.compose.file;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;

/** A key of the Compose Specification, with its type and how Skep treats it. The table is {@code keys.txt}. */
final class ComposeKey {
    /** The form of a key's value in a file. */
    enum Type {
        TEXT,
        /** A file path, relative to the directory of the Compose file. */
        PATH,
        CHOICE,
        BOOL,
        INT,
        NUMBER,
        SIZE,
        DURATION,
        /** Permission bits. */
        MODE,
        /** A list of strings, or a single string. */
        TEXTS,
        PATHS,
        /** A command: a later file replaces the list instead of adding to it. */
        WORDS,
        /** A mapping, or a list of {@code NAME=VALUE}. */
        PAIRS,
        /** Pairs in which a name without a value inherits the variable of that name. */
        VARIABLES,
        /** Host names with their addresses. */
        HOSTS,
        /** A mapping with known keys. */
        OBJECT,
        /** A list of objects. */
        LIST,
        /** Objects by name. */
        MAP,
        /** Not validated, because the value is not used. */
        ANY
    }

    enum Treatment {
        YES,
        NOTE,
        ERROR
    }

    static final ComposeKey ROOT = load();

    /** The key shared by all items of string lists and all values of pairs. */
    static final ComposeKey ITEM = new ComposeKey("", "text", Treatment.YES, "");

    final String path;
    final Type type;
    final List<String> choices;
    final Treatment treatment;
    final String text;
    final Map<String, ComposeKey> children = new LinkedHashMap<>();

    /** The children, and for a job also those of a service. */
    final Map<String, ComposeKey> accepted = new LinkedHashMap<>();

    private ComposeKey(String path, String type, Treatment treatment, String text) {
        boolean choice = type.contains("/") || type.equals("raw");
        this.path = path;
        this.type = choice ? Type.CHOICE : Type.valueOf(type.toUpperCase(Locale.ROOT));
        this.choices = choice ? List.of(type.split("/", -1)) : List.of();
        this.treatment = treatment;
        this.text = text;
    }

    ComposeKey child(String name) {
        return Objects.requireNonNull(children.get(name), name);
    }

    private static ComposeKey load() {
        ComposeKey root = new ComposeKey("", "object", Treatment.YES, "");
        Map<String, ComposeKey> byPath = new HashMap<>(Map.of("", root));
        try (InputStream table = Objects.requireNonNull(ComposeKey.class.getResourceAsStream("keys.txt"))) {
            new String(table.readAllBytes(), UTF_8)
                    .lines()
                    .filter(line -> !line.startsWith("#"))
                    .forEach(line -> {
                        String[] columns = line.split("\\|", -1);
                        String path = columns[0].strip();
                        Treatment treatment =
                                Treatment.valueOf(columns[2].strip().toUpperCase(Locale.ROOT));
                        ComposeKey key = new ComposeKey(path, columns[1].strip(), treatment, columns[3].strip());
                        int dot = path.lastIndexOf('.');
                        Objects.requireNonNull(byPath.get(path.substring(0, Math.max(dot, 0))))
                                .children
                                .put(path.substring(dot + 1), key);
                        byPath.put(path, key);
                    });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        byPath.values().forEach(key -> key.accepted.putAll(key.children));
        root.child("jobs").child("*").accepted.putAll(root.child("services").child("*").children);
        return root;
    }
}
