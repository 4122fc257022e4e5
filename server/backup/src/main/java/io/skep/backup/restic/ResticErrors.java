package io.skep.backup.restic;

import io.skep.backup.restic.ResticException.Kind;
import io.skep.common.json.JsonTree;
import io.skep.common.text.ControlCharacters;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads the standard error of one restic command: classifies all its lines, and keeps a few to show. Thread-safe. */
final class ResticErrors {
    private static final int LINES_MAX = 4;
    private static final int LINE_CHARS_MAX = 250;
    private static final int FATAL = 1;
    private static final int KILLED = 137;
    private static final int SKIPPED_MAX = 5;
    private static final Pattern SKIPPED_SNAPSHOT =
            Pattern.compile("(?:could not|failed to) load snapshot ([0-9a-f]{8})");

    /** The output of ssh, such as a server's banner, and the requests that restic repeats. */
    private static final Pattern OF_CONNECTION = Pattern.compile(
            "subprocess \\S+:|(Save|Load|List|Stat|Remove)\\(.*(returned error, retrying|operation successful after)");

    private final List<String> secrets;
    private final Deque<String> lines = new ArrayDeque<>();
    private final Set<String> skippedSnapshots = new TreeSet<>();
    private Kind kind = Kind.OTHER;
    private boolean onlyVanishedFiles = true;

    /** @param secrets texts to remove from the messages */
    ResticErrors(List<String> secrets) {
        this.secrets = secrets;
    }

    synchronized void add(String line) {
        message(line).lines().map(String::strip).forEach(this::addText);
    }

    /** With {@code --json}, restic 0.18 prints its errors as JSON too. */
    private static String message(String line) {
        try {
            if (line.startsWith("{")
                    && JsonTree.read(line.getBytes(StandardCharsets.UTF_8)) instanceof Map<?, ?> json) {
                Map<?, ?> error = json.get("error") instanceof Map<?, ?> inner ? inner : json;
                return error.get("message") instanceof String text ? text : line;
            }
        } catch (IOException _) {
            // Text that only starts like JSON.
        }
        return line;
    }

    private void addText(String line) {
        if (line.isEmpty() || line.contains("at least one source file could not be read")) {
            return;
        }
        Matcher skipped = SKIPPED_SNAPSHOT.matcher(line);
        if (skipped.find() && skippedSnapshots.size() < SKIPPED_MAX) {
            skippedSnapshots.add(skipped.group(1));
        }
        // The second text is for a file that was deleted and created again as another type.
        onlyVanishedFiles &= OF_CONNECTION.matcher(line).lookingAt()
                || line.endsWith(": no such file or directory")
                || line.contains(" changed type, refusing to archive");
        if (Kind.ofLine(line) != Kind.OTHER) {
            kind = Kind.ofLine(line);
        }
        if (Kind.ofLine(line) == Kind.LOCKED) {
            // The four lines of the lock error are sufficient; earlier lines are warnings and retries.
            lines.clear();
        }
        String text = line;
        for (String secret : secrets) {
            text = text.replace(secret, "(hidden)");
        }
        text = ControlCharacters.escape(text.length() > LINE_CHARS_MAX ? text.substring(0, LINE_CHARS_MAX) : text);
        if (lines.size() == LINES_MAX) {
            // The first line usually has the cause, and the last ones have the outcome.
            String first = lines.removeFirst();
            lines.removeFirst();
            lines.addFirst(first);
        }
        lines.addLast(text.replaceFirst("^Fatal: ", ""));
    }

    /** Returns the short IDs of the first few snapshots that restic could not read. */
    synchronized List<String> skippedSnapshots() {
        return List.copyOf(skippedSnapshots);
    }

    /** Whether all errors were about files that were deleted while restic read their directory. */
    synchronized boolean onlyVanishedFiles() {
        return onlyVanishedFiles;
    }

    /**
     * Builds the exception. Only fatal errors are classified by their text, because other errors contain file names.
     */
    synchronized ResticException failure(int exitCode) {
        if (exitCode == KILLED) {
            return new ResticException(
                    "restic was killed (exit code 137), probably for lack of memory; check the node's kernel log, and free memory there");
        }
        return new ResticException(
                exitCode == FATAL ? kind : Kind.ofExitCode(exitCode),
                "restic: " + (lines.isEmpty() ? "exit code " + exitCode : text()));
    }

    synchronized String text() {
        return String.join(" ", lines);
    }
}
