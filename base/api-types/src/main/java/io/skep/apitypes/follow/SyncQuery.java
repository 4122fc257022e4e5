package io.skep.apitypes.follow;

/**
 * The parameters of a poll.
 *
 * @param force deploys the commit again; the status is 409 during a deployment
 */
public record SyncQuery(boolean force) {}
