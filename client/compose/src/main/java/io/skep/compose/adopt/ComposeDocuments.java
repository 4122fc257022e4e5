package io.skep.compose.adopt;

import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.ProjectFiles;
import io.skep.yaml.YamlWriter;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Converts between Compose's nodes and plain maps, in which a dollar sign has no meaning. */
final class ComposeDocuments {
    private ComposeDocuments() {}

    static @Nullable Object plain(ComposeNode node) {
        return node.plain(UnaryOperator.identity());
    }

    /** Returns a modifiable copy of a mapping. */
    static Map<String, @Nullable Object> fields(ComposeNode node) {
        return new JsonView(plain(node)).fields();
    }

    /** Returns the node at a path such as {@code deploy.replicas}. */
    static ComposeNode at(ComposeNode node, String path) {
        String[] keys = path.split("\\.", 2);
        return keys.length == 1 ? node.get(path) : at(node.get(keys[0]), keys[1]);
    }

    /** Sets the value at such a path. Null removes it, and any mapping that this leaves empty. */
    static void set(Map<String, @Nullable Object> object, String path, @Nullable Object value) {
        String[] keys = path.split("\\.", 2);
        if (keys.length == 2) {
            Map<String, @Nullable Object> inner = new JsonView(object).fields(keys[0]);
            set(inner, keys[1], value);
            set(object, keys[0], inner.isEmpty() ? null : inner);
        } else if (value == null) {
            object.remove(path);
        } else {
            object.put(path, value);
        }
    }

    /** Sets a value, unless it is empty, false or zero. */
    static void setUnlessEmpty(Map<String, @Nullable Object> object, String path, @Nullable Object value) {
        if (!isEmpty(value)) {
            set(object, path, value);
        }
    }

    static boolean isEmpty(@Nullable Object value) {
        return switch (value) {
            case null -> true;
            case Boolean flag -> !flag;
            case Number number -> number.doubleValue() == 0;
            case Collection<?> items -> items.isEmpty();
            case Map<?, ?> members -> members.isEmpty();
            default -> value.equals("");
        };
    }

    static String toYaml(Map<String, ?> document) {
        return YamlWriter.write(new JsonView(escaped(document)).fields());
    }

    private static @Nullable Object escaped(@Nullable Object value) {
        return switch (value) {
            case String text -> text.replace("$", "$$");
            case Collection<?> items -> {
                List<@Nullable Object> list = new ArrayList<>();
                items.forEach(item -> list.add(escaped(item)));
                yield list;
            }
            case Map<?, ?> members -> {
                Map<String, @Nullable Object> map = new LinkedHashMap<>();
                members.forEach((name, member) -> map.put(String.valueOf(name), escaped(member)));
                yield map;
            }
            case null, default -> value;
        };
    }

    /** Reads a result of {@link #toYaml}, without any {@code .env}. */
    static ComposeProject load(String name, String yaml, ProjectFiles files, Map<String, String> variables)
            throws ComposeException {
        return ComposeLoader.load(
                new ComposeInput(
                        name,
                        List.of(new ComposeSource("project " + name, yaml.getBytes(StandardCharsets.UTF_8))),
                        files,
                        List.of(new ComposeSource(".env", new byte[0])),
                        variables,
                        Set.of(),
                        Set.of()),
                new Diagnostics());
    }
}
