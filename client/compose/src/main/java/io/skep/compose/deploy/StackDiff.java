package io.skep.compose.deploy;

import io.skep.compose.file.Diagnostic;
import java.util.List;

/** The objects of a stack in the order of their deployment, and the notes about its files. */
public record StackDiff(List<StackChange> changes, List<Diagnostic> notes) {
    public boolean hasChanges() {
        return changes.stream().anyMatch(change -> change.action() != StackChange.Action.UNCHANGED);
    }
}
