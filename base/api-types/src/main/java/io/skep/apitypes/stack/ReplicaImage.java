package io.skep.apitypes.stack;

import org.jspecify.annotations.Nullable;

/**
 * The image of one replica.
 *
 * @param service the service's name
 * @param slot 0 in a global service
 * @param reference the image as the task names it
 * @param image absent if its node cannot tell
 */
public record ReplicaImage(
        String service,
        long slot,
        String reference,
        @Nullable NodeImage image) {}
