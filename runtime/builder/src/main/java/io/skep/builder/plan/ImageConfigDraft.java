package io.skep.builder.plan;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The mutable configuration of an image under construction, initialized from its base image. */
final class ImageConfigDraft {
    private final Map<String, @Nullable Object> document;
    private final Map<String, @Nullable Object> config;

    ImageConfigDraft(Map<String, @Nullable Object> document) {
        this.document = new LinkedHashMap<>(document);
        this.config = new LinkedHashMap<>(map(document.get("config")));
        this.document.put("config", config);
    }

    ImageConfigDraft copy() {
        return new ImageConfigDraft(document);
    }

    @SuppressWarnings("unchecked")
    private static Map<String, @Nullable Object> map(@Nullable Object value) {
        return value instanceof Map ? (Map<String, @Nullable Object>) value : Map.of();
    }

    /** Returns a copy as a JSON tree, without the empty fields of {@code config}. */
    Map<String, @Nullable Object> toJson() {
        Map<String, @Nullable Object> tree = new LinkedHashMap<>(document);
        Map<String, @Nullable Object> filled = new LinkedHashMap<>(config);
        filled.values()
                .removeIf(value -> value == null
                        || value.equals("")
                        || value.equals(false)
                        || (value instanceof List<?> list && list.isEmpty())
                        || (value instanceof Map<?, ?> map && map.isEmpty()));
        tree.put("config", filled);
        return tree;
    }

    /** Returns the platform, such as linux/arm/v7; empty if the image declares none. */
    String platform() {
        return Stream.of("os", "architecture", "variant")
                .map(document::get)
                .filter(part -> part instanceof String text && !text.isEmpty())
                .map(String::valueOf)
                .collect(Collectors.joining("/"));
    }

    void setAuthor(String name) {
        document.put("author", name);
    }

    String getString(String name) {
        return config.get(name) instanceof String text ? text : "";
    }

    List<String> getStrings(String name) {
        return config.get(name) instanceof List<?> list
                ? list.stream().map(String::valueOf).toList()
                : List.of();
    }

    void put(String name, @Nullable Object value) {
        config.put(name, value);
    }

    void appendString(String name, String text) {
        List<String> texts = new ArrayList<>(getStrings(name));
        texts.add(text);
        config.put(name, texts);
    }

    /** Adds to a map, which stays sorted. */
    void putEntry(String name, String key, Object value) {
        Map<String, @Nullable Object> grown = new TreeMap<>(map(config.get(name)));
        grown.put(key, value);
        config.put(name, grown);
    }

    /** Sets an environment variable. An existing one keeps its position. */
    void setEnv(String name, String value) {
        List<String> variables = new ArrayList<>(getStrings("Env"));
        String line = name + "=" + value;
        for (int i = 0; i < variables.size(); i++) {
            if (variables.get(i).startsWith(name + "=")) {
                variables.set(i, line);
                config.put("Env", variables);
                return;
            }
        }
        variables.add(line);
        config.put("Env", variables);
    }
}
