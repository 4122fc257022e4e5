package io.skep.cli.address;

import io.skep.apitypes.address.AddressRequest;
import io.skep.apitypes.address.AddressRoutes;
import io.skep.apitypes.address.AddressStatus;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.http.ApiClient;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep address set}: sets the floating address, and waits for its first holder. */
@Command(
        name = "set",
        description = "Set the floating address, and wait until a manager holds it.",
        footer = "skep address set 192.168.1.250",
        mixinStandardHelpOptions = true)
final class AddressSetCommand implements Callable<Integer> {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(
            paramLabel = "ADDRESS",
            description = "Unused IPv4 address in the managers' subnet, outside the DHCP range")
    private String address = "";

    AddressSetCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        ApiClient api = daemon.api();
        String before = api.call(AddressRoutes.STATUS.at()).address();
        if (before.isEmpty() || before.equals(address)) {
            api.call(AddressRoutes.SET.at().withBody(new AddressRequest(address)));
            printHolder(api);
        } else {
            change(api, before);
        }
        return CommandLine.ExitCode.OK;
    }

    private void change(ApiClient api, String before) throws IOException, InterruptedException {
        boolean canWait = daemon.avoid(before);
        api.call(AddressRoutes.SET.at().withBody(new AddressRequest(address)));
        terminal.out().println("Floating address changed from " + before + " to " + address + ".");
        if (!canWait) {
            AddressCommand.warnCannotWait(terminal, before);
            return;
        }
        daemon.awaitApplied("address");
        try {
            printHolder(api);
        } catch (IOException e) {
            // A change that is stored has the exit code 0, like those of the other settings.
            terminal.err().println("WARNING: " + e.getMessage());
        }
    }

    private void printHolder(ApiClient api) throws IOException, InterruptedException {
        terminal.out().println("Floating address " + address + " is held by " + awaitHolder(api) + ".");
    }

    private static String awaitHolder(ApiClient api) throws IOException, InterruptedException {
        long startNanos = System.nanoTime();
        return PollLoop.every(POLL_INTERVAL).until(_ -> {
            AddressStatus status = api.call(AddressRoutes.STATUS.at());
            String problem = status.problem();
            if (!problem.isEmpty() || System.nanoTime() - startNanos > TIMEOUT.toNanos()) {
                throw new IOException("the address is set, but "
                        + (problem.isEmpty() ? "no manager holds it yet" : problem) + "; see \"skep address status\"");
            }
            return Optional.of(status.holder()).filter(holder -> !holder.isEmpty());
        });
    }
}
