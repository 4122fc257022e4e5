package io.skep.cli.doctor;

import io.skep.http.JsonText;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.jspecify.annotations.Nullable;

/** The ZIP archive of a support bundle. It masks everything that is added. Thread-safe. */
final class BundleArchive {
    private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    private final ZipOutputStream zip = new ZipOutputStream(bytes);
    private final List<String> missing = new ArrayList<>();
    private final SecretMasker masker;

    /** Provides a file's content: a string for text, or maps and lists for JSON. */
    @FunctionalInterface
    interface Source {
        Object read() throws IOException;
    }

    BundleArchive(SecretMasker masker) {
        this.masker = masker;
    }

    /** Adds a file, or records why it is missing. */
    void add(String name, Source source) {
        try {
            Object content = Objects.requireNonNull(masked(source.read()));
            write(name, content instanceof String text ? text : JsonText.indented(content));
        } catch (IOException e) {
            addMissing(name, e);
        }
    }

    synchronized void addMissing(String name, IOException cause) {
        missing.add(masker.mask(name + ": " + cause.getMessage()));
    }

    synchronized List<String> missing() {
        return missing.stream().sorted().toList();
    }

    synchronized byte[] finish() throws IOException {
        if (!missing.isEmpty()) {
            write("missing.txt", String.join("\n", missing()) + "\n");
        }
        zip.close();
        return bytes.toByteArray();
    }

    private synchronized void write(String name, String text) throws IOException {
        zip.putNextEntry(new ZipEntry(name));
        zip.write(text.getBytes(StandardCharsets.UTF_8));
        zip.closeEntry();
    }

    private @Nullable Object masked(@Nullable Object value) {
        return switch (value) {
            case String text -> masker.mask(text);
            case List<?> list -> list.stream().map(this::masked).toList();
            case Map<?, ?> map -> {
                Map<String, @Nullable Object> fields = new LinkedHashMap<>();
                map.forEach((key, field) -> fields.put(String.valueOf(key), masked(field)));
                yield fields;
            }
            case null, default -> value;
        };
    }
}
