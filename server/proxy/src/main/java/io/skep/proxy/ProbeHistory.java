package io.skep.proxy;

import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * How applications have responded to this node's probes. It is stored in a file, so that a restarted daemon neither
 * repeats a denied request nor takes an outage for normal. It outlasts a route, which has no probe while its service is
 * stopped; beyond {@value #ENTRIES_MAX} entries, the least recently used one is dropped.
 *
 * <p>Thread-safe.
 */
final class ProbeHistory {
    private static final Logger LOG = LoggerFactory.getLogger(ProbeHistory.class);
    private static final int ENTRIES_MAX = 4096;

    /**
     * One application's history.
     *
     * @param usualStatus of the last {@code GET} that has passed: a denial's, or else 200; 0 if none has
     * @param task the ID of the service's oldest task when the method was chosen, or empty
     */
    record Entry(int usualStatus, ProbeMethod method, String task) {
        static final Entry NONE = new Entry(0, ProbeMethod.GET, "");
    }

    private final Path file;
    private final SequencedMap<String, Entry> entries = new LinkedHashMap<>(16, 0.75f, true);
    private boolean changed;

    /** Reads the file. Losing it costs each application one more denied request. */
    ProbeHistory(Path file) {
        this.file = file;
        try {
            for (String line : Files.readAllLines(file)) {
                String[] fields = line.split("\t", 4);
                if (fields.length < 4) {
                    throw new IOException("incomplete line");
                }
                entries.put(
                        fields[3], new Entry(Integer.parseInt(fields[0]), ProbeMethod.valueOf(fields[1]), fields[2]));
            }
        } catch (NoSuchFileException _) {
            // Nothing has been probed yet.
        } catch (IOException | IllegalArgumentException e) {
            LOG.warn("proxy: failed to read the history of probes in {}: {}", file, e.toString());
        }
    }

    synchronized Entry get(String key) {
        return entries.getOrDefault(key, Entry.NONE);
    }

    synchronized void put(String key, Entry entry) {
        changed |= !entry.equals(entries.put(key, entry));
        if (entries.size() > ENTRIES_MAX) {
            entries.pollFirstEntry();
        }
    }

    /** Writes the file if an entry has changed. After a failure, the next change tries again. */
    synchronized void save() {
        if (!changed) {
            return;
        }
        changed = false;
        StringBuilder text = new StringBuilder();
        entries.forEach((key, entry) ->
                text.append(entry.usualStatus() + "\t" + entry.method() + "\t" + entry.task() + "\t" + key + "\n"));
        try {
            AtomicFiles.write(file, text.toString().getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            LOG.warn("proxy: failed to write the history of probes to {}: {}", file, e.toString());
        }
    }
}
