package io.skep.cli.compose;

import io.skep.cli.ps.ListedContainer;
import io.skep.cli.ps.ListedPort;
import io.skep.common.container.ComposeNames;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose port}: prints where a container's port is published. */
@Command(
        name = "port",
        description = "Print the published address of a container's port.",
        footer = "skep compose port web 80")
final class ComposePortCommand extends ComposeVerb {
    @Parameters(index = "0", paramLabel = "SERVICE", description = "Service")
    private String name = "";

    @Parameters(index = "1", paramLabel = "PORT", description = "Port in the container")
    private int port;

    @Option(names = "--protocol", paramLabel = "PROTOCOL", description = "Protocol: tcp (default) or udp")
    private String protocol = "tcp";

    @Option(names = "--index", paramLabel = "NUMBER", description = "Number of the replica (default: the first)")
    private int index;

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        ListedContainer container = SelectedServices.of(session, List.of(name)).containers(session).stream()
                .filter(each -> each.hasProcess()
                        && !each.isOneOff()
                        && (index == 0 || ComposeNames.number(each.slot()) == index))
                .findFirst()
                .orElseThrow(() -> new IOException("service \"" + name + "\" is not running"
                        + (index == 0 ? "" : " container #" + index) + "; see: skep compose ps --all"));
        String inside = port + "/" + protocol.toLowerCase(Locale.ROOT);
        ListedPort found = container.ports().stream()
                .filter(each -> each.inside().equals(inside) && each.published() != 0)
                .findFirst()
                .orElseThrow(() -> new IOException("no port " + inside + " is published for container "
                        + container.name() + "; see: skep compose ps"));
        session.terminal().out().println(found.outside());
        return 0;
    }
}
