package io.skep.containerd;

import io.skep.linux.SearchPath;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The containerd binary that is installed at one moment.
 *
 * @param identity changes when the file is replaced or overwritten, or another comes first in the {@code PATH}
 */
record ContainerdProgram(String path, String identity) {
    private static final String MISSING = "missing";
    private static final Duration TRIAL_TIMEOUT = Duration.ofSeconds(10);
    private static final Pattern VERSION = Pattern.compile(" v?(\\d{1,3})\\.(\\d{1,3})\\.");

    static ContainerdProgram find(String command) {
        Optional<String> path = SearchPath.find(command);
        try {
            if (path.isPresent()) {
                BasicFileAttributes file = Files.readAttributes(Path.of(path.get()), BasicFileAttributes.class);
                // Not the inode, which an overlay or FUSE file system may change for the same file.
                return new ContainerdProgram(
                        path.get(),
                        path.get() + " " + file.size() + " "
                                + file.lastModifiedTime().toMillis());
            }
        } catch (IOException _) {
            // It has just been removed.
        }
        return new ContainerdProgram(command, MISSING);
    }

    /** Returns the program of a process, which may have been deleted since. */
    static ContainerdProgram of(ProcessHandle process) {
        return new ContainerdProgram("/proc/" + process.pid() + "/exe", "");
    }

    /**
     * Returns a number that grows with each major and minor version, or 0 if the program prints none.
     *
     * @throws IOException if it does not run: it may be incomplete, or need a newer libc
     */
    int release() throws IOException {
        if (identity.equals(MISSING)) {
            throw new IOException("containerd is no longer installed");
        }
        String failure = "containerd was replaced by a program that does not run: " + path + " --version ";
        Process process;
        try {
            process = new ProcessBuilder(path, "--version")
                    .redirectInput(new File("/dev/null"))
                    .redirectError(ProcessBuilder.Redirect.DISCARD)
                    .start();
        } catch (IOException e) {
            throw new IOException(failure + "failed to start", e);
        }
        process.onExit()
                .completeOnTimeout(process, TRIAL_TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                .join();
        if (process.isAlive()) {
            process.destroyForcibly();
            throw new IOException(failure + "did not finish within " + TRIAL_TIMEOUT.toSeconds() + " s");
        }
        try (InputStream output = process.getInputStream()) {
            if (process.exitValue() != 0) {
                throw new IOException(failure + "exited with status " + process.exitValue());
            }
            Matcher version = VERSION.matcher(new String(output.readAllBytes(), StandardCharsets.UTF_8));
            return version.find() ? Integer.parseInt(version.group(1)) * 1000 + Integer.parseInt(version.group(2)) : 0;
        }
    }
}
