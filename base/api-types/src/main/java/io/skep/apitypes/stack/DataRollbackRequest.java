package io.skep.apitypes.stack;

/**
 * The options for undoing a safe update.
 *
 * @param timeoutSeconds the time for the services to become healthy; 300 if omitted, and at most 24 hours
 */
public record DataRollbackRequest(long timeoutSeconds) {}
