package io.skep.provision.release;

import io.skep.common.Digests;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The release that the client was installed from. The installer stores its location and checksums in the client's
 * directory {@code release}, which also caches its files. Only those checksums count, so a location whose content has
 * changed cannot supply another version.
 */
public final class ClientRelease {
    private static final Pattern CHECKSUM = Pattern.compile("(?m)^([0-9a-f]{64}) [ *](.+)$");

    private final Path directory;
    private final ReleaseSource source;
    private final String build;
    private final Map<String, String> checksums;

    private ClientRelease(Path directory, ReleaseSource source, String build, Map<String, String> checksums) {
        this.directory = directory;
        this.source = source;
        this.build = build;
        this.checksums = checksums;
    }

    /** Reads the release of the client in a directory; null if no installer put it there. */
    public static @Nullable ClientRelease read(Path client, Map<String, String> environment) throws IOException {
        Path directory = client.resolve("release");
        if (!Files.isRegularFile(directory.resolve("source"))) {
            return null;
        }
        return new ClientRelease(
                directory,
                new ReleaseSource(stored(directory.resolve("source")), environment),
                stored(client.resolve("BUILD")),
                parseChecksums(stored(directory.resolve("SHA256SUMS"))));
    }

    private static String stored(Path file) throws IOException {
        try {
            return Files.readString(file).strip();
        } catch (IOException e) {
            throw new IOException("failed to read " + file + ": the client is damaged; install it again", e);
        }
    }

    private static Map<String, String> parseChecksums(String text) {
        Map<String, String> parsed = new HashMap<>();
        CHECKSUM.matcher(text).results().forEach(line -> parsed.put(line.group(2), line.group(1)));
        return parsed;
    }

    String build() {
        return build;
    }

    boolean has(String name) {
        return checksums.containsKey(name);
    }

    /** Returns a verified file of the release. It is fetched unless the cache has an intact copy. */
    Path file(String name, Consumer<String> notes) throws IOException {
        Path cached = directory.resolve(name);
        if (Files.exists(cached) && isIntact(name, cached)) {
            return cached;
        }
        notes.accept("Fetching " + name + " from " + source);
        Path partial = Files.createTempFile(directory, name, ".partial");
        // For Ctrl-C.
        partial.toFile().deleteOnExit();
        try {
            try (OutputStream out = Files.newOutputStream(partial)) {
                source.copy(name, out);
            } catch (IOException e) {
                throw new IOException(
                        "failed to fetch " + name + " from " + source + ": " + e.getMessage()
                                + "; try again, or name a copy with --package",
                        e);
            }
            if (!isIntact(name, partial)) {
                throw new IOException(explainMismatch(name));
            }
            return Files.move(partial, cached, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(partial);
        }
    }

    private boolean isIntact(String name, Path file) throws IOException {
        MessageDigest digest = Digests.sha256();
        try (InputStream in = Files.newInputStream(file)) {
            in.transferTo(new DigestOutputStream(OutputStream.nullOutputStream(), digest));
        }
        return HexFormat.of().formatHex(digest.digest()).equals(checksums.get(name));
    }

    private String explainMismatch(String name) throws IOException {
        String version = stored(directory.resolve("VERSION"));
        String offered = offeredVersion();
        if (offered != null && !offered.equals(version)) {
            return source + " now has Skep " + offered + ", but this client is " + version
                    + "; run the installer again to upgrade the client, or name a package with --package";
        }
        return name + " from " + source + " does not match its checksum: it is truncated, or was altered after this"
                + " client was installed; try again, or run the installer again if the release was rebuilt";
    }

    private @Nullable String offeredVersion() {
        ByteArrayOutputStream content = new ByteArrayOutputStream();
        try {
            source.copy("VERSION", content);
        } catch (IOException e) {
            return null;
        }
        String version = content.toString(StandardCharsets.UTF_8).strip();
        return version.matches("\\d[\\w.+~-]{0,40}") ? version : null;
    }
}
