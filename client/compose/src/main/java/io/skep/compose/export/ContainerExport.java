package io.skep.compose.export;

import io.skep.common.json.JsonView;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * Writes the process of a service, and the settings of its container. They are the same for a stack and for one host.
 */
final class ContainerExport {
    private ContainerExport() {}

    static void addProcess(JsonView container, Object environment, ComposeMapping out) {
        List<String> entrypoint = container.strings("Command");
        out.putIf(!entrypoint.isEmpty(), "entrypoint", entrypoint.equals(List.of("")) ? List.of() : entrypoint)
                .put("command", container.strings("Args"))
                .put("environment", environment);
    }

    /** @param templates expands a template, where the file will run without Skep */
    static void addSettings(JsonView task, UnaryOperator<String> templates, ComposeMapping out) {
        JsonView container = task.at("ContainerSpec");
        JsonView check = container.at("Healthcheck");
        out.put("hostname", templates.apply(container.text("Hostname")))
                .put("user", container.text("User"))
                .put("working_dir", container.text("Dir"))
                .putPresent("init", container.at("Init"))
                .put("tty", container.flag("TTY"))
                .put("stdin_open", container.flag("OpenStdin"))
                .put("read_only", container.flag("ReadOnly"))
                .put("stop_signal", container.text("StopSignal"))
                .putPresentDuration("stop_grace_period", container.at("StopGracePeriod"))
                .put(
                        "extra_hosts",
                        container.strings("Hosts").stream()
                                .flatMap(ContainerExport::hosts)
                                .toList())
                .put("dns", container.strings("DNSConfig", "Nameservers"))
                .put("dns_search", container.strings("DNSConfig", "Search"))
                .put("dns_opt", container.strings("DNSConfig", "Options"))
                .put(
                        "healthcheck",
                        new ComposeMapping()
                                .put("test", check.strings("Test"))
                                .putDuration("interval", check.number("Interval"))
                                .putDuration("timeout", check.number("Timeout"))
                                .putDuration("start_period", check.number("StartPeriod"))
                                .putDuration("start_interval", check.number("StartInterval"))
                                .put("retries", check.number("Retries")))
                .put(
                        "logging",
                        new ComposeMapping()
                                .put("driver", task.text("LogDriver", "Name"))
                                .put("options", task.texts("LogDriver", "Options")));
    }

    /** @param line as in {@code /etc/hosts}: an address and its names */
    private static Stream<String> hosts(String line) {
        String[] words = line.strip().split("\\s+", -1);
        return Stream.of(words).skip(1).map(name -> name + ":" + words[0]);
    }
}
