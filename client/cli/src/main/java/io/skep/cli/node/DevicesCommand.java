package io.skep.cli.node;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.json.JsonView;
import io.skep.common.text.ControlCharacters;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep devices}: lists the devices that a node reports. */
@Command(
        name = "devices",
        description = {
            "List a node's devices, as the label io.skep.devices names them.",
            "PREFIX* stands for a group that is too large to list."
        },
        footer = "skep devices oak",
        mixinStandardHelpOptions = true)
public final class DevicesCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NODE", description = "Name or ID of a node")
    private String node = "";

    public DevicesCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView devices = daemon.api().get("/nodes/" + ApiRequest.encode(node)).at("Devices");
        if (devices.value() == null) {
            throw new IOException(
                    "node " + node + " reports no devices: that needs Skep with a container engine, and Skep managers");
        }
        if (format.isJson()) {
            terminal.printJson(JsonFields.object(
                    Map.entry("Names", devices.strings("Names")), Map.entry("Unlisted", devices.strings("Unlisted"))));
            return CommandLine.ExitCode.OK;
        }
        PrintWriter out = terminal.out();
        devices.list("Names").forEach(name -> out.println(ControlCharacters.escape(name.text())));
        devices.list("Unlisted").forEach(prefix -> out.println(ControlCharacters.escape(prefix.text()) + "*"));
        return 0;
    }
}
