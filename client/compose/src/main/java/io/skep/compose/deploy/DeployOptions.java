package io.skep.compose.deploy;

/**
 * The choices of a deployment that are not in its files.
 *
 * @param prune whether to remove the stack's services that the files no longer have
 */
public record DeployOptions(boolean prune, Resolve resolve, RegistryLogins logins, ShippingOptions shipping) {
    public DeployOptions(boolean prune, Resolve resolve, RegistryLogins logins) {
        this(prune, resolve, logins, ShippingOptions.DEFAULT);
    }

    /** When to ask the registry for the digest of a tag. */
    public enum Resolve {
        ALWAYS,
        /** Only if the file names another image than at the last deployment. */
        CHANGED,
        NEVER
    }
}
