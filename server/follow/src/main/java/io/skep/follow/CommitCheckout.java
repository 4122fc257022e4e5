package io.skep.follow;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.text.ControlCharacters;
import io.skep.control.deployment.follow.GitUrl;
import io.skep.linux.AtomicFiles;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Fetches one commit and writes its files, without history or a {@code .git} directory.
 *
 * <p>It fetches submodules itself, so that each URL is validated, and each tree is measured before it is written: a
 * small download can describe billions of files.
 */
final class CommitCheckout {
    /** The limits for a commit together with its submodules. */
    record Limits(long bytes, int files, int submodules) {
        static final Limits DEFAULT = new Limits(512L << 20, 100_000, 20);
    }

    private static final int SUBJECT_COLUMNS = 100;
    private static final int DEPTH_MAX = 64;
    private static final int PATH_LENGTH_MAX = 2048;
    private static final long LISTING_BYTES_MAX = 32L << 20;
    private static final Pattern ENTRY = Pattern.compile("\\d+ (\\w+) (\\w+) +(\\d+|-)\t(.*)", Pattern.DOTALL);

    private final GitClient git;
    private final Path repository;
    private final Path files;
    private final Limits limits;
    private long byteCount;
    private int fileCount;
    private int submoduleCount;

    /** @param directory an empty directory on disk, without symbolic links in its path */
    CommitCheckout(GitClient git, Path directory, Limits limits) {
        this.git = git;
        this.repository = directory.resolve("git");
        this.files = directory.resolve("files");
        this.limits = limits;
    }

    Path files() {
        return files;
    }

    /** Writes the commit to {@link #files}, and returns its subject. */
    String checkOut(String commit) throws IOException, InterruptedException {
        initialize(commit);
        try {
            fetch(git.url(), commit);
        } catch (IOException e) {
            // Version 0 of the protocol, which ssh servers often speak, offers an annotated tag but not its commit.
            if (git.tag().isEmpty()
                    || !String.valueOf(e.getMessage()).matches(".*(unadvertised object|not our ref).*")) {
                throw e;
            }
            fetch(git.url(), git.tag());
        }
        String subject = git.text(repository, "log", "-1", "--format=%<(" + SUBJECT_COLUMNS + ",trunc)%s", commit)
                .strip();
        extract(git.url(), commit, Files.createDirectory(files));
        // git counts columns, and some characters have no width.
        return ControlCharacters.escape(subject.codePoints()
                .limit(SUBJECT_COLUMNS)
                .mapToObj(Character::toString)
                .collect(Collectors.joining()));
    }

    private void initialize(String commit) throws IOException, InterruptedException {
        var _ = git.text(
                repository,
                "init",
                "--quiet",
                "--bare",
                "--template=",
                "--object-format=" + (commit.length() == 40 ? "sha1" : "sha256"));
        // These conversions could make files much larger than measured.
        Files.writeString(
                Files.createDirectory(repository.resolve("info")).resolve("attributes"),
                "* -ident -working-tree-encoding\n");
    }

    private void fetch(GitUrl url, String revision) throws IOException, InterruptedException {
        try {
            git.run(
                    repository,
                    ProcessBuilder.Redirect.DISCARD,
                    limits.bytes(),
                    "fetch",
                    "--quiet",
                    "--depth=1",
                    "--no-tags",
                    "--no-recurse-submodules",
                    "--",
                    url.toString(),
                    revision);
        } catch (IOException e) {
            try (Stream<Path> full = Files.find(
                    repository, DEPTH_MAX, (_, file) -> file.isRegularFile() && file.size() >= limits.bytes())) {
                if (full.findAny().isPresent()) {
                    throw tooLarge();
                }
            }
            throw String.valueOf(e.getMessage()).contains("fsck error")
                    ? new RejectedCommitException("git rejected the commit: " + e.getMessage())
                    : e;
        }
    }

    private void extract(GitUrl url, String commit, Path target) throws IOException, InterruptedException {
        Map<String, String> submodules = measure(commit, target);
        git.run(
                repository,
                ProcessBuilder.Redirect.DISCARD,
                limits.bytes(),
                "--work-tree=" + target,
                "read-tree",
                "--reset",
                "-u",
                commit);
        Map<String, String> urls = submodules.isEmpty() ? Map.of() : submoduleUrls(target);
        AtomicFiles.deleteTree(repository);
        for (Map.Entry<String, String> submodule : submodules.entrySet()) {
            Path directory = target.resolve(submodule.getKey());
            String name = "submodule "
                    + ControlCharacters.escape(files.relativize(directory).toString());
            if (!directory.startsWith(target) || !directory.toRealPath().equals(directory)) {
                throw new RejectedCommitException(name + " is outside the checkout");
            }
            GitUrl resolved = resolve(name, url, urls.get(submodule.getKey()));
            try {
                initialize(submodule.getValue());
                fetch(resolved, submodule.getValue());
            } catch (RejectedCommitException e) {
                throw e;
            } catch (IOException e) {
                throw new IOException(name + ": " + e.getMessage(), e);
            }
            extract(resolved, submodule.getValue(), directory);
        }
    }

