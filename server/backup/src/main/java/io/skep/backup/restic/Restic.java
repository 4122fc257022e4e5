package io.skep.backup.restic;

import io.skep.certs.PrivateFiles;
import io.skep.common.json.JsonTree;
import io.skep.common.json.JsonView;
import io.skep.linux.AtomicFiles;
import io.skep.linux.AvailableMemory;
import io.skep.linux.PathSelection;
import io.skep.wire.BackupRepository;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A restic repository, used through the {@code restic} command, version 0.14 or newer.
 *
 * <p>Credentials reach restic and ssh as files in a private directory that exists until {@link #close}, so they are in
 * no command line and no environment. Methods block; interrupting the thread ends the command.
 */
public final class Restic implements AutoCloseable {
    /** The limit for commands whose time depends on the amount of data. */
    public static final Duration TRANSFER_TIMEOUT = Duration.ofHours(24);

    private static final Logger LOG = LoggerFactory.getLogger(Restic.class);
    private static final Duration QUERY_TIMEOUT = Duration.ofMinutes(5);
    private static final Duration OPEN_TIMEOUT = Duration.ofMinutes(1);
    private static final Duration LOCK_RETRY = Duration.ofSeconds(3);
    private static final Duration LOCK_TIMEOUT = Duration.ofMinutes(2);
    private static final int LISTING_BYTES_MAX = 16 << 20;
    private static final long ALL_CORES_BYTES_MIN = 384L << 20;
    private static final int LISTING_RESTARTS_MAX = 3;
    private static final int IDS_PER_COMMAND = 500;
    private static final int INCOMPLETE_SNAPSHOT = 3;
    private static final Set<String> READING_COMMANDS = Set.of("cat", "dump", "ls", "restore", "snapshots", "stats");
    private static final Pattern SNAPSHOT_SAVED = Pattern.compile("snapshot ([0-9a-f]{8,64}) saved");

    private static final Pattern FILES =
            Pattern.compile("Files: +[0-9]+ new, +[0-9]+ changed, +([0-9]{1,18}) unmodified");
    private static final Pattern TOTAL_SIZE = Pattern.compile("\"total_size\": *([0-9]{1,18})");
    private static final String VOID = "void=";
    private static final Pattern PROGRESS = Pattern.compile("\\[[0-9:]+] .*?([0-9]+ files [0-9.]+ \\w+), total .*");

    private final BackupRepository repository;
    private final Path directory;
    private final List<String> options = new ArrayList<>();
    private final Map<String, String> environment = new HashMap<>();
    private @Nullable Duration stallLimit;
    private List<String> skippedSnapshots = List.of();

    /**
     * The result of a backup.
     *
     * @param complete false if it lacks files, also those that were deleted while restic read their directory
     * @param reusedFiles how many files restic has not read, because its parent snapshot had them
     * @param unreadable restic's message about the files that it failed to read, apart from those that were deleted
     *     meanwhile
     */
    public record Saved(String snapshot, boolean complete, long reusedFiles, Optional<String> unreadable) {}

    /** Prepares the credentials. The repository is not contacted yet. */
    public Restic(BackupRepository repository, ResticDirectories directories) throws IOException {
        this.repository = repository;
        PrivateFiles.createDirectory(directories.credentials());
        this.directory = Files.createTempDirectory(directories.credentials(), "");
        options.addAll(List.of("--cache-dir", directories.cache().toString(), "--cleanup-cache"));
        try {
            prepare();
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    private void prepare() throws IOException {
        if (repository.getRestUsername().isEmpty()) {
            environment.put("RESTIC_REPOSITORY", repository.getLocation());
        } else {
            environment.put("RESTIC_REPOSITORY_FILE", write("location", ResticLocation.withLogin(repository)));
        }
        if (!repository.getCaCertificate().isEmpty()) {
            options.addAll(List.of("--cacert", write("ca", repository.getCaCertificate())));
        }
        environment.put("RESTIC_PASSWORD_FILE", write("password", repository.getPassword()));
        environment.put("RESTIC_KEY_HINT", repository.getKeyId());
        // If the daemon is killed, restic gets SIGPIPE at its next progress line and exits.
        environment.put("RESTIC_PROGRESS_FPS", "2");
        // Uses more CPU to save memory, which is scarcer on small hosts.
        environment.put("GOGC", "30");
        if (AvailableMemory.ofThisProcess() < ALL_CORES_BYTES_MIN) {
            // Each core gets its own buffers: a backup takes twice the memory with four.
            environment.put("GOMAXPROCS", "1");
        }
        if (!repository.getS3AccessKeyId().isEmpty()) {
            environment.put(
                    "AWS_SHARED_CREDENTIALS_FILE",
                    write(
                            "s3",
                            "[default]\naws_access_key_id = \"\"\"" + repository.getS3AccessKeyId()
                                    + "\"\"\"\naws_secret_access_key = \"\"\"" + repository.getS3SecretAccessKey()
                                    + "\"\"\"\n"));
            environment.put("AWS_DEFAULT_REGION", repository.getS3Region());
        }
        if (ResticLocation.isSftp(repository.getLocation())) {
            // restic parses the value as a CSV field.
            options.addAll(List.of("--option", "\"sftp.command=" + sshCommand().replace("\"", "\"\"") + "\""));
        }
    }

    private String sshCommand() throws IOException {
        List<String> ssh = new ArrayList<>(List.of(
                "ssh",
                "-oBatchMode=yes",
                "-oStrictHostKeyChecking=yes",
                "-oConnectTimeout=20",
                "-oServerAliveInterval=20"));
        if (!repository.getSshPrivateKey().isEmpty()) {
            ssh.addAll(List.of(
                    "-oIdentitiesOnly=yes",
                    "-i",
                    write("ssh-key", repository.getSshPrivateKey().strip() + "\n")));
        }
        if (!repository.getSshKnownHosts().isEmpty()) {
            ssh.add("-oUserKnownHostsFile=\"" + write("known-hosts", repository.getSshKnownHosts()) + "\"");
        }
        ssh.addAll(ResticLocation.sshDestination(repository.getLocation()));
        ssh.addAll(List.of("-s", "sftp"));
        return ssh.stream().map(word -> "'" + word + "'").collect(Collectors.joining(" "));
    }

    private String write(String name, String text) throws IOException {
        return write(name, text.getBytes(StandardCharsets.UTF_8)).toString();
    }

    private Path write(String name, byte[] content) throws IOException {
        Path file = directory.resolve(name);
        PrivateFiles.write(file, content, PrivateFiles.Readers.OWNER);
        return file;
    }

    /** Makes later commands fail if they make no progress, or wait for a lock, for that long; null for no limit. */
    public void setStallLimit(@Nullable Duration limit) {
        stallLimit = limit;
    }

    public void init() throws IOException, InterruptedException {
        run(OPEN_TIMEOUT, List.of("init"));
    }

    /** Checks that the repository exists and that the password opens it. Ignores locks. */
    public void open() throws IOException, InterruptedException {
        run(OPEN_TIMEOUT, List.of("cat", "config", "--no-lock"));
    }

    /** Returns the ID of the key that the password belongs to. restic 0.14 needs a lock for that. */
    public String keyId() throws IOException, InterruptedException {
        for (Map<?, ?> key : objects(query(OPEN_TIMEOUT, "key", "list", "--no-lock"))) {
            if (Boolean.TRUE.equals(key.get("current"))) {
                return String.valueOf(key.get("id"));
            }
        }
        throw new ResticException("restic listed no current key");
    }

    public void addKey(String password) throws IOException, InterruptedException {
        run(QUERY_TIMEOUT, List.of("key", "add", "--user", "skep", "--new-password-file", write("new", password)));
    }

    /** Lists the snapshots of all Skep clusters, oldest first. */
    public List<ResticSnapshot> snapshots() throws IOException, InterruptedException {
        List<ResticSnapshot> snapshots = new ArrayList<>();
        for (Map<?, ?> each : listSnapshots()) {
            if (each.get("hostname") instanceof String host
                    && host.startsWith(ResticSnapshot.HOST_PREFIX)
                    && each.get("tags") instanceof List<?> tags
                    && !tags.isEmpty()) {
                snapshots.addAll(ResticSnapshot.of(
                        String.valueOf(each.get("id")),
                        OffsetDateTime.parse(String.valueOf(each.get("time"))).toInstant(),
                        host.substring(ResticSnapshot.HOST_PREFIX.length()),
                        tags.stream().map(String::valueOf).toList()));
            }
        }
        List<String> voided = snapshots.stream()
                .filter(each -> each.tag().startsWith(VOID))
                .map(each -> each.tag().substring(VOID.length()))
                .toList();
        snapshots.removeIf(
                each -> each.tag().startsWith(VOID) || voided.stream().anyMatch(each::hasId));
        // A snapshot with recipes stays for as long as any of its apps needs it.
        Set<String> present = snapshots.stream()
                .filter(each -> each.path().isEmpty())
                .map(ResticSnapshot::shortId)
                .collect(Collectors.toSet());
        snapshots.removeIf(each -> !each.path().isEmpty()
                && each.tag().startsWith(ResticSnapshot.volumeTag(""))
                && !present.contains(each.shortId()));
        return SnapshotOrder.sorted(snapshots);
    }

    /** Says whether the last listing lacks snapshots: restic omits a damaged one, and exits with 0. */
    public Optional<String> listingWarning() {
        return skippedSnapshots.isEmpty()
                ? Optional.empty()
                : Optional.of("the repository has unreadable snapshots (" + String.join(", ", skippedSnapshots)
                        + "), which may be newer than the others; run \"skep backup check\"");
    }

    /** Starts again if a snapshot is removed meanwhile, because restic 0.14 retries each such one for minutes. */
    private List<Map<?, ?>> listSnapshots(String... filters) throws IOException, InterruptedException {
        List<String> arguments = new ArrayList<>(List.of("snapshots", "--no-lock", "--json"));
        arguments.addAll(List.of(filters));
        for (int restarts = 0; ; restarts++) {
            ResticProcess process =
                    restarts < LISTING_RESTARTS_MAX ? process().endingAtUnreadableSnapshot() : process();
            byte[] json = process.run(command(arguments), QUERY_TIMEOUT, upTo(LISTING_BYTES_MAX));
            if (!process.endedEarly()) {
                process.requireSuccess();
                skippedSnapshots = process.skippedSnapshots();
                listingWarning().ifPresent(warning -> LOG.warn("backup: {}", warning));
                return objects(JsonTree.read(json));
            }
        }
    }

    /** Adds the tags that make a new snapshot the latest one. All tags are separated by commas. */
    public String asLatest(String tags) throws IOException, InterruptedException {
        return asLatest(tags, snapshots());
    }

    /** The same, for a caller that has listed all snapshots. */
    public static String asLatest(String tags, List<ResticSnapshot> existing) {
        return tags + "," + orderTags(existing);
    }

    /** Returns the tags that put a new snapshot after the existing ones. */
    public static String orderTags(List<ResticSnapshot> existing) {
        return SnapshotOrder.tagsAfter(existing);
    }

    /**
     * Backs up a directory or file, which becomes the only entry of the snapshot's root.
     *
     * @param flags further flags of {@code restic backup}
     */
    public Saved backUp(Path source, String clusterId, String tags, Duration timeout, String... flags)
            throws IOException, InterruptedException {
        ProcessBuilder command = backupCommand(clusterId, tags)
                .directory(Objects.requireNonNull(source.getParent()).toFile());
        command.command().addAll(List.of(flags));
        command.command().addAll(List.of("--", String.valueOf(source.getFileName())));
        return whole(save(command, timeout), clusterId);
    }

    /**
     * Backs up trees under their paths below a directory. The snapshot stays even if some files were unreadable.
     *
     * @param flags further flags of {@code restic backup}
     */
    public Saved backUp(
            Path base,
            List<? extends PathSelection> trees,
            String clusterId,
            String tags,
            Duration timeout,
            String... flags)
            throws IOException, InterruptedException {
        ProcessBuilder command = backupCommand(clusterId, tags).directory(base.toFile());
        command.command().addAll(List.of(flags));
        command.command().addAll(ResticPatterns.forBackup(trees));
        command.command().add("--");
        // restic 0.14 leaves a directory out if it is named again through a path inside it.
        trees.stream()
                .filter(tree -> trees.stream().noneMatch(outer -> isEnteredFrom(outer, tree.root())))
                .forEach(tree ->
                        command.command().add(base.relativize(tree.root()).toString()));
        return save(command, timeout);
    }

    private static boolean isEnteredFrom(PathSelection outer, Path root) {
        return root.startsWith(outer.root())
                && !root.equals(outer.root())
                && outer.holes().stream()
                        .map(outer.root()::resolve)
                        .noneMatch(hole -> root.startsWith(hole) && !root.equals(hole));
    }

    /** Returns a backup that has all its files. Another one is discarded. */
    public Saved whole(Saved saved, String clusterId) throws IOException, InterruptedException {
        if (saved.unreadable().isPresent()) {
            discard(saved.snapshot(), clusterId);
            throw new ResticException(saved.unreadable().get());
        }
        return saved;
    }

    /** Takes back a snapshot that must not be restored. A repository that denies deletion gets a mark that hides it. */
    public void discard(String snapshot, String clusterId) throws IOException, InterruptedException {
        try {
            if (!repository.getAppendOnly()) {
                var _ = executeOnce(QUERY_TIMEOUT, List.of("forget", snapshot), Restic::discard);
            }
        } catch (ResticException e) {
            LOG.warn("backup: failed to remove snapshot {}: {}", snapshot, e.getMessage());
        }
        // restic 0.18 exits with 0 even if it could not delete it.
        if (snapshots().stream().anyMatch(each -> each.hasId(snapshot))) {
            var _ = backUp("void", snapshot.getBytes(StandardCharsets.UTF_8), clusterId, VOID + snapshot);
        }
    }

    /** Tries to delete a snapshot that it has made for that purpose, and returns whether the server refuses. */
    public boolean refusesDeletion(String clusterId) throws IOException, InterruptedException {
        Optional<ResticSnapshot> earlier = snapshots().stream()
                .filter(each -> each.clusterId().equals(clusterId) && each.tag().equals(ResticSnapshot.PROBE))
                .findFirst();
        String id = earlier.isPresent()
                ? earlier.get().id()
                : backUp(ResticSnapshot.PROBE, new byte[] {'\n'}, clusterId, ResticSnapshot.PROBE)
                        .snapshot();
        boolean refused = retryWhileLocked(QUERY_TIMEOUT, left -> {
            ResticProcess process = process().endingAtRefusal();
            var _ = process.run(command(List.of("forget", id)), left, Restic::discard);
            if (!process.endedEarly()) {
                process.requireSuccess();
            }
            return process.endedEarly();
        });
        // restic 0.18 exits with 0 even if it could not delete it.
        boolean stays = snapshots().stream().anyMatch(each -> each.hasId(id));
        if (refused) {
            // It was ended with its lock.
            run(OPEN_TIMEOUT, List.of("unlock"));
        }
        return stays;
    }

    /** Backs up one file. */
    public Saved backUp(String fileName, byte[] content, String clusterId, String tags)
            throws IOException, InterruptedException {
        ProcessBuilder command = backupCommand(clusterId, tags)
                .redirectInput(write("input", content).toFile());
        command.command().addAll(List.of("--stdin", "--stdin-filename", fileName));
        return whole(save(command, TRANSFER_TIMEOUT), clusterId);
    }

    private ProcessBuilder backupCommand(String clusterId, String tags) throws ResticException {
        // Without --json, with which restic 0.14 omits the cause of most errors about a file.
        ProcessBuilder command = command(List.of("backup", "--host", ResticSnapshot.HOST_PREFIX + clusterId));
        // One argument for each, because Linux limits their length.
        Stream.of(tags.split(",", -1)).forEach(tag -> command.command().add("--tag=" + tag));
        return command;
    }

    private Saved save(ProcessBuilder command, Duration timeout) throws IOException, InterruptedException {
        return retryWhileLocked(timeout, left -> {
            ResticProcess process = process();
            Saved saved = process.run(command, left, in -> readSummary(in, process));
            if (saved.snapshot().isEmpty() || (process.exitCode() != 0 && process.exitCode() != INCOMPLETE_SNAPSHOT)) {
                throw process.failure();
            }
            return process.exitCode() == 0
                    ? saved
                    : new Saved(
                            saved.snapshot(),
                            false,
                            saved.reusedFiles(),
                            Optional.ofNullable(process.failure().getMessage())
                                    .filter(_ -> !process.onlyVanishedFiles()));
        });
    }

    private static Saved readSummary(InputStream in, ResticProcess process) throws IOException {
        String id = "";
        long reused = 0;
        BufferedReader reader = new BufferedReader(new InputStreamReader(in, StandardCharsets.UTF_8));
        for (String line = reader.readLine(); line != null; line = reader.readLine()) {
            // The last match counts, because progress lines contain file names.
            Matcher saved = SNAPSHOT_SAVED.matcher(line);
            if (saved.matches()) {
                id = saved.group(1);
            }
            Matcher files = FILES.matcher(line);
            if (files.matches()) {
                reused = Long.parseLong(files.group(1));
            }
            Matcher progress = PROGRESS.matcher(line);
            if (progress.matches()) {
                process.setStatus(progress.group(1));
            }
        }
        return new Saved(id, true, reused, Optional.empty());
    }

    /**
     * Replaces the tags of a snapshot, which gives it a new ID.
     *
     * @return that ID, or empty if another command uses the repository, or that is append-only
     */
    public Optional<String> retag(String snapshot, String tags) throws IOException, InterruptedException {
        if (repository.getAppendOnly()) {
            return Optional.empty();
        }
        try {
            var _ = executeOnce(QUERY_TIMEOUT, List.of("tag", "--set", tags, snapshot), Restic::discard);
        } catch (ResticException e) {
            if (e.isLocked()) {
                return Optional.empty();
            }
            throw e;
        }
        return listSnapshots("--tag", tags).stream()
                .filter(each -> each.get("original") instanceof String original && original.startsWith(snapshot))
                .map(each -> String.valueOf(each.get("id")).substring(0, snapshot.length()))
                .findAny();
    }

    /** Receives regular files. A path starts below the directory that was backed up, and is empty for a single file. */
    public interface FileConsumer {
        void accept(String path, long bytes, Instant modified);
    }

    /** Lists the regular files of a snapshot. */
    public void listFiles(String snapshot, FileConsumer files) throws IOException, InterruptedException {
        boolean found = executeOnce(TRANSFER_TIMEOUT, List.of("ls", "--json", "--no-lock", snapshot), in -> {
            boolean any = false;
            BufferedReader lines = new BufferedReader(new InputStreamReader(in, StandardCharsets.UTF_8));
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                JsonView node =
                        line.startsWith("{") ? JsonView.read(line.getBytes(StandardCharsets.UTF_8)) : JsonView.EMPTY;
                any |= node.has("path");
                if (node.text("type").equals("file")) {
                    files.accept(
                            node.text("path").replaceFirst("/[^/]*/?", ""),
                            node.number("size"),
                            OffsetDateTime.parse(node.text("mtime")).toInstant());
                }
            }
            return any;
        });
        if (!found) {
            // restic 0.14 exits with 0 then.
            throw new ResticException("failed to read snapshot " + snapshot + "; run \"skep backup check\"");
        }
    }

    /** Returns the sum of the file sizes in a snapshot. */
    public long size(String snapshot) throws IOException, InterruptedException {
        // restic 0.19 prints its progress too.
        Matcher size = TOTAL_SIZE.matcher(new String(
                read(TRANSFER_TIMEOUT, List.of("stats", "--json", "--no-lock", snapshot), LISTING_BYTES_MAX),
                StandardCharsets.UTF_8));
        if (size.find()) {
            return Long.parseLong(size.group(1));
        }
        throw new ResticException("restic printed no size for snapshot " + snapshot);
    }

    /** Restores and verifies a snapshot in an empty directory, and returns the directory that was backed up. */
    public Path restore(String snapshot, Path target) throws IOException, InterruptedException {
        Path restored = restoreEntry(snapshot, target);
        if (!Files.isDirectory(restored, LinkOption.NOFOLLOW_LINKS)) {
            throw new ResticException("snapshot " + snapshot + " does not contain exactly one directory");
        }
        return restored;
    }

    /** Like {@link #restore}, but also accepts a snapshot of a single regular file. */
    public Path restoreEntry(String snapshot, Path target, String... flags) throws IOException, InterruptedException {
        restore(snapshot, target, List.of(flags));
        try (Stream<Path> entries = Files.list(target)) {
            List<Path> found = entries.limit(2).toList();
            if (found.size() != 1
                    || !(Files.isDirectory(found.getFirst(), LinkOption.NOFOLLOW_LINKS)
                            || Files.isRegularFile(found.getFirst(), LinkOption.NOFOLLOW_LINKS))) {
                throw new ResticException("snapshot " + snapshot + " does not contain exactly one directory or file");
            }
            return found.getFirst();
        }
    }

    /** Restores and verifies some trees of a snapshot, each under its absolute path below a directory. */
    public void restoreTrees(String snapshot, List<? extends PathSelection> trees, Path target)
            throws IOException, InterruptedException {
        restore(snapshot, target, ResticPatterns.forRestore(trees));
        for (PathSelection tree : trees) {
            if (!Files.exists(Path.of(target + tree.root().toString()), LinkOption.NOFOLLOW_LINKS)) {
                throw new ResticException(
                        ResticException.Kind.DAMAGED, "snapshot " + snapshot + " lacks " + tree.root());
            }
        }
    }

    /** Returns whether restic itself leaves the holes of sparse files. restic 0.14 fills them, which takes space. */
    public boolean restoresHoles() throws IOException, InterruptedException {
        return new String(read(OPEN_TIMEOUT, List.of("restore", "--help"), LISTING_BYTES_MAX), StandardCharsets.UTF_8)
                .contains("--sparse");
    }

    private void restore(String snapshot, Path target, List<String> flags) throws IOException, InterruptedException {
        List<String> arguments =
                new ArrayList<>(List.of("restore", snapshot, "--verify", "--target", target.toString()));
        arguments.addAll(flags);
        boolean sparse = restoresHoles();
        if (sparse) {
            arguments.add("--sparse");
        }
        try {
            var _ = executeOnce(TRANSFER_TIMEOUT, arguments, Restic::discard);
        } catch (ResticException e) {
            if (!e.isLocked()) {
                throw e;
            }
            // A host that died during a prune leaves a lock that lasts for 30 minutes. If a prune really is running, it
            // can make the restore fail, but cannot corrupt it.
            arguments.add("--no-lock");
            run(TRANSFER_TIMEOUT, arguments);
        }
        if (!sparse) {
            FilledHoles.free(target);
        }
    }

    /** Returns one file of a snapshot. */
    public byte[] dump(String snapshot, String fileName, int bytesMax) throws IOException, InterruptedException {
        return read(QUERY_TIMEOUT, List.of("dump", "--no-lock", snapshot, "/" + fileName), bytesMax);
    }

    /** Removes snapshots. Their data stays until the next {@link #prune}. */
    public void forget(List<String> snapshots) throws IOException, InterruptedException {
        if (repository.getAppendOnly()) {
            return;
        }
        for (int start = 0; start < snapshots.size(); start += IDS_PER_COMMAND) {
            List<String> arguments = new ArrayList<>(List.of("forget"));
            arguments.addAll(snapshots.subList(start, Math.min(snapshots.size(), start + IDS_PER_COMMAND)));
            run(QUERY_TIMEOUT, arguments);
        }
    }

    /** Frees the space of the data that no snapshot uses. */
    public void prune() throws IOException, InterruptedException {
        run(TRANSFER_TIMEOUT, List.of("prune"));
    }

    /** Like {@link #prune}, but only deletes, so that it works on a full disk. */
    public void pruneWithoutWriting() throws IOException, InterruptedException {
        run(TRANSFER_TIMEOUT, List.of("prune", "--max-repack-size", "0"));
    }

    /** Checks the structure of the repository, and reads one of several equal parts of its data, counted from 1. */
    public void check(int part, int parts) throws IOException, InterruptedException {
        String subset = "--read-data-subset=" + part + "/" + parts;
        try {
            // The lock is exclusive, and would fail the backups that start meanwhile.
            run(TRANSFER_TIMEOUT, List.of("check", subset, "--no-lock"));
        } catch (ResticException _) {
            // Repeat with the lock: without it, a concurrent backup or prune can look like corruption.
            run(TRANSFER_TIMEOUT, List.of("check", subset));
        }
    }

    private void run(Duration timeout, List<String> arguments) throws IOException, InterruptedException {
        var _ = execute(timeout, arguments, Restic::discard);
    }

    private static long discard(InputStream in) throws IOException {
        return in.transferTo(OutputStream.nullOutputStream());
    }

    private @Nullable Object query(Duration timeout, String... arguments) throws IOException, InterruptedException {
        List<String> all = new ArrayList<>(List.of(arguments));
        all.add("--json");
        return JsonTree.read(read(timeout, all, LISTING_BYTES_MAX));
    }

    private byte[] read(Duration timeout, List<String> arguments, int bytesMax)
            throws IOException, InterruptedException {
        return execute(timeout, arguments, upTo(bytesMax));
    }

    private static ResticProcess.Output<byte[]> upTo(int bytesMax) {
        return in -> {
            byte[] bytes = in.readNBytes(bytesMax);
            if (in.read() >= 0) {
                throw new IOException("it exceeds " + (bytesMax >> 20) + " MiB");
            }
            return bytes;
        };
    }

    private <T> T execute(Duration timeout, List<String> arguments, ResticProcess.Output<T> output)
            throws IOException, InterruptedException {
        return retryWhileLocked(timeout, left -> executeOnce(left, arguments, output));
    }

    <T> T executeOnce(Duration timeout, List<String> arguments, ResticProcess.Output<T> output)
            throws IOException, InterruptedException {
        ResticProcess process = process();
        T result = process.run(command(arguments), timeout, output);
        process.requireSuccess();
        return result;
    }

    private interface Attempt<T> {
        T run(Duration timeLeft) throws IOException, InterruptedException;
    }

    /** Pruning excludes all other commands, and restic 0.14 does not wait for a lock. */
    private <T> T retryWhileLocked(Duration timeout, Attempt<T> attempt) throws IOException, InterruptedException {
        long start = System.nanoTime();
        for (Duration spent = Duration.ZERO; ; spent = Duration.ofNanos(System.nanoTime() - start)) {
            try {
                return attempt.run(timeout.minus(spent));
            } catch (ResticException e) {
                if (!e.isLocked()
                        || spent.compareTo(Objects.requireNonNullElse(stallLimit, LOCK_TIMEOUT)) > 0
                        || spent.compareTo(timeout.dividedBy(2)) > 0) {
                    throw e;
                }
            }
            // Removes only the locks of processes that are gone.
            var _ = process().run(command(List.of("unlock")), OPEN_TIMEOUT, InputStream::readAllBytes);
            Thread.sleep(LOCK_RETRY);
        }
    }

    private ResticProcess process() {
        return new ResticProcess(Stream.of(
                                repository.getPassword(),
                                repository.getRestPassword(),
                                ResticLocation.encoded(repository.getRestPassword()),
                                repository.getS3SecretAccessKey(),
                                repository.getS3AccessKeyId())
                        // Redacting a very short secret would also garble unrelated text.
                        .filter(secret -> secret.length() >= 6)
                        .toList())
                .withStallLimit(stallLimit);
    }

    private ProcessBuilder command(List<String> arguments) throws ResticException {
        List<String> words = new ArrayList<>(List.of("restic"));
        words.addAll(options);
        if (repository.getReadOnly()) {
            if (!READING_COMMANDS.contains(arguments.getFirst())) {
                throw new ResticException("a rehearsal only reads the repository, and so cannot run \"restic "
                        + arguments.getFirst() + "\"; use the repository that the real cluster writes to");
            }
            words.add("--no-lock");
        }
        words.addAll(arguments);
        ProcessBuilder command = new ProcessBuilder(words);
        command.environment().keySet().removeIf(name -> name.matches("(RESTIC|AWS|MINIO)_.*|NOTIFY_SOCKET"));
        command.environment().putAll(environment);
        return command;
    }

    private static List<Map<?, ?>> objects(@Nullable Object json) {
        List<Map<?, ?>> objects = new ArrayList<>();
        if (json instanceof List<?> list) {
            for (Object each : list) {
                if (each instanceof Map<?, ?> object) {
                    objects.add(object);
                }
            }
        }
        return objects;
    }

    /** Deletes the credential files. */
    @Override
    public void close() throws IOException {
        AtomicFiles.deleteTree(directory);
    }
}
