package io.skep.engine.copy;

import java.io.IOException;

/** Signals that a root has no files any more, while the standby's copy has some. */
public final class EmptiedRootException extends IOException {
    private static final long serialVersionUID = 1L;

    private final String root;

    EmptiedRootException(String root) {
        super(root + " has no files any more, so the standby keeps its last copy; check that its disk is mounted");
        this.root = root;
    }

    public String root() {
        return root;
    }
}
