package io.skep.control.model;

import io.skep.common.text.ControlCharacters;
import io.skep.control.model.CommandException.Code;

/** Builds the error for a label with an invalid value. */
public final class InvalidLabel {
    private static final int SHOWN_MAX = 80;

    private InvalidLabel() {}

    public static CommandException of(String label, String value, String reason) {
        String shown = value.length() > SHOWN_MAX ? value.substring(0, SHOWN_MAX) + "..." : value;
        return new CommandException(
                Code.INVALID_ARGUMENT,
                ControlCharacters.escape("invalid value \"" + shown + "\" for label " + label + ": " + reason));
    }
}
