package io.skep.apitypes.status;

import io.skep.apitypes.json.OmitEmpty;

/**
 * Selects the acknowledgements to remove.
 *
 * @param code the findings' code
 * @param name the name or ID of one subject; empty for all
 */
public record AcknowledgementRemoval(String code, @OmitEmpty String name) {}