    private GitUrl resolve(String name, GitUrl parent, @Nullable String text) throws RejectedCommitException {
        if (text == null) {
            throw new RejectedCommitException(name + " has no URL in .gitmodules");
        }
        GitUrl url;
        try {
            url = parent.resolve(text);
        } catch (IllegalArgumentException e) {
            throw new RejectedCommitException(name + ": " + e.getMessage());
        }
        if (url.transport() == GitUrl.Transport.FILE) {
            throw new RejectedCommitException(name + " would read a manager's files; use HTTPS or ssh");
        }
        if (url.transport() == GitUrl.Transport.HTTP && git.url().transport() != GitUrl.Transport.HTTP) {
            throw new RejectedCommitException(name + " uses plain HTTP, and the repository does not; use HTTPS or ssh");
        }
        if (url.transport() == GitUrl.Transport.SSH && !git.hasSshKey()) {
            throw new RejectedCommitException(
                    name + " uses ssh; give it a relative URL, or add --ssh-key and --ssh-known-hosts");
        }
        return url;
    }

    /** Counts a tree against the limits, and returns its submodules' commits by path. */
    private Map<String, String> measure(String commit, Path target) throws IOException, InterruptedException {
        Path listing = Files.createFile(repository.resolve("listing"));
        try {
            git.run(
                    repository,
                    ProcessBuilder.Redirect.to(listing.toFile()),
                    LISTING_BYTES_MAX,
                    "ls-tree",
                    "-r",
                    "-t",
                    "-l",
                    "-z",
                    commit);
        } catch (IOException e) {
            throw Files.size(listing) >= LISTING_BYTES_MAX ? tooLarge() : e;
        }
        Map<String, String> submodules = new TreeMap<>();
        int pathBytesMax = PATH_LENGTH_MAX - files.relativize(target).toString().getBytes(UTF_8).length;
        try (InputStream in = new BufferedInputStream(Files.newInputStream(listing))) {
            for (String line = nextEntry(in, pathBytesMax); !line.isEmpty(); line = nextEntry(in, pathBytesMax)) {
                Matcher entry = ENTRY.matcher(line);
                if (!entry.matches()) {
                    throw new IOException("failed to parse the output of git ls-tree");
                }
                fileCount++;
                if (entry.group(1).equals("blob")) {
                    byteCount += Long.parseLong(entry.group(3));
                } else if (entry.group(1).equals("commit")) {
                    submoduleCount++;
                    submodules.put(entry.group(4), entry.group(2));
                }
                if (byteCount > limits.bytes() || fileCount > limits.files() || submoduleCount > limits.submodules()) {
                    throw tooLarge();
                }
            }
        }
        return submodules;
    }

    /** Paths near the system's limit could be written, but not deleted. */
    private static String nextEntry(InputStream in, int bytesMax) throws IOException {
        ByteArrayOutputStream entry = new ByteArrayOutputStream();
        for (int next = in.read(); next > 0; next = in.read()) {
            if (entry.size() >= bytesMax) {
                throw new RejectedCommitException(
                        "the commit has a path of about " + PATH_LENGTH_MAX + " bytes or more; shorten it");
            }
            entry.write(next);
        }
        return entry.toString(UTF_8);
    }

    /** Returns the URLs in {@code .gitmodules}, by path. */
    private Map<String, String> submoduleUrls(Path target) throws IOException, InterruptedException {
        Path file = target.resolve(".gitmodules");
        if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
            return Map.of();
        }
        Map<String, String> values = new HashMap<>();
        for (String entry : readConfig(file).split("\0", -1)) {
            String[] pair = entry.split("\n", 2);
            if (pair.length == 2) {
                values.put(pair[0], pair[1]);
            }
        }
        Map<String, String> urls = new HashMap<>();
        values.forEach((key, path) -> {
            String url = key.endsWith(".path") ? values.get(key.replaceFirst("path$", "url")) : null;
            if (url != null) {
                urls.put(path, url);
            }
        });
        return urls;
    }

    /** With {@code --blob}, git would reject a byte order mark. */
    private String readConfig(Path file) throws IOException, InterruptedException {
        try {
            return git.text(repository, "config", "--no-includes", "--file", file.toString(), "--list", "-z");
        } catch (IOException e) {
            String cause = String.valueOf(e.getMessage());
            throw cause.contains("bad config line")
                    ? new RejectedCommitException("git rejected the commit: " + cause.replace(files + "/", ""))
                    : e;
        }
    }

    private RejectedCommitException tooLarge() {
        return new RejectedCommitException(
                "the commit exceeds the limit of " + (limits.bytes() >> 20) + " MiB, " + limits.files() + " files or "
                        + limits.submodules() + " submodules; move the stack to a smaller repository");
    }
}
