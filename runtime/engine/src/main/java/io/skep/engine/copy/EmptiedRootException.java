package io.skep.engine.copy;

import java.io.IOException;

/** A root has been emptied, and the standby is too old to keep its former files beside the copy. */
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
