package io.skep.linux;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Reads the last 2,000 lines of skepd's log on this host, and at most 1 MiB. They may include earlier runs. */
public final class DaemonLog {
    private static final int LINES_MAX = 2000;
    private static final int BYTES_MAX = 1 << 20;
    private static final int TIMEOUT_SECONDS = 10;

    private DaemonLog() {}

    /** Reads the file or the journal that receives this process's standard error. */
    public static String ofThisProcess() throws IOException {
        Path standardError = Path.of("/proc/self/fd/2");
        if (Files.isRegularFile(standardError)) {
            return fromFile(standardError);
        }
        if (System.getenv("JOURNAL_STREAM") == null) {
            throw new IOException("skepd logs neither to the systemd journal nor to a file;"
                    + " get the log from the program that started it");
        }
        return fromJournal();
    }

    static String fromFile(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            long skipped = Math.max(0, Files.size(file) - BYTES_MAX);
            in.skipNBytes(skipped);
            String text = new String(in.readNBytes(BYTES_MAX), StandardCharsets.UTF_8);
            var lines = text.lines().skip(skipped > 0 ? 1 : 0).toList();
            return String.join("\n", lines.subList(Math.max(0, lines.size() - LINES_MAX), lines.size())) + "\n";
        }
    }

    /** Reads the journal of {@code skepd.service}, which need not be running. */
    public static String fromJournal() throws IOException {
        // The journald log driver writes containers' output from the same unit, but not through its standard streams.
        // The newest line comes first, so that the size limit drops the oldest.
        Process journalctl = new ProcessBuilder(
                        "journalctl",
                        "--reverse",
                        "--lines=" + LINES_MAX,
                        "--output=short-iso",
                        "_SYSTEMD_UNIT=skepd.service",
                        "_TRANSPORT=stdout",
                        "+",
                        "_PID=1",
                        "UNIT=skepd.service")
                .redirectErrorStream(true)
                .start();
        CompletableFuture.delayedExecutor(TIMEOUT_SECONDS, TimeUnit.SECONDS).execute(journalctl::destroyForcibly);
        try (InputStream in = journalctl.getInputStream()) {
            byte[] bytes = in.readNBytes(BYTES_MAX);
            String text = new String(bytes, StandardCharsets.UTF_8);
            if (bytes.length < BYTES_MAX && journalctl.onExit().join().exitValue() != 0) {
                throw new IOException("journalctl failed or timed out: "
                        + text.lines().findFirst().orElse("no output"));
            }
            String complete = text.substring(0, text.lastIndexOf('\n') + 1);
            return String.join("\n", complete.lines().toList().reversed()) + "\n";
        } finally {
            journalctl.destroyForcibly();
        }
    }
}
