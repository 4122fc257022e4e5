package io.skep.engine.copy;

import java.io.IOException;

/** Signals that a root has lost all or nearly all of the files in the standby's copy. */
public final class EmptiedRootException extends IOException {
    private static final long serialVersionUID = 1L;

    private final String root;

    EmptiedRootException(String root) {
        super(root + " has been emptied, so the standby keeps its last copy; check that its disk is mounted");
        this.root = root;
    }

    public String root() {
        return root;
    }
}
