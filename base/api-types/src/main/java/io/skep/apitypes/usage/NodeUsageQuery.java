package io.skep.apitypes.usage;

/**
 * Selects from a node's usage history.
 *
 * @param kind the kind of series
 * @param name selects one series
 * @param stack selects the series of a stack
 * @param start the Unix time of the first step
 * @param step the length of a step in seconds
 * @param steps their number
 */
public record NodeUsageQuery(String kind, String name, String stack, String start, String step, String steps) {}
