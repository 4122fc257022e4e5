package io.skep.compose.adopt;

import java.io.IOException;
import java.util.Map;

/** Runs POSIX shell scripts as root on the host of a project. */
@FunctionalInterface
public interface ProjectShell {
    /** Returns a script's output, one character for each byte. */
    String run(String script, Map<String, String> variables) throws IOException;
}
