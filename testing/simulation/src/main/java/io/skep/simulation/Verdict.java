package io.skep.simulation;

import org.jspecify.annotations.Nullable;

/** Records the first invariant violation of a run. */
final class Verdict {
    private @Nullable Violation first;

    /** Records a violation; the returned exception only aborts the current event. */
    Violation broken(String invariant, String what) {
        Violation violation = new Violation(invariant, what);
        if (first == null) {
            first = violation;
        }
        return violation;
    }

    /** Records an unexpected exception. */
    void unexpected(Throwable failure) {
        if (first == null) {
            first = failure instanceof Violation violation
                    ? violation
                    : new Violation("no unexpected failure", String.valueOf(failure));
            if (first != failure) {
                first.initCause(failure);
            }
        }
    }

    @Nullable
    Violation first() {
        return first;
    }
}
