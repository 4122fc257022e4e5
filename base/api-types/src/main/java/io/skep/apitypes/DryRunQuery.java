package io.skep.apitypes;

/**
 * The parameters of a request that replaces settings.
 *
 * @param dryRun only validates and compares them
 */
public record DryRunQuery(boolean dryRun) {}
