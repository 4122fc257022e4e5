package io.skep.simulation.environment;

import org.jspecify.annotations.Nullable;

/** Records the first invariant violation of a run. */
public final class ViolationRecorder {
    private @Nullable InvariantViolation first;

    /** Records a violation; the returned exception only aborts the current event. */
    public InvariantViolation violation(String invariant, String what) {
        InvariantViolation violation = new InvariantViolation(invariant, what);
        if (first == null) {
            first = violation;
        }
        return violation;
    }

    /** Records an unexpected exception. */
    public void unexpected(Throwable failure) {
        if (first == null) {
            first = failure instanceof InvariantViolation violation
                    ? violation
                    : new InvariantViolation("no unexpected failure", String.valueOf(failure));
            if (first != failure) {
                first.initCause(failure);
            }
        }
    }

    @Nullable
    public InvariantViolation first() {
        return first;
    }
}
