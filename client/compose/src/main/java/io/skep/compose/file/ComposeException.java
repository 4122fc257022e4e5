package io.skep.compose.file;

import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;

/** Signals that a stack cannot be deployed as its files describe it. The stack has not been changed. */
public final class ComposeException extends IOException {
    private static final long serialVersionUID = 1;

    private final transient List<Diagnostic> diagnostics;

    ComposeException(List<Diagnostic> diagnostics) {
        super(diagnostics.stream()
                .filter(Diagnostic::isError)
                .map(Diagnostic::toString)
                .collect(Collectors.joining("\n")));
        this.diagnostics = diagnostics;
    }

    /** Returns the notes and the errors. */
    public List<Diagnostic> diagnostics() {
        return diagnostics;
    }
}
