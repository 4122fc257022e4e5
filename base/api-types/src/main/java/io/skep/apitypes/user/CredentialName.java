package io.skep.apitypes.user;

/**
 * The new name of a credential.
 *
 * @param name up to 64 characters; empty for the default
 */
public record CredentialName(String name) {}
