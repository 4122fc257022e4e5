package io.skep.compose.deploy;

import io.skep.compose.file.ComposeNode;
import java.time.Duration;
import java.util.Locale;
import java.util.regex.Pattern;

/** When {@code skep compose} asks a registry for an image: the values of {@code --pull}. */
public enum PullPolicy {
    /** As the service's {@code pull_policy} says, which is {@code missing} by default. */
    POLICY,
    ALWAYS,
    MISSING,
    NEVER;

    private static final Pattern PERIOD = Pattern.compile("(\\d{1,9})([wdhms])");

    /**
     * Returns whether a {@code pull_policy} such as {@code daily} or {@code every_12h} refreshes an image of this age.
     */
    static boolean isDue(String policy, Duration age) {
        String period = policy.replace("daily", "every_1d").replace("weekly", "every_1w");
        return period.matches("refresh|every_.*")
                && age.compareTo(PERIOD.matcher(period)
                                .results()
                                .map(part -> unit(part.group(2)).multipliedBy(Long.parseLong(part.group(1))))
                                .reduce(Duration.ZERO, Duration::plus))
                        >= 0;
    }

    private static Duration unit(String letter) {
        return switch (letter) {
            case "w" -> Duration.ofDays(7);
            case "d" -> Duration.ofDays(1);
            case "h" -> Duration.ofHours(1);
            case "m" -> Duration.ofMinutes(1);
            default -> Duration.ofSeconds(1);
        };
    }

    /** Returns the value of {@code pull_policy} that is in effect for a service. */
    public String of(ComposeNode service) {
        return this == POLICY ? service.get("pull_policy").text() : name().toLowerCase(Locale.ROOT);
    }
}
