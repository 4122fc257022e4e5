package io.skep.dashboard.command;

import io.skep.http.EngineConnection;
import io.skep.http.WideningConsent;
import java.io.PrintWriter;
import java.util.List;

/** The {@code skep} command, in this process. Thread-safe. */
public interface CommandInterpreter {
    /** The browser's user. A command gets only this connection, and none of this host's files or variables. */
    record User(EngineConnection.Dialer dialer, WideningConsent consent) {}

    /** Runs a command, and returns its exit code. */
    int run(List<String> arguments, User user, PrintWriter out, PrintWriter err);

    /** Returns the paragraphs of the help about a command and its given options. */
    List<String> description(List<String> arguments);
}
