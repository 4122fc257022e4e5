package io.skep.control.deployment.image;

import io.skep.common.image.ReferenceGrammar;
import io.skep.common.image.UpdatedImages;
import io.skep.common.image.VersionTag;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.DurationText;
import io.skep.control.model.InvalidLabel;
import io.skep.control.model.ProtoTimes;
import io.skep.control.service.job.JobSchedule;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import io.skep.wire.ImageCandidate;
import io.skep.wire.ServiceSpec;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A service's {@code io.skep.update} labels, completed by the cluster's defaults.
 *
 * @param mode {@code notify}, {@code digest}, {@code patch} or {@code minor}
 * @param window null if an update may start at any time
 * @param timeout for the new version to come up, without its start period
 */
public record ImageUpdatePolicy(
        String mode, @Nullable UpdateWindow window, Duration minAge, Duration interval, Duration timeout) {
    public static final String PREFIX = SkepLabel.UPDATE.key() + ".";
    private static final List<String> SETTINGS = SkepLabel.serviceKeys(PREFIX).stream()
            .map(ImageUpdatePolicy::setting)
            .toList();
    private static final Duration INTERVAL_MIN = Duration.ofMinutes(1);

    /** Returns the labels of a spec that belong to the policy. */
    public static Map<String, String> labels(ServiceSpec spec) {
        Map<String, String> labels = new TreeMap<>();
        spec.getAnnotations().getLabelsMap().forEach((key, value) -> {
            if (key.equals(SkepLabel.UPDATE.key()) || key.startsWith(PREFIX)) {
                labels.put(key, value);
            }
        });
        return labels;
    }

    /**
     * Reads a spec; returns null if it has no policy.
     *
     * @throws CommandException if a label is invalid, or does not suit the image
     */
    public static @Nullable ImageUpdatePolicy parse(ClusterState state, ServiceSpec spec) {
        Map<String, String> labels = labels(spec);
        String value = labels.remove(SkepLabel.UPDATE.key());
        if (value == null) {
            return null;
        }
        String mode = value.strip().toLowerCase(Locale.ROOT);
        if (!mode.equals("notify") && !UpdatedImages.isAutomatic(mode)) {
            throw InvalidLabel.of(SkepLabel.UPDATE.key(), value, "expected notify, digest, patch or minor");
        }
        String image = spec.getTask().getContainer().getImage();
        String tag = UpdatedImages.tag(image);
        if (tag.isEmpty() || image.startsWith("sha256:") || !ReferenceGrammar.isValid(image)) {
            throw InvalidLabel.of(
                    SkepLabel.UPDATE.key(), value, "the image has no tag to follow; name it as REPOSITORY:TAG");
        }
        if (mode.matches("patch|minor") && VersionTag.parse(tag).isEmpty()) {
            throw InvalidLabel.of(
                    SkepLabel.UPDATE.key(),
                    value,
                    "the tag " + tag + " is not a version; use a tag such as 1.2.3, or follow this one with digest");
        }
        Map<String, String> settings = new TreeMap<>(defaults(state));
        labels.forEach((key, text) -> settings.put(setting(key), text));
        return of(mode, settings);
    }

    public static Map<String, String> defaults(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null ? Map.of() : cluster.getImageUpdateDefaultsMap();
    }

    /** Throws {@link CommandException} if a default is invalid. */
    public static void checkDefaults(Map<String, String> defaults) {
        var _ = of("notify", new TreeMap<>(defaults));
    }

    private static ImageUpdatePolicy of(String mode, Map<String, String> settings) {
        settings.forEach((key, value) -> {
            if (!SETTINGS.contains(key)) {
                throw InvalidLabel.of(PREFIX + key, value, "the known settings are " + String.join(", ", SETTINGS));
            }
        });
        ZoneId zone = read(settings, SkepLabel.UPDATE_TIME_ZONE, "UTC", text -> ZoneId.of(JobSchedule.timeZone(text)));
        return new ImageUpdatePolicy(
                mode,
                read(
                                settings,
                                SkepLabel.UPDATE_WINDOW,
                                "always",
                                text -> Optional.ofNullable(UpdateWindow.parse(text, zone)))
                        .orElse(null),
                read(settings, SkepLabel.UPDATE_MIN_AGE, "0", DurationText::parse),
                read(settings, SkepLabel.UPDATE_INTERVAL, "1h", ImageUpdatePolicy::parseInterval),
                read(settings, SkepLabel.UPDATE_TIMEOUT, "5m", ImageUpdatePolicy::parseTimeout));
    }

    private static Duration parseTimeout(String text) {
        Duration timeout = DurationText.parse(text);
        if (timeout.toSeconds() < 1 || timeout.compareTo(Duration.ofHours(24)) > 0) {
            throw new IllegalArgumentException("expected between 1s and 24h");
        }
        return timeout;
    }

    private static Duration parseInterval(String text) {
        Duration interval = DurationText.parse(text);
        if (interval.compareTo(INTERVAL_MIN) < 0) {
            throw new IllegalArgumentException("expected at least 1m");
        }
        return interval;
    }

    /** Returns the name that the cluster's defaults have for a label. */
    private static String setting(String key) {
        return key.substring(PREFIX.length());
    }

    private static <T> T read(
            Map<String, String> settings, SkepLabel label, String fallback, Function<String, T> parser) {
        String value = settings.getOrDefault(setting(label.key()), fallback);
        try {
            return parser.apply(value.strip());
        } catch (IllegalArgumentException e) {
            throw InvalidLabel.of(label.key(), value, String.valueOf(e.getMessage()));
        }
    }

    public boolean isAutomatic() {
        return UpdatedImages.isAutomatic(mode);
    }

    /** Returns when an image reaches the minimum age. */
    public Instant matureAt(ImageCandidate candidate) {
        return ProtoTimes.instant(candidate.getFirstSeen()).plus(minAge);
    }
}
