package io.skep.apitypes.log;

/**
 * Selects a daemon.
 *
 * @param node on a manager, the name or ID of another node
 */
public record DaemonLogQuery(String node) {}
