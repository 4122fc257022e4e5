package io.skep.backup.restic;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;

/**
 * A tag that describes one piece of a backup. A snapshot's own tags are needed before its upload, when nobody knows
 * whether it will be whole. So they are in a later snapshot, and a piece counts only from then on.
 *
 * @param snapshot the one that has the content; empty for the one with this tag
 * @param path where the content is in it
 * @param tags those that a snapshot of its own would have
 */
public record SnapshotPart(String snapshot, String path, List<String> tags) {
    private static final String PREFIX = "part=";

    public String asTag() {
        return PREFIX + snapshot + "|"
                + URLEncoder.encode(path, StandardCharsets.UTF_8).replace("%2F", "/") + "|" + String.join("|", tags);
    }

    static Optional<SnapshotPart> parse(String tag) {
        if (!tag.startsWith(PREFIX) || !tag.matches("part=([0-9a-f]{8,64})?\\|[^|]*\\|.+")) {
            return Optional.empty();
        }
        List<String> fields = List.of(tag.substring(PREFIX.length()).split("\\|", -1));
        try {
            return Optional.of(new SnapshotPart(
                    fields.getFirst(),
                    URLDecoder.decode(fields.get(1), StandardCharsets.UTF_8),
                    fields.subList(2, fields.size())));
        } catch (IllegalArgumentException _) {
            return Optional.empty();
        }
    }
}
