package io.skep.compose.deploy;

import io.skep.compose.file.ComposeNode;
import java.util.Locale;

/** When {@code skep compose} asks a registry for an image: the values of {@code --pull}. */
public enum PullPolicy {
    /** As the service's {@code pull_policy} says, which is {@code missing} by default. */
    POLICY,
    ALWAYS,
    MISSING,
    NEVER;

    /** Returns the value of {@code pull_policy} that is in effect for a service. */
    String of(ComposeNode service) {
        return this == POLICY ? service.get("pull_policy").text() : name().toLowerCase(Locale.ROOT);
    }
}
