package io.skep.cli.image;

import io.skep.common.text.ByteSizes;
import io.skep.common.text.HumanDuration;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;

/** Formats the cells of image listings. */
public final class ImageCells {
    private ImageCells() {}

    public static String shortId(String id) {
        return id.replaceFirst("^sha256:(.{12}).*", "$1");
    }

    public static String orNone(String name) {
        return name.isEmpty() ? "<none>" : name;
    }

    /** Has no space, because scripts count the columns. */
    public static String size(long bytes) {
        return ByteSizes.format(bytes).replace(" ", "");
    }

    /** Describes the creation time in an image's configuration, which may hold anything */
    public static String age(String created, Instant now) {
        try {
            return age(Instant.parse(created), now);
        } catch (DateTimeParseException _) {
            return "N/A";
        }
    }

    static String age(Instant created, Instant now) {
        return HumanDuration.format(Duration.between(created, now)) + " ago";
    }
}
