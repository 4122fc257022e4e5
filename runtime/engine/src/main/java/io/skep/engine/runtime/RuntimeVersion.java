package io.skep.engine.runtime;

import io.skep.linux.SearchPath;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The version that an OCI runtime or init binary reports.
 *
 * @param name as reported, regardless of the file name; empty if unknown
 * @param version empty if unknown
 * @param commit empty if unknown
 */
public record RuntimeVersion(String name, String version, String commit) {
    private static final Logger LOG = LoggerFactory.getLogger(RuntimeVersion.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(5);
    private static final int OUTPUT_BYTES_MAX = 4096;
    private static final Pattern NAME = Pattern.compile("^(\\S+) version");
    private static final Pattern VERSION = Pattern.compile("version:? (\\S+)");
    private static final Pattern NUMBERS = Pattern.compile("v?(\\d{1,9})\\.(\\d{1,9})");
    private static final Pattern COMMIT = Pattern.compile("(?:commit: |- git\\.)(\\S+)");

    /** Runs {@code BINARY --version}. If it hangs, it is killed after 5 s and its output so far is used. */
    public static RuntimeVersion of(String binary) throws InterruptedException {
        return of(binary, TIMEOUT);
    }

    static RuntimeVersion of(String binary, Duration timeout) throws InterruptedException {
        return parse(output(binary, "--version", timeout));
    }

    /** Returns the start of the runtime's OCI features document, which has the mount options, or an error text. */
    static String features(String binary) throws InterruptedException {
        return output(binary, "features", TIMEOUT);
    }

    /** An unknown version is older than any. */
    boolean isAtLeast(int major, int minor) {
        Matcher numbers = NUMBERS.matcher(version);
        if (!numbers.lookingAt()) {
            return false;
        }
        int own = Integer.parseInt(numbers.group(1));
        return own > major || (own == major && Integer.parseInt(numbers.group(2)) >= minor);
    }

    private static String output(String binary, String argument, Duration timeout) throws InterruptedException {
        try {
            Process process = new ProcessBuilder(SearchPath.find(binary).orElse(binary), argument)
                    .redirectErrorStream(true)
                    .start();
            try {
                process.getOutputStream().close();
                if (!process.waitFor(timeout)) {
                    LOG.warn("{} {} did not exit within {} s", binary, argument, timeout.toSeconds());
                }
                // Reading to EOF would block while the process, or a child that it left, holds the pipe open.
                InputStream output = process.getInputStream();
                return new String(
                        output.readNBytes(Math.min(output.available(), OUTPUT_BYTES_MAX)), StandardCharsets.UTF_8);
            } finally {
                kill(process);
            }
        } catch (IOException e) {
            LOG.debug("failed to run {} {}: {}", binary, argument, e.getMessage());
            return "";
        }
    }

    /** Kills the descendants too, because a runtime may be a wrapper script. */
    static void kill(Process process) {
        List<ProcessHandle> descendants =
                process.isAlive() ? process.descendants().toList() : List.of();
        process.destroyForcibly();
        descendants.forEach(ProcessHandle::destroyForcibly);
    }

    static RuntimeVersion parse(String output) {
        return new RuntimeVersion(first(NAME, output), first(VERSION, output), first(COMMIT, output));
    }

    private static String first(Pattern pattern, String text) {
        Matcher matcher = pattern.matcher(text);
        return matcher.find() ? matcher.group(1) : "";
    }
}
