package io.skep.compose.deploy;

import org.jspecify.annotations.Nullable;

/**
 * The deployment options that do not come from the Compose files.
 *
 * @param prune whether to remove services that are no longer in the files
 * @param pull null unless each image is kept until it is pulled or edited, which overrides {@code resolve}
 */
public record DeployOptions(
        boolean prune,
        Resolve resolve,
        RegistryLogins logins,
        ShippingOptions shipping,
        @Nullable PullPolicy pull) {
    public DeployOptions(boolean prune, Resolve resolve, RegistryLogins logins, ShippingOptions shipping) {
        this(prune, resolve, logins, shipping, null);
    }

    public DeployOptions(boolean prune, Resolve resolve, RegistryLogins logins) {
        this(prune, resolve, logins, ShippingOptions.DEFAULT);
    }

    /** Returns options that choose images as {@code docker compose up} does. */
    public DeployOptions keepingImages(PullPolicy policy) {
        return new DeployOptions(prune, resolve, logins, shipping, policy);
    }

    /** When to ask the registry for the digest of a tag. */
    public enum Resolve {
        ALWAYS,
        /** Only if the image reference has changed since the last deployment. */
        CHANGED,
        NEVER
    }
}
