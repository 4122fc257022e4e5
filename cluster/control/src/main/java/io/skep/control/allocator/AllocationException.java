package io.skep.control.allocator;

/** Thrown when a subnet, address, VXLAN ID or port is exhausted or in use. A later attempt may succeed. */
final class AllocationException extends Exception {
    AllocationException(String message) {
        super(message);
    }

    /** Returns the user-facing message, never null. */
    String text() {
        String message = getMessage();
        return message == null ? "" : message;
    }
}
