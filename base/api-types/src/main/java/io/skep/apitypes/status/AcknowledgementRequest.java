package io.skep.apitypes.status;

import io.skep.apitypes.json.OmitEmpty;
import org.jspecify.annotations.Nullable;

/**
 * Selects the findings to acknowledge.
 *
 * @param code their code, such as {@code node_undervoltage}
 * @param name the name or ID of one subject; empty for all
 * @param seconds how long it lasts, at most a year. Without it, it covers only present findings, until they change
 */
public record AcknowledgementRequest(
        String code, @OmitEmpty String name, @Nullable Long seconds) {}
