package io.skep.common.text;

import java.io.IOException;

/** A file that {@link TextDecoder} cannot decode. The message never quotes the content, which may be secret. */
public final class InvalidTextException extends IOException {
    InvalidTextException(String cause) {
        super(cause + "; save it as UTF-8");
    }
}
