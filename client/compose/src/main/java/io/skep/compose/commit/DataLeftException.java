package io.skep.compose.commit;

import java.io.IOException;

/** Signals that a commit would leave data behind, and that its owner has not accepted that. */
final class DataLeftException extends IOException {
    private static final long serialVersionUID = 1;

    DataLeftException(String message) {
        super(message);
    }
}
