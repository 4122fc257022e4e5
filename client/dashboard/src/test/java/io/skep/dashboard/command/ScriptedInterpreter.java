package io.skep.dashboard.command;

import java.util.List;

/** An interpreter whose commands are a test's lambda. */
@FunctionalInterface
public interface ScriptedInterpreter extends CommandInterpreter {
    /** Prints the arguments. */
    ScriptedInterpreter ECHO = (arguments, _, out, _) -> {
        out.println(String.join(" ", arguments));
        return 0;
    };

    @Override
    default List<String> description(List<String> arguments) {
        return List.of("help");
    }
}
