package io.skep.engine.gc;

import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * When each image last had a container. It keeps the last {@value #IMAGES_MAX} images, and is saved only on request, so
 * that starting a container costs no write. Thread-safe.
 */
public final class ImageUseTimes {
    private static final Logger LOG = LoggerFactory.getLogger(ImageUseTimes.class);
    private static final int IMAGES_MAX = 10_000;

    private final Path file;
    private final InstantSource clock;
    private final LinkedHashMap<String, Instant> byId = new LinkedHashMap<>();
    private boolean unsaved;

    /** Reads the saved times, if there are any. */
    public ImageUseTimes(Path file, InstantSource clock) {
        this.file = file;
        this.clock = clock;
        try {
            if (Files.exists(file)) {
                for (String line : Files.readAllLines(file, StandardCharsets.ISO_8859_1)) {
                    String[] fields = line.split(" ", -1);
                    if (fields.length == 2 && fields[1].matches("[0-9]{1,12}")) {
                        byId.put(fields[0], Instant.ofEpochSecond(Long.parseLong(fields[1])));
                    }
                }
            }
        } catch (IOException e) {
            LOG.warn("disk gc: failed to read {}, using the images' pull times: {}", file, e.getMessage());
        }
    }

    public synchronized void recordUse(String imageId) {
        byId.putLast(imageId, clock.instant());
        if (byId.size() > IMAGES_MAX) {
            byId.pollFirstEntry();
        }
        unsaved = true;
    }

    /** Returns the last use, or the given time if that is later. */
    synchronized Instant lastUse(String imageId, Instant notBefore) {
        Instant used = byId.getOrDefault(imageId, notBefore);
        return used.isAfter(notBefore) ? used : notBefore;
    }

    /** Saves the times if they have changed. */
    void save() {
        Map<String, Instant> copy;
        synchronized (this) {
            if (!unsaved) {
                return;
            }
            unsaved = false;
            copy = new LinkedHashMap<>(byId);
        }
        String text = copy.entrySet().stream()
                .map(entry -> entry.getKey() + " " + entry.getValue().getEpochSecond() + "\n")
                .collect(Collectors.joining());
        try {
            AtomicFiles.write(file, text.getBytes(StandardCharsets.ISO_8859_1));
        } catch (IOException e) {
            LOG.debug("disk gc: failed to write {}: {}", file, e.getMessage());
        }
    }
}
