package io.skep.compose.commit;

import java.io.IOException;

/** Signals that an update ended before its new version ran, so that the commit itself may be good. */
final class AbortedException extends IOException {
    private static final long serialVersionUID = 1;

    AbortedException(String message) {
        super(message);
    }
}
