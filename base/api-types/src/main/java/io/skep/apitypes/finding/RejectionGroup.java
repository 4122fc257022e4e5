package io.skep.apitypes.finding;

import java.util.List;

/**
 * Nodes that the scheduler rejects for the same reasons; for a node, services that it cannot run.
 *
 * @param names the first few names in the group
 * @param more the number of others
 * @param reasons why they are rejected
 */
public record RejectionGroup(List<String> names, int more, List<String> reasons) {}
