package io.skep.http;

import io.skep.apitypes.cluster.ClusterRoutes;
import io.skep.common.label.SkepLabel;
import java.io.IOException;
import java.util.Collection;

/** Checks what the managers support. They ignore unknown fields, so a client asks before it sends a newer one. */
public final class ManagerFeatures {
    private ManagerFeatures() {}

    /** Returns the lowest feature level of the managers; 0 if they are too old to report one. */
    public static int level(ApiClient api) throws IOException {
        return api.findOrEmpty(ClusterRoutes.FEATURES.at()).level();
    }

    /** Fails if a manager would store one of these labels without acting on it. */
    public static void requireLabels(ApiClient api, Collection<String> keys) throws IOException {
        for (SkepLabel label : SkepLabel.values()) {
            if (label.level() > 0 && keys.contains(label.key())) {
                require(api, label.level(), "the label " + label.key());
            }
        }
    }

    /** Fails unless all managers have the level that a feature or an option needs. */
    public static void require(ApiClient api, int level, String feature) throws IOException {
        if (level(api) < level) {
            throw new IOException(feature + " needs feature level " + level + " on all managers; upgrade Skep there");
        }
    }
}
