package io.skep.image;

import io.skep.common.label.SkepLabel;
import io.skep.containerd.content.Info;
import io.skep.image.oci.Reference;
import java.util.Map;

/**
 * Labels blobs that were pulled with credentials from a private repository. Other nodes receive such a blob only for a
 * pull with the same credentials.
 */
final class PrivateContent {

    private PrivateContent() {}

    /** Returns the fingerprint of the credentials that a blob requires, or an empty string. */
    static String fingerprint(Info content, Reference name) {
        return content.getLabelsOrDefault(SkepLabel.PRIVATE_BLOB.key() + name.repository(), "");
    }

    /** Returns the label for a fingerprint; with an empty one it removes the label. */
    static Map<String, String> label(Reference name, String fingerprint) {
        return Map.of(SkepLabel.PRIVATE_BLOB.key() + name.repository(), fingerprint);
    }
}
