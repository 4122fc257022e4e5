package io.skep.control.project;

import io.skep.common.text.ControlCharacters;
import io.skep.wire.ImageChange;
import io.skep.wire.NamedImage;
import java.util.Map;

/** Words the versions of images, so that two with the same tag can be told apart. */
public final class ImageVersions {
    public static final String LABEL = "org.opencontainers.image.version";

    private static final int ID_CHARS = 12;

    private ImageVersions() {}

    /** Returns, for example, {@code shop:latest (1.4.2, 3f2a1b9c0d12)}. */
    public static String text(NamedImage image) {
        String id = shortId(image.getId());
        return ControlCharacters.escape(image.getName().replaceFirst("@sha256:.*", "") + " ("
                + (image.getVersion().isEmpty() ? "" : image.getVersion() + ", ") + id + ")");
    }

    public static String text(ImageChange change) {
        return ControlCharacters.escape(change.getService()) + " from " + text(change.getFrom()) + " to "
                + text(change.getTo());
    }

    public static String shortId(String id) {
        String digits = id.replaceFirst("^sha256:", "");
        return digits.substring(0, Math.min(digits.length(), ID_CHARS));
    }

    /** Returns the version in an image's labels, if it is fit for a table and a tag of restic. */
    public static String version(Map<String, String> labels) {
        String version = labels.getOrDefault(LABEL, "");
        return version.matches("[\\w.+-]{1,40}") ? version : "";
    }
}
