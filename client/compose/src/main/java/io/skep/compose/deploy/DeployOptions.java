package io.skep.compose.deploy;

/**
 * The deployment options that do not come from the Compose files.
 *
 * @param prune whether to remove services that are no longer in the files
 */
public record DeployOptions(boolean prune, Resolve resolve, RegistryLogins logins, ShippingOptions shipping) {
    public DeployOptions(boolean prune, Resolve resolve, RegistryLogins logins) {
        this(prune, resolve, logins, ShippingOptions.DEFAULT);
    }

    /** When to ask the registry for the digest of a tag. */
    public enum Resolve {
        ALWAYS,
        /** Only if the image reference has changed since the last deployment. */
        CHANGED,
        NEVER
    }
}
