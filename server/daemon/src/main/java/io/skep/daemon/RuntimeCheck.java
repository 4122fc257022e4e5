package io.skep.daemon;

import io.skep.config.Configuration;
import io.skep.config.Configuration.LogFormat;
import io.skep.config.Configuration.LogLevel;
import io.skep.engine.runtime.HostFeatures;
import io.skep.engine.runtime.RuntimeChoice;
import io.skep.engine.runtime.RuntimeProbe;
import io.skep.engine.runtime.Runtimes;
import io.skep.linux.AtomicFiles;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;

/**
 * Chooses the default runtime as the engine does at startup. {@code skep doctor} runs it in a child process, because
 * the client does not depend on the engine.
 */
public final class RuntimeCheck {
    private RuntimeCheck() {}

    /**
     * Prints the name of the runtime that works, or an empty line, and then a line for each problem.
     *
     * @param arguments the configured default runtime or an empty string, then the name and command of each runtime
     */
    public static void main(String[] arguments) throws IOException, InterruptedException, StartException {
        StandardErrorLog.configure(new Configuration.Log(LogLevel.ERROR, LogFormat.TEXT));
        Map<String, String> commands = new HashMap<>();
        for (int i = 1; i + 1 < arguments.length; i += 2) {
            commands.put(arguments[i], arguments[i + 1]);
        }
        Path directory = Files.createTempDirectory(Path.of("/var/tmp"), "skep-doctor");
        Path scripts = directory.resolve("runtimes");
        try {
            HostFeatures host = HostFeatures.probe();
            RuntimeChoice choice = RuntimeChoice.of(
                    Runtimes.of(
                            RuntimeScripts.write(commands, scripts),
                            arguments[0],
                            name -> SearchPath.find(name).isPresent()),
                    !arguments[0].isEmpty(),
                    host,
                    // The root cgroup, because a runtime would create any other parent and leave it.
                    new RuntimeProbe(directory.resolve("probe"), "/", host));
            System.out.println(choice.works() ? choice.runtimes().defaultName() : "");
            choice.problems().forEach(System.out::println);
        } finally {
            AtomicFiles.deleteTree(scripts);
            Files.delete(directory);
        }
    }
}
