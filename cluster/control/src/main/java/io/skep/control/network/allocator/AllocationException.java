package io.skep.control.network.allocator;

import io.skep.apitypes.finding.WaitingReason;

/** Thrown when a subnet, address, VXLAN ID or port is exhausted or in use. A later attempt may succeed. */
final class AllocationException extends Exception {
    private final WaitingReason reason;

    AllocationException(String message) {
        this(WaitingReason.NETWORK_ALLOCATION, message);
    }

    AllocationException(WaitingReason reason, String message) {
        super(message);
        this.reason = reason;
    }

    WaitingReason reason() {
        return reason;
    }

    /** Returns the user-facing message, never null. */
    String text() {
        String message = getMessage();
        return message == null ? "" : message;
    }
}
