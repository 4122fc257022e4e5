package io.skep.cli.compose;

import io.skep.compose.deploy.ServiceSelection;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** The options of {@code skep compose up} in the foreground. */
final class AttachOptions {
    @Option(
            names = "--abort-on-container-exit",
            description = "Stop the services when a container exits, and exit with its code")
    private boolean abortsOnExit;

    @Option(names = "--abort-on-container-failure", description = "The same, but only for a code other than 0")
    private boolean abortsOnFailure;

    @Option(
            names = "--exit-code-from",
            paramLabel = "SERVICE",
            description = "Stop the services when a container exits, and exit with the code of this service")
    String exitCodeFrom = "";

    @Option(names = "--attach", paramLabel = "SERVICE", description = "Print only the logs of this service; repeatable")
    private List<String> included = new ArrayList<>();

    @Option(
            names = "--no-attach",
            paramLabel = "SERVICE",
            description = "Leave out the logs of this service; repeatable")
    private List<String> excluded = new ArrayList<>();

    @Option(names = "--attach-dependencies", description = "Also print the logs of the dependencies of named services")
    private boolean dependencies;

    @Option(names = "--no-color", description = "Print no colors")
    boolean noColor;

    @Option(names = "--no-log-prefix", description = "Omit the container's name before each line")
    boolean noPrefix;

    @Option(names = "--timestamps", description = "Show timestamps")
    boolean timestamps;

    @Option(names = "--menu", hidden = true)
    private boolean menu;

    void check(boolean detached) throws IOException {
        if (menu) {
            throw new IOException("--menu is not supported; remove it");
        }
        CreationOptions.reject(
                abortsOnExit && abortsOnFailure, "--abort-on-container-exit and --abort-on-container-failure");
        CreationOptions.reject(dependencies && !included.isEmpty(), "--attach and --attach-dependencies");
        if (detached && (abortsOn(1) || dependencies || !included.isEmpty())) {
            throw new IOException(
                    "--abort-on-container-exit, --abort-on-container-failure, --exit-code-from, --attach and"
                            + " --attach-dependencies apply in the foreground; remove -d, --wait and --safe");
        }
    }

    boolean abortsOn(int exitCode) {
        return abortsOnFailure ? exitCode != 0 : abortsOnExit || !exitCodeFrom.isEmpty();
    }

    /** Fails if an option names a service that the command does not start. */
    void checkServices(StackModel stack) throws IOException {
        List<String> keys = stack.services().stream().map(ServiceSelection::key).toList();
        for (String key :
                Stream.concat(included.stream(), Stream.of(exitCodeFrom)).toList()) {
            if (!key.isEmpty() && !keys.contains(key)) {
                throw new IOException("no such service: " + key + "; this command starts " + String.join(", ", keys));
            }
        }
    }

    /** @param named whether the command names the service, or none */
    boolean showsLogs(StackModel.Service service, boolean named) {
        String key = ServiceSelection.key(service);
        return !excluded.contains(key)
                && (included.isEmpty() ? (named || dependencies) && service.isAttached() : included.contains(key));
    }
}
