package io.skep.compose.export;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import java.util.List;
import java.util.stream.Stream;

/** Writes the process of a service, and the environment in its container. */
final class ContainerExport {
    private ContainerExport() {}

    static void add(ExportedService service, ExportedKeys out) {
        JsonView container = service.container();
        List<String> entrypoint = container.strings("Command");
        if (!entrypoint.isEmpty()) {
            out.always("entrypoint", entrypoint.equals(List.of("")) ? List.of() : entrypoint);
        }
        JsonView check = container.at("Healthcheck");
        JsonView log = service.task().at("LogDriver");
        out.put("command", container.strings("Args"))
                .put("container_name", service.label(SkepLabel.CONTAINER_NAME))
                .put("hostname", service.expand(container.text("Hostname")))
                .put(
                        "environment",
                        container.strings("Env").stream().map(service::expand).toList())
                .put("labels", ExportedService.ownLabels(container))
                .put("working_dir", container.text("Dir"))
                .put("user", container.text("User"))
                .put("init", container.flag("Init"))
                .put("tty", container.flag("TTY"))
                .put("stdin_open", container.flag("OpenStdin"))
                .put("read_only", container.flag("ReadOnly"))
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
                        new ExportedKeys()
                                .put("test", check.strings("Test"))
                                .duration("interval", check.at("Interval"))
                                .duration("timeout", check.at("Timeout"))
                                .duration("start_period", check.at("StartPeriod"))
                                .duration("start_interval", check.at("StartInterval"))
                                .put("retries", check.number("Retries")))
                .put(
                        "logging",
                        new ExportedKeys().put("driver", log.text("Name")).put("options", log.texts("Options")));
    }

    private static Stream<String> hosts(String line) {
        String[] words = line.strip().split("\\s+", -1);
        return Stream.of(words).skip(1).map(name -> name + ":" + words[0]);
    }
}
