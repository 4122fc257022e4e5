package io.skep.apitypes.files;

import java.util.List;

/**
 * The parts to upload.
 *
 * @param missing the digests that this manager lacks
 */
public record MissingParts(List<String> missing) {}
