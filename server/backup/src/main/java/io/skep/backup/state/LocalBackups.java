package io.skep.backup.state;

import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgeIdentity;
import io.skep.backup.file.age.AgePassphrase;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.backup.file.age.AgeRecipient;
import io.skep.certs.PrivateFiles;
import io.skep.certs.PrivateFiles.Readers;
import io.skep.certs.swarm.UnlockKey;
import io.skep.common.text.TextDecoder;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A manager's rotating backups of one cluster, in {@code backups/CLUSTER-ID/} under the data root.
 *
 * <p>They are protected as the Raft log is. Without autolock they are encrypted to {@code backups/CLUSTER-ID.key}. With
 * autolock that file does not exist, and the unlock key is their passphrase. Not thread-safe.
 */
public final class LocalBackups {
    static final int NEWEST_KEPT = 6;
    static final int DAYS_KEPT = 7;

    /** An unlock key is random, so stretching it adds nothing. */
    private static final int UNLOCK_KEY_WORK_FACTOR = 10;

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'").withZone(ZoneOffset.UTC);
    private static final Pattern NAME = Pattern.compile("([0-9]{8}T[0-9]{6}Z)-v([0-9]{1,18})\\.age");

    private final Path directory;
    private final Path keyFile;

    /** A backup file, with the time and the state version from its name. */
    public record Entry(Path file, Instant time, long version) {}

    public LocalBackups(Path dataRoot, String clusterId) {
        this.directory = dataRoot.resolve("backups").resolve(clusterId);
        this.keyFile = StateBackup.keyFileOf(directory);
    }

    /** Lists the backups, newest first. The version orders them, because clocks can be wrong. */
    public List<Entry> list() throws IOException {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        List<Entry> entries = new ArrayList<>();
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.toList()) {
                Matcher name = NAME.matcher(String.valueOf(file.getFileName()));
                try {
                    if (name.matches()) {
                        entries.add(new Entry(
                                file, TIME.parse(name.group(1), Instant::from), Long.parseLong(name.group(2))));
                    }
                } catch (DateTimeParseException _) {
                    // Not a backup file: its name has an invalid date.
                }
            }
        }
        entries.sort(Comparator.comparingLong(Entry::version).reversed());
        return entries;
    }

    /** Whether there is no backup, or the newest one is of another state version and older than the interval. */
    public boolean isDue(long version, Duration interval, Instant now) throws IOException {
        List<Entry> entries = list();
        return entries.isEmpty()
                || (entries.getFirst().version() != version
                        && Duration.between(entries.getFirst().time(), now)
                                        .abs()
                                        .compareTo(interval)
                                >= 0);
    }

    /** Writes a backup, then deletes all but the newest few and the last one of each of the latest days. */
    public void add(StateBackup backup, @Nullable UnlockKey unlockKey) throws IOException {
        PrivateFiles.createDirectory(directory);
        Path file = directory.resolve(
                TIME.format(backup.createdAt()) + "-v" + backup.state().version() + ".age");
        PrivateFiles.write(file, AgeFile.encrypt(backup.encode(), List.of(recipient(unlockKey))), Readers.OWNER);
        Set<Instant> days = new HashSet<>();
        int count = 0;
        for (Entry entry : list()) {
            boolean lastOfDay = days.size() < DAYS_KEPT && days.add(entry.time().truncatedTo(ChronoUnit.DAYS));
            if (++count > NEWEST_KEPT && !lastOfDay && !entry.file().equals(file)) {
                Files.delete(entry.file());
            }
        }
    }

    /**
     * Re-encrypts the backups when autolock is enabled, disabled or gets a new key. Safe to repeat after a crash.
     *
     * @param from the previous unlock key, or null
     * @param to the new unlock key, or null
     */
    public void changeKey(@Nullable UnlockKey from, @Nullable UnlockKey to) throws IOException {
        List<AgeIdentity> identities = new ArrayList<>();
        if (from != null) {
            identities.add(passphrase(from));
        }
        if (to != null && Files.exists(keyFile)) {
            identities.add(readKey());
        }
        for (Entry entry : list()) {
            byte[] file = Files.readAllBytes(entry.file());
            byte[] content;
            try {
                content = new AgeFile(file).decrypt(identities);
            } catch (IOException _) {
                // A corrupt backup cannot be restored, and the previous key may still decrypt part of it.
                Files.delete(entry.file());
                continue;
            }
            if (content != null) {
                PrivateFiles.write(entry.file(), AgeFile.encrypt(content, List.of(recipient(to))), Readers.OWNER);
            }
        }
        if (to != null) {
            Files.deleteIfExists(keyFile);
        }
    }

    /** Deletes the backups and their key, because a worker must not hold the cluster's secrets. */
    public void delete() throws IOException {
        Files.deleteIfExists(keyFile);
        for (Entry entry : list()) {
            Files.delete(entry.file());
        }
    }

    private AgeRecipient recipient(@Nullable UnlockKey unlockKey) throws IOException {
        if (unlockKey != null) {
            return passphrase(unlockKey);
        }
        if (!Files.exists(keyFile)) {
            PrivateFiles.write(
                    keyFile, AgePrivateKey.generate().fileText().getBytes(StandardCharsets.US_ASCII), Readers.OWNER);
        }
        return readKey().publicKey();
    }

    private AgePrivateKey readKey() throws IOException {
        try {
            return AgePrivateKey.parseFile(TextDecoder.decode("it", Files.readAllBytes(keyFile)))
                    .getFirst();
        } catch (IOException e) {
            throw new IOException("failed to read " + keyFile + ": " + e.getMessage(), e);
        }
    }

    private static AgePassphrase passphrase(UnlockKey key) {
        return new AgePassphrase(key.text(), UNLOCK_KEY_WORK_FACTOR);
    }
}
