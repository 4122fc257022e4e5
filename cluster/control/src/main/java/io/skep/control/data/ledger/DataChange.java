package io.skep.control.data.ledger;

import io.skep.wire.DataUse;
import org.jspecify.annotations.Nullable;

/**
 * A path of a service that a deployment takes away from the place where it has been.
 *
 * @param earlier the last use of that place, which is another service's if that or its stack seems to be renamed
 * @param nodeId the node that has the data now
 * @param to null if the new place is not local, or does not outlast a task
 * @param returns whether the path has been at the new place before
 * @param stillUsed whether another mount keeps the old place, which therefore cannot be given away
 */
public record DataChange(
        String stack,
        String service,
        String path,
        DataUse earlier,
        DataPlace from,
        String nodeId,
        @Nullable DataPlace to,
        boolean returns,
        boolean stillUsed) {
    /** Returns whether the data is that of another stack, which may as well be a second instance of the project. */
    public boolean isOfOtherStack() {
        return !earlier.getStack().equals(stack);
    }

    /** Returns the words with which every message about this path begins. */
    public String subject() {
        return path + " of service " + service + " ";
    }
}
