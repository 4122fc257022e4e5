package io.skep.manager.leader;

import io.skep.wire.CommandResult;

/**
 * The result of a committed command.
 *
 * @param result the response for the caller
 * @param version the state version that contains the command's effect
 */
public record CommittedResult(CommandResult result, long version) {}
