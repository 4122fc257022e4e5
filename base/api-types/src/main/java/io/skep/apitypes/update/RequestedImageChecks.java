package io.skep.apitypes.update;

import java.util.List;

/**
 * The checks that were requested.
 *
 * @param ids the IDs of the named services
 */
public record RequestedImageChecks(List<String> ids) {}
