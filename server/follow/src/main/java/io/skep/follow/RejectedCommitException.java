package io.skep.follow;

import java.io.IOException;

/** A fault of the commit itself, which another fetch would not fix. */
final class RejectedCommitException extends IOException {
    RejectedCommitException(String message) {
        super(message);
    }
}
