package io.skep.apitypes.update;

import java.util.List;

/**
 * The services whose images to check.
 *
 * @param services names or IDs; empty for all that the caller may update
 * @param resume ends the pause that a restore has imposed on their updates
 */
public record ImageCheckRequest(List<String> services, boolean resume) {}
