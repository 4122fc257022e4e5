package io.skep.apitypes.stack;

/**
 * The options of a pull.
 *
 * @param platform such as {@code linux/arm64}; the node's own if omitted
 */
public record ImagePullQuery(String platform) {}
