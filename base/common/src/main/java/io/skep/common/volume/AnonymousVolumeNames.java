package io.skep.common.volume;

import io.skep.common.Digests;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.regex.Pattern;

/** The names under which a cluster keeps the anonymous volumes of services. */
public final class AnonymousVolumeNames {
    private static final Pattern PLAIN_TARGET = Pattern.compile("(/[a-zA-Z0-9_.]+)+");
    private static final int TARGET_LENGTH_MAX = 64;
    private static final int HASH_BYTES = 4;

    private AnonymousVolumeNames() {}

    /** Returns the name of a kept volume. Slot 0 gives the name that a global service uses on each node. */
    public static String of(String service, long slot, String target) {
        return service + (slot == 0 ? "" : "." + slot) + ".anonymous" + words(target);
    }

    /** Turns a path into a part of a volume name, which differs for each path. */
    public static String words(String absolutePath) {
        String path = MountLabels.normalized(absolutePath);
        String words = path.replaceAll("[^a-zA-Z0-9_.]", "-");
        if (words.length() > TARGET_LENGTH_MAX || !PLAIN_TARGET.matcher(path).matches()) {
            words = words.substring(0, Math.min(words.length(), TARGET_LENGTH_MAX)) + "."
                    + HexFormat.of()
                            .formatHex(Digests.sha256().digest(path.getBytes(StandardCharsets.UTF_8)), 0, HASH_BYTES);
        }
        return words;
    }
}
