package io.skep.cli.protect;

import io.skep.cli.app.NamedApp;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.stack.StackTarget;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The options that name an app and its cluster. */
final class AppTarget {
    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(
            paramLabel = "NAME",
            arity = "0..1",
            description = NamedApp.HELP + " (default: that of the Compose file in this directory)")
    private @Nullable String name;

    DaemonClient daemon() {
        return daemon;
    }

    /** Returns the name that the user has typed, if any. */
    List<String> given() {
        return name == null ? List.of() : List.of(name);
    }

    AppKey find(CommandContext terminal) throws IOException {
        return AppKey.find(daemon.api(), name != null ? name : StackTarget.ofDirectory(terminal, daemon));
    }
}
