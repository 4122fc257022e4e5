package io.skep.cli.app;

import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.volume.ProtectionDetails;
import io.skep.apitypes.volume.StackProtectionRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.protect.StackFailbackCommand;
import io.skep.cli.protect.StackFailoverCommand;
import io.skep.cli.protect.StackProtectCommand;
import io.skep.cli.volume.PeriodicOptions;
import io.skep.common.text.ShellWords;
import io.skep.http.ApiClient;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep app protect}, {@code failover} and {@code failback}. */
final class AppProtectionCommands {
    private AppProtectionCommands() {}

    private static String requireStack(DaemonClient daemon, String name) throws IOException {
        if (NamedApp.lookUp(daemon.api(), name).orElse(null) instanceof NamedApp.OfProject(ProjectSummary project)) {
            throw onlyForStacks(project, "have a standby");
        }
        return name;
    }

    static IOException onlyForStacks(ProjectSummary project, String action) {
        return new IOException(JsonFields.printable(project.reference()) + " is a project, and only a stack can "
                + action + "; convert it on its node with: skep cluster adopt --project "
                + ShellWords.quote(project.name()));
    }

    @Command(
            name = "protect",
            description = {
                "Keep all that a stack needs on a second node, and do not pause it when its node is cut off.",
                "Like skep stack protect, but a new protection pauses the app only with --accept-loss or --method sync. An existing one keeps its settings."
            },
            footer = {
                "skep app protect shop",
                "skep app protect shop --share-state",
                "skep app protect shop --every 5m --accept-loss 30m"
            })
    static final class Protect extends StackProtectCommand {
        @Mixin
        private StateSharingOptions sharing = new StateSharingOptions();

        Protect(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected String resolve(DaemonClient daemon, String name) throws IOException {
            return requireStack(daemon, name);
        }

        @Override
        protected void setDefaults(ApiClient api, String stack, PeriodicOptions given) throws IOException {
            if (!api.call(StackProtectionRoutes.INSPECT.at(stack)).enabled()) {
                given.pauseOnlyUnattended();
            }
        }

        @Override
        protected void beforeChange(CommandContext text) throws IOException {
            sharing.prepare(text);
        }

        @Override
        protected void afterChange(CommandContext text, ApiClient api, ProtectionDetails result) throws IOException {
            sharing.apply(text, api, result);
        }
    }

    @Command(name = "failover", footer = "skep app failover shop --node-is-off")
    static final class FailOver extends StackFailoverCommand {
        FailOver(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected String resolve(DaemonClient daemon, String name) throws IOException {
            return requireStack(daemon, name);
        }
    }

    @Command(name = "failback", footer = "skep app failback shop")
    static final class FailBack extends StackFailbackCommand {
        FailBack(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected String resolve(DaemonClient daemon, String name) throws IOException {
            return requireStack(daemon, name);
        }
    }
}
