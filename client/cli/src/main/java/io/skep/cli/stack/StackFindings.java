package io.skep.cli.stack;

import io.skep.common.text.ControlCharacters;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostic.Severity;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.NoteGroups;
import io.skep.dashboard.UserErrorText;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Prints the notes and errors about a stack's files on standard error. */
public final class StackFindings {
    /** A step that reports to the diagnostics that it is given. */
    @FunctionalInterface
    public interface Step<T> {
        T run(Diagnostics diagnostics) throws IOException, InterruptedException;
    }

    private StackFindings() {}

    /** Runs a step and prints its findings. Errors are summarized in one exception that suggests a fix. */
    static <T> T report(PrintWriter err, Step<T> step) throws IOException, InterruptedException {
        return report(err, _ -> true, step);
    }

    public static <T> T report(PrintWriter err, Predicate<Diagnostic> shown, Step<T> step)
            throws IOException, InterruptedException {
        Diagnostics diagnostics = new Diagnostics();
        try {
            return step.run(diagnostics);
        } catch (ComposeException e) {
            throw new IOException(summary(e.diagnostics()), e);
        } finally {
            NoteGroups.lines(diagnostics.all().stream().filter(shown).toList())
                    .forEach(line -> err.println(
                            ControlCharacters.escape(UserErrorText.clean(line).replaceAll("(?<=\\S)\\s+", " "))));
        }
    }

    private static String summary(List<Diagnostic> findings) {
        long errors = findings.stream().filter(Diagnostic::isError).count();
        String keys = findings.stream()
                .filter(finding -> finding.severity() == Severity.UNSUPPORTED)
                .map(finding -> finding.key().replaceFirst("^(services|jobs)\\.", ""))
                .distinct()
                .collect(Collectors.joining(","));
        return "found " + errors + (errors == 1 ? " error" : " errors") + "; the stack was not changed"
                + (keys.isEmpty() ? "" : "; to deploy without the unsupported keys, add --ignore " + keys);
    }
}
