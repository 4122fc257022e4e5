package io.skep.simulation;

/** Signals that an invariant was violated. */
final class Violation extends RuntimeException {
    private final String text;

    Violation(String invariant, String what) {
        this.text = invariant + ": " + what;
    }

    @Override
    public String getMessage() {
        return text;
    }
}
