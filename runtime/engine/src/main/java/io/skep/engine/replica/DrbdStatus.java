package io.skep.engine.replica;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * One device in {@code /proc/drbd}, with DRBD's own names for its states.
 *
 * @param suspended whether its I/O is frozen
 * @param percent of the running sync
 * @param markedBytes what its bitmap marks for the next sync
 */
public record DrbdStatus(
        String connection,
        String role,
        String peerRole,
        String disk,
        String peerDisk,
        boolean suspended,
        int percent,
        long markedBytes) {
    private static final Pattern DEVICE =
            Pattern.compile(" *([0-9]+): cs:(\\w+) ro:(\\w+)/(\\w+) ds:(\\w+)/(\\w+) . (.).*((?:\n(?! *[0-9]+: ).*)*)");
    private static final Pattern PROGRESS = Pattern.compile("sync'ed: *([0-9]{1,3})");
    private static final Pattern MARKED = Pattern.compile(" oos:([0-9]+)");

    /** Returns the state of a device, or null if it does not exist. */
    static @Nullable DrbdStatus parse(String text, int minor) {
        Matcher device = DEVICE.matcher(text);
        // Each replica asks twice a second, so it skips the others' lines.
        int start = text.indexOf((minor < 10 ? " " : "") + minor + ": cs:");
        if (start < 0 || !device.region(start, text.length()).lookingAt()) {
            return null;
        }
        Matcher progress = PROGRESS.matcher(device.group(8));
        Matcher marked = MARKED.matcher(device.group(8));
        return new DrbdStatus(
                device.group(2),
                device.group(3),
                device.group(4),
                device.group(5),
                device.group(6),
                device.group(7).equals("s"),
                progress.find() ? Integer.parseInt(progress.group(1)) : 0,
                marked.find() ? Long.parseLong(marked.group(1)) * 1024 : 0);
    }

    public boolean isPrimary() {
        return role.equals("Primary");
    }

    public boolean isStandalone() {
        return connection.equals("StandAlone");
    }

    public boolean isConnected() {
        return connection.equals("Connected") || isComparing();
    }

    boolean isComparing() {
        return connection.startsWith("Verify");
    }

    boolean isInSync() {
        return isConnected() && disk.equals("UpToDate") && peerDisk.equals("UpToDate");
    }

    /** Returns how much a comparison has found to differ. */
    public long differingBytes() {
        return isInSync() ? markedBytes : 0;
    }

    public boolean isSyncing() {
        return connection.matches("Sync.*|PausedSync.|StartingSync.|WFBitMap.|WFSyncUUID");
    }

    public boolean isDiskless() {
        return disk.matches("Diskless|Failed");
    }
}
