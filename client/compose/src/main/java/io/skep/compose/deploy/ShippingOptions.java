package io.skep.compose.deploy;

import java.time.InstantSource;
import java.util.function.Consumer;

/**
 * How a deployment reads the project's files.
 *
 * @param bytesMax the largest file or directory that is shipped
 * @param progress receives a line now and then while a large directory is read
 */
public record ShippingOptions(long bytesMax, InstantSource clock, Consumer<String> progress) {
    public static final long DEFAULT_BYTES_MAX = 1L << 30;

    public static final ShippingOptions DEFAULT =
            new ShippingOptions(DEFAULT_BYTES_MAX, InstantSource.system(), _ -> {});
}
