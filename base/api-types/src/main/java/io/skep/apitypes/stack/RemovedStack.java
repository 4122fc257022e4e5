package io.skep.apitypes.stack;

import java.time.Instant;

/**
 * A removed stack whose files are kept, because its data is.
 *
 * @param name the stack's name
 * @param removedAt when its last service was removed
 */
public record RemovedStack(String name, Instant removedAt) {}
