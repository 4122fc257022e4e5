package io.skep.apitypes;

/** No parameters or no body. As a response it is an empty object. */
public record None() {
    public static final None NONE = new None();
}
