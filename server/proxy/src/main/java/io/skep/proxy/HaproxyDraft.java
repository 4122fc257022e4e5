package io.skep.proxy;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;

/** Collects what the proxy's features add to {@code haproxy.cfg}, and the files and maps that they name. */
final class HaproxyDraft {
    /** The places in the template that take lines. */
    enum Section {
        GLOBAL,
        /** In the frontend, to add listeners and say who their clients are. */
        LISTENERS,
        /** After the route's lookup, which may have found none; before the redirect to HTTPS, 404 and 403. */
        FRONTEND,
        /** After those and the cleaning of headers; before the route's redirect, prefix stripping and backend. */
        AUTHORIZE,
        /** Whole sections. */
        BACKENDS,
        /** Sections with their own defaults, which must come last. */
        TCP
    }

    private final Map<Section, String> sections = new EnumMap<>(Section.class);
    private final Map<String, String> files = new HashMap<>();
    private final Map<String, Map<String, String>> maps = new LinkedHashMap<>();

    /** Adds lines, which may use the template's placeholders. A change needs a reload. */
    void add(Section section, String text) {
        sections.merge(section, text.stripTrailing() + "\n", String::concat);
    }

    void file(String name, String text) {
        files.put(name, text);
    }

    /** Adds a map, whose entries change without a reload. Maps are updated in this order. */
    void map(String name, Map<String, String> entries) {
        maps.put(name, entries);
    }

    HaproxySetup finish(
            String template, UnaryOperator<String> placeholders, List<HaproxySetup.Certificate> certificates) {
        String text = template;
        for (Section section : Section.values()) {
            text = text.replace("@" + section + "@\n", sections.getOrDefault(section, ""));
        }
        files.put(HaproxySetup.CONFIGURATION, placeholders.apply(text));
        return new HaproxySetup(files, maps, certificates);
    }

    static String resource(String name) {
        try (InputStream in = HaproxyDraft.class.getResourceAsStream(name)) {
            return new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
