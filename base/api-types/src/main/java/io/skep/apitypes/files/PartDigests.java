package io.skep.apitypes.files;

import java.util.List;

/**
 * The parts to look for.
 *
 * @param digests up to 1,000, each as {@code sha256:HEX}
 */
public record PartDigests(List<String> digests) {}
