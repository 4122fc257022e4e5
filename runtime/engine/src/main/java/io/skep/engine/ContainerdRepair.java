package io.skep.engine;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;

/** Derives repair advice from the log of the managed containerd. */
final class ContainerdRepair {
    static final String RESTART_DAEMON =
            "remove the cause, then restart the daemon; containers keep running\nsystemctl restart skepd";

    static final String REINSTALL =
            "install containerd or containerd.io on this node again, and skepd starts it by itself;"
                    + " containers keep running\napt install --reinstall containerd";

    private static final String FULL_DISK = "no space left on device";
    private static final int TAIL_BYTES = 16 << 10;

    /** bbolt's errors for a corrupt file. */
    private static final Pattern DAMAGED =
            Pattern.compile("invalid database|checksum error|file size too small|panic: .*(page|freelist)");

    private ContainerdRepair() {}

    /** Returns the fix of a condition: one line of advice, then commands. */
    static String advice(Path dataRoot, Path log) {
        String tail = tail(log);
        if (tail.contains(FULL_DISK)) {
            return "free space on this node, and containerd starts by itself; to see what uses it, run\ndu -xhd2 "
                    + dataRoot;
        }
        if (DAMAGED.matcher(tail).find()) {
            return newDatabase(dataRoot);
        }
        return "on this node, read its log and restart the daemon; containers keep running\ntail " + log
                + "\nsystemctl restart skepd";
    }

    /**
     * Returns the fix for an engine that failed to start. A containerd without its database runs, but serves little.
     */
    static String afterFailedStart(Path dataRoot, Path log) {
        String tail = tail(log);
        if (tail.contains(FULL_DISK)) {
            return "free space on this node, then restart the daemon\ndu -xhd2 " + dataRoot
                    + "\nsystemctl restart skepd";
        }
        return DAMAGED.matcher(tail).find() ? newDatabase(dataRoot) : RESTART_DAEMON;
    }

    private static String newDatabase(Path dataRoot) {
        Path directory = dataRoot.resolve("containerd");
        return "containerd's database is damaged; start with a new one, which keeps volumes, but not images and the"
                + " files of containers\nmv " + directory + " " + directory + ".damaged\nreboot";
    }

    private static String tail(Path log) {
        try (InputStream in = Files.newInputStream(log)) {
            in.skipNBytes(Math.max(0, Files.size(log) - TAIL_BYTES));
            return new String(in.readNBytes(TAIL_BYTES), StandardCharsets.UTF_8);
        } catch (IOException _) {
            return "";
        }
    }
}
