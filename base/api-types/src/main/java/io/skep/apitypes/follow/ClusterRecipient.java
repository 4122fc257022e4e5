package io.skep.apitypes.follow;

/**
 * The cluster's age key.
 *
 * @param recipient the public key
 */
public record ClusterRecipient(String recipient) {}
