package io.skep.simulation.environment;

/** Signals that an invariant was violated. */
public final class InvariantViolation extends RuntimeException {
    private final String text;

    InvariantViolation(String invariant, String what) {
        this.text = invariant + ": " + what;
    }

    @Override
    public String getMessage() {
        return text;
    }
}
