package io.skep.cli.compose;

import io.skep.cli.logs.ComposeLogs;
import io.skep.cli.logs.LogsOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.cli.service.ServiceTarget;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep compose logs}. */
@Command(
        name = "logs",
        description = {
            "Print or follow the output of the project's containers.",
            "skep logs also has that of earlier versions."
        },
        footer = "skep compose logs --tail 200 -f web")
final class ComposeLogsCommand extends ComposeVerb {
    @Mixin
    private LogsOptions options = new LogsOptions();

    @Parameters(paramLabel = "SERVICE", description = "Service (default: all)")
    private List<String> names = new ArrayList<>();

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        options.check(names);
        Collection<String> keys = names;
        if (session.hasFiles()) {
            Set<String> active = session.project(names).services().keySet();
            keys = names.isEmpty() ? active : names;
        }
        ServiceResolver resolver = session.resolver();
        List<ServiceTarget> services = new ArrayList<>();
        for (ServiceTarget each : resolver.services()) {
            if (each.stack().equals(session.name())
                    && !each.service().flag("Down")
                    && (keys.isEmpty() || keys.contains(each.shortName()))) {
                services.add(each);
            }
        }
        new ComposeLogs(session.api(), session.rawTerminal(), resolver, services, options, session.usesColors())
                .print();
        return 0;
    }
}
