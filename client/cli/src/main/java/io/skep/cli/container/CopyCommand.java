package io.skep.cli.container;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.service.ProjectOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep cp}: copies files between this computer and a service's containers. */
@Command(
        name = "cp",
        description = {
            "Copy files between this computer and a service's containers.",
            "It reads from the first replica, and writes to all. Files outside volumes are lost when a task is replaced."
        },
        footer = {"skep cp web:/etc/nginx/nginx.conf .", "skep cp photos/. web:/data"},
        mixinStandardHelpOptions = true)
public final class CopyCommand implements Callable<Integer> {
    private final CommandContext context;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private ProjectOptions project = new ProjectOptions();

    @Mixin
    private CopyOptions options = new CopyOptions();

    public CopyCommand(CommandContext context) {
        this.context = context;
    }

    @Override
    public Integer call() throws IOException {
        CopyOptions.Remote remote = options.remote();
        try (ApiClient api = daemon.reusingApi()) {
            ServiceResolver resolver = project.resolver(context, api);
            options.copy(
                    api,
                    resolver,
                    resolver.resolve(remote.service()),
                    remote,
                    warning -> context.err().println("WARNING: " + warning));
        }
        return 0;
    }
}
