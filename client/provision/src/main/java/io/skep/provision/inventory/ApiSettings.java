package io.skep.provision.inventory;

import io.skep.yaml.YamlPosition;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A mapping of {@code cluster.yaml} as the body of an API request. The files that it names are read only by
 * {@link #request}.
 */
public final class ApiSettings<T> {
    static final int FILE_BYTES_MAX = 256 << 10;

    /** A value that may come from a file. */
    interface Value<V> {
        V read() throws IOException;
    }

    private final YamlPosition position;
    private final Map<String, Path> files;
    private final Value<T> body;

    ApiSettings(YamlPosition position, Map<String, Path> files, Value<T> body) {
        this.position = position;
        this.files = files;
        this.body = body;
    }

    public YamlPosition position() {
        return position;
    }

    /** Returns the file that a key names, or null. */
    public @Nullable Path fileOf(String key) {
        return files.get(key);
    }

    /** Returns the request body, which includes credentials. */
    public T request() throws IOException {
        return body.read();
    }
}
