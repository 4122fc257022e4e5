package io.skep.cli.engine;

import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Finds and runs ssh and docker with a command's environment, which may differ from that of this process. */
public final class ClientPrograms {
    private final Map<String, String> environment;
    private final boolean ignoresInterrupts;

    public ClientPrograms(Map<String, String> environment) {
        this(environment, false);
    }

    /** @param ignoresInterrupts whether the programs outlive Ctrl-C, which a terminal sends to them too */
    ClientPrograms(Map<String, String> environment, boolean ignoresInterrupts) {
        this.ignoresInterrupts = ignoresInterrupts;
        this.environment = environment;
    }

    static boolean isWindows() {
        return System.getProperty("os.name").startsWith("Windows");
    }

    /**
     * Returns the path of a program.
     *
     * @param purpose such as "to build images", for the error message
     */
    String find(String name, String purpose) throws IOException {
        String path = environment.entrySet().stream()
                .filter(each -> isWindows()
                        ? each.getKey().equalsIgnoreCase("PATH")
                        : each.getKey().equals("PATH"))
                .map(Map.Entry::getValue)
                .findFirst()
                .orElse("/usr/bin:/bin");
        for (String directory : path.split(File.pathSeparator, -1)) {
            File file = isWindows() ? new File(directory.replace("\"", ""), name + ".exe") : new File(directory, name);
            if (!directory.isEmpty() && file.isFile() && file.canExecute()) {
                return file.getPath();
            }
        }
        throw new IOException("the " + name + " CLI is required " + purpose + ", but is not in PATH; install it");
    }

    public ProcessBuilder process(List<String> command) {
        ProcessBuilder process = new ProcessBuilder(new ArrayList<>(command));
        if (ignoresInterrupts && !isWindows()) {
            process.command().addAll(0, List.of("/bin/sh", "-c", "trap '' INT; exec \"$@\"", "sh"));
        }
        process.environment().clear();
        process.environment().putAll(environment);
        return process;
    }
}
